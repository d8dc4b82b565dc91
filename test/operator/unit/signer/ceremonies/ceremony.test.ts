import assert from 'node:assert/strict'
import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { thresholdOf } from '../../../../../client/cluster.ts'
import type { Address, Epoch, Hex, MemberIndex, PublicKey } from '../../../../../client/ids.ts'
import { bytesToHex, hexToBytes, toAddress, toPoolId, toProducerId } from '../../../../../ethereum/core/parse.ts'
import type { CeremonyContext, CeremonyResult, Dealing, Reveal } from '../../../../../operator/core/ports/ceremony.ts'
import { proveDleq } from '../../../../../operator/protocol/bls/dleq.ts'
import { G } from '../../../../../operator/protocol/bls/generators.ts'
import { g1ToEip2537, multiply } from '../../../../../operator/protocol/bls/points.ts'
import { scalarFromBigInt } from '../../../../../operator/protocol/bls/scalars.ts'
import { verifySignature } from '../../../../../operator/protocol/bls/signatures.ts'
import { combinePartials } from '../../../../../operator/protocol/bls/threshold.ts'
import { judgeComplaint } from '../../../../../operator/protocol/dkg/complaint.ts'
import { possessionStatement } from '../../../../../operator/protocol/dkg/join.ts'
import { resultOf } from '../../../../../operator/protocol/dkg/result.ts'
import { transcriptOf } from '../../../../../operator/protocol/dkg/transcript.ts'
import { publicSharesHash } from '../../../../../operator/protocol/messages/public-shares.ts'
import { openSigner, type Signer } from '../../../../../operator/signer/open.ts'
import { attestationRequest, blockRequest, rootToSign } from '../../../../support/duty-messages.ts'
import { NobleG1, order } from '../../protocol/bls/support.ts'
import { folderOf, newSigner, password, rootOf, withCode } from '../support.ts'
import { terms } from './rotation-support.ts'

const contract: Address = toAddress(`0x${'5a'.repeat(20)}`)

type Member = { readonly dataDir: string; readonly signer: Signer; readonly context: CeremonyContext }

async function clusterOf(test: TestContext, size: number): Promise<readonly Member[]> {
  const members: Member[] = []
  for (let self = 1; self <= size; self++) {
    const { dataDir, signer } = await newSigner(test)
    const context: CeremonyContext = {
      chainId: 1n,
      contract,
      poolId: toPoolId(3),
      attempt: 1,
      round: 0,
      size,
      threshold: thresholdOf(size),
      self: self as MemberIndex,
    }
    members.push({ dataDir, signer, context })
  }
  return members
}

/** A result as members keep it. */
const agreedOn = (result: CeremonyResult) => ({
  ...result,
  members: [11, 12, 13, 14, 15, 16, 17].slice(0, result.publicShares.length).map(toProducerId),
})

const all = <T>(members: readonly Member[], step: (member: Member) => Promise<T>): Promise<T[]> => Promise.all(members.map(step))
const indices = (size: number) => Array.from({ length: size }, (_, i) => (i + 1) as MemberIndex)
/** What is agreed on when the first `count` dealings qualify. */
const firstOf = (dealings: readonly Dealing[], count: number, [member]: readonly Member[]) =>
  transcriptOf({ context: member?.context ?? assert.fail(), dealings, qualified: indices(count) }).dealingHashes

async function dealAll(members: readonly Member[]) {
  const joinKeys = await all(members, ({ signer, context }) => signer.inner.keygen.begin(context))
  const dealings = await all(members, ({ signer, context }) => signer.inner.keygen.deal(context, joinKeys))
  return { joinKeys, dealings }
}

async function openAll(members: readonly Member[], dealings: readonly Dealing[]) {
  for (const { signer, context } of members) {
    for (const dealing of dealings)
      assert.deepEqual(await signer.inner.keygen.open(context, dealing), { dealer: dealing.dealer, good: true })
  }
}

describe('a ceremony, behind its port', () => {
  for (const size of [4, 7]) {
    it(`makes a key that any t of ${size} shares sign with, and stores them`, async (test) => {
      const members = await clusterOf(test, size)
      const { dealings } = await dealAll(members)
      await openAll(members, dealings)
      const qualified = indices(size)
      const agreed = firstOf(dealings, size, members)
      const reveals = await all(members, ({ signer, context }) => signer.inner.keygen.reveal(context, agreed))
      const [first] = members
      assert.ok(first)
      const result = resultOf({ context: first.context, dealings, qualified, reveals })
      const root = rootOf(1)
      const partials = await all(members, async ({ signer, context }) => ({
        index: context.self,
        signature: await signer.inner.keygen.sign(context, root),
      }))
      for (const { index, signature } of partials) assert.ok(verifySignature(result.publicShares[index - 1] as PublicKey, root, signature))
      const signature = combinePartials(partials.slice(-thresholdOf(size)), thresholdOf(size))
      assert.ok(verifySignature(result.groupKey, root, signature))

      // The key is the sum of the constant terms.
      const constants = reveals.map(({ constantTerm }) => NobleG1.fromHex(compress(constantTerm?.point)))
      assert.equal(`0x${constants.reduce((sum, point) => sum.add(point), NobleG1.ZERO).toHex(true)}`, result.groupKey)

      await all(members, ({ signer, context }) => signer.inner.keygen.commit(context, agreedOn(result)))
      await all(members, ({ signer, context }) => signer.inner.keygen.erase(context))
      for (const member of members) {
        const info = {
          poolId: toPoolId(3),
          round: 0,
          attempt: 1,
          members: agreedOn(result).members,
          memberIndex: member.context.self,
          groupKey: result.groupKey,
          publicShares: result.publicShares,
        }
        assert.deepEqual(member.signer.shares.pools(), [info])
        member.signer.close()
        const again = await openSigner({ dataDir: member.dataDir, password })
        assert.deepEqual(again.shares.pools(), [info])
        const request = attestationRequest(1, 2, { poolId: 3 })
        assert.throws(() => again.shares.sign(request), withCode('NOT_DEPOSITED'))
        const first = { round: 0, from: 0 as Epoch, publicSharesHash: publicSharesHash(result.publicShares) }
        const known = terms({ head: [first], finalizedEpoch: 1 })
        const pools = new Map([...known.head.values()].map((pool) => [request.poolId, pool]))
        again.shares.learn({ ...known, head: pools, finalized: pools })
        const partial = again.shares.sign(request)
        assert.ok(verifySignature(result.publicShares[member.context.self - 1] as PublicKey, rootToSign(request), partial))
        assert.match(again.shares.check(attestationRequest(1, 2, { poolId: 3, mark: 2 })) ?? '', /^DOUBLE_VOTE/)
        assert.throws(() => again.shares.sign(attestationRequest(1, 2, { poolId: 3, mark: 2 })), withCode('DOUBLE_VOTE'))
        assert.equal(again.shares.check(blockRequest(9, { poolId: 3 })), undefined)
        assert.throws(() => again.shares.sign(blockRequest(9, { poolId: 4 })), withCode('UNKNOWN_POOL'))
        await assert.rejects(again.inner.keygen.begin(member.context), withCode('CONFLICTING_STEP'))
        again.close()
      }
    })
  }

  it('deals the same, reveals the same, after a restart in between', async (test) => {
    const members = await clusterOf(test, 4)
    const { joinKeys, dealings } = await dealAll(members)
    await openAll(members, dealings)
    const [member] = members
    assert.ok(member)
    const { context, dataDir } = member
    await member.signer.inner.keygen.check(context, [rootOf(8), null, null, rootOf(7)])
    const reveal = await member.signer.inner.keygen.reveal(context, firstOf(dealings, 4, members))
    member.signer.close()
    const again = await openSigner({ dataDir, password })
    test.after(() => again.close())
    assert.equal(await again.inner.keygen.begin(context), joinKeys[0])
    assert.deepEqual(await again.inner.keygen.deal(context, joinKeys), dealings[0])
    assert.deepEqual(await again.inner.keygen.deal(context, [joinKeys[0] ?? null, null, null, null]), dealings[0])
    assert.deepEqual(await again.inner.keygen.check(context, [rootOf(9), null, null, null]), [rootOf(8), null, null, rootOf(7)])
    assert.deepEqual(await again.inner.keygen.reveal(context, firstOf(dealings, 4, members)), reveal)
    await assert.rejects(again.inner.keygen.reveal(context, firstOf(dealings, 3, members)), withCode('CONFLICTING_STEP'))
    await again.inner.keygen.sign(context, rootOf(1))
    await assert.rejects(again.inner.keygen.sign(context, rootOf(2)), withCode('CONFLICTING_STEP'))
    await assert.rejects(again.inner.keygen.begin({ ...context, self: 2 as MemberIndex }), withCode('CONFLICTING_STEP'))
  })

  it('keeps its state sealed and forgets it', async (test) => {
    const members = await clusterOf(test, 4)
    const { dealings } = await dealAll(members)
    const [member] = members
    assert.ok(member)
    const folder = join(member.dataDir, 'signer')
    const keys = () => readdirSync(join(folder, 'ceremonies'))
    assert.equal(keys().length, 1)
    const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    assert.ok(files.length > 5)
    for (const { parentPath, name } of files) {
      const content = readFileSync(join(parentPath, name)).toString('latin1')
      assert.ok(!content.includes('ephemeral') && !content.includes(dealings[0]?.commitments[0] ?? ''), name)
    }
    await member.signer.inner.keygen.erase(member.context)
    assert.deepEqual(keys(), [])
    await assert.rejects(member.signer.inner.keygen.open(member.context, dealings[1] as Dealing), withCode('NOT_BEGUN'))
    await assert.rejects(member.signer.inner.keygen.begin(member.context), withCode('CONFLICTING_STEP'))
  })

  it('finds every fault a dealer can hide from others', async (test) => {
    const members = await clusterOf(test, 4)
    const { joinKeys, dealings } = await dealAll(members)
    const [victim] = members
    const [, dealing, other] = dealings
    assert.ok(victim && dealing && other)
    const ceremony = victim.signer.inner.keygen
    const judge = async (change: Partial<Dealing>) => {
      const opened = await ceremony.open(victim.context, { ...dealing, ...change })
      return opened.good ? 'good' : `${opened.fault}: ${opened.reason}`
    }
    const flipped = (text: Hex | null | undefined) => bytesToHex(hexToBytes(text ?? '0x').map((byte, i) => (i === 31 ? byte ^ 1 : byte)))
    const tooBig = (text: Hex | null | undefined) => {
      const bytes = hexToBytes(text ?? '0x')
      return bytesToHex(bytes.map((byte, i) => (i === 0 ? byte ^ 0x80 : byte)))
    }
    const replaceFirst = <T>(list: readonly T[], value: NoInfer<T>): readonly T[] => list.with(0, value)
    assert.match(
      await judge({ ciphertexts: replaceFirst(dealing.ciphertexts, flipped(dealing.ciphertexts[0])) }),
      /^hidden: .*does not fit/,
    )
    assert.match(await judge({ ciphertexts: replaceFirst(dealing.ciphertexts, tooBig(dealing.ciphertexts[0])) }), /^hidden: .*group order/)
    assert.match(await judge({ ciphertexts: replaceFirst(dealing.ciphertexts, null) }), /^shown: .*ciphertext/)
    assert.match(await judge({ commitments: other.commitments }), /^hidden: .*does not fit/)
    assert.match(await judge({ commitments: dealing.commitments.slice(1) }), /^shown: .*commitments/)
    assert.match(await judge({ commitments: replaceFirst(dealing.commitments, `0x${'00'.repeat(128)}`) }), /^shown: .*valid point/)
    assert.match(await judge({ joinKeys: replaceFirst(dealing.joinKeys, joinKeys[1] ?? null) }), /^shown: .*another join key/)
    assert.equal(await judge({}), 'good')
  })

  it('A33 complains about a bad share that nobody else sees, the same after a restart, and opens no good one', async (test) => {
    const members = await clusterOf(test, 4)
    const { joinKeys, dealings } = await dealAll(members)
    const [victim] = members
    const [, dealing, other] = dealings
    assert.ok(victim && dealing && other)
    const { context, dataDir, signer } = victim
    const bad = { ...dealing, ciphertexts: dealing.ciphertexts.with(0, other.ciphertexts[0] ?? null) }
    const possessions = await all(members, (each) => each.signer.inner.keygen.possession(each.context))
    const [, possession = assert.fail(), foreign = assert.fail()] = possessions
    const complaint = await signer.inner.keygen.complain(context, bad, possession)
    assert.ok(complaint)
    assert.equal(judgeComplaint(context, bad, complaint).guilty, 'dealer')
    await assert.rejects(signer.inner.keygen.complain(context, other, foreign), withCode('GOOD_SHARE'))
    // A dealing that names another's key as the dealer's: the point shared with that other stays closed.
    const copied = { ...bad, joinKeys: joinKeys.with(1, joinKeys[2] ?? '0x') }
    for (const proof of [possession, foreign]) assert.equal(await signer.inner.keygen.complain(context, copied, proof), null)
    assert.equal(await signer.inner.keygen.complain(context, { ...bad, joinKeys: joinKeys.with(0, joinKeys[3] ?? '0x') }, possession), null)
    assert.equal(await signer.inner.keygen.complain(context, { ...bad, commitments: bad.commitments.slice(1) }, possession), null)
    signer.close()
    const again = await openSigner({ dataDir, password })
    test.after(() => again.close())
    assert.deepEqual(await again.inner.keygen.complain(context, bad, possession), complaint)
    // Another dealing, to another key of the dealer, gets another complaint. The first one would convict the complainer.
    const secret = scalarFromBigInt(99n)
    const secondKey = g1ToEip2537(multiply(G, secret))
    const second = { ...bad, joinKeys: joinKeys.with(1, secondKey) }
    const proof = proveDleq(possessionStatement(context, 2, secondKey), secret, scalarFromBigInt(77n))
    const aboutSecond = await again.inner.keygen.complain(context, second, proof)
    assert.ok(aboutSecond)
    assert.equal(judgeComplaint(context, second, aboutSecond).guilty, 'dealer')
    assert.deepEqual(await again.inner.keygen.complain(context, bad, possession), complaint)
    await assert.rejects(again.inner.keygen.complain(context, dealing, possession), withCode('GOOD_SHARE'))
  })

  it('reveals the share of the dealing agreed on, whichever else of that dealer was opened after it', async (test) => {
    const members = await clusterOf(test, 4)
    const joinKeys = await all(members, ({ signer, context }) => signer.inner.keygen.begin(context))
    const [victim = assert.fail(), liar = assert.fail()] = members
    const copy = folderOf(test)
    cpSync(liar.dataDir, copy, { recursive: true })
    const doppelganger = await openSigner({ dataDir: copy, password })
    test.after(() => doppelganger.close())
    const other = await doppelganger.inner.keygen.deal(liar.context, joinKeys)
    const dealings = await all(members, ({ signer, context }) => signer.inner.keygen.deal(context, joinKeys))
    await openAll(members, dealings)
    assert.deepEqual(await victim.signer.inner.keygen.open(victim.context, other), { dealer: other.dealer, good: true })
    const reveals = await all(members, ({ signer, context }) => signer.inner.keygen.reveal(context, firstOf(dealings, 4, members)))
    const result = resultOf({ context: victim.context, dealings, qualified: indices(4), reveals })
    await victim.signer.inner.keygen.commit(victim.context, agreedOn(result))
  })

  it('binds a dealing to its ceremony round', async (test) => {
    const members = await clusterOf(test, 4)
    const { dealings } = await dealAll(members)
    const [victim] = members
    assert.ok(victim && dealings[1])
    const next = { ...victim.context, round: 1 }
    await victim.signer.inner.keygen.begin(next)
    assert.equal((await victim.signer.inner.keygen.open(next, dealings[1])).good, false)
  })

  it('refuses to reveal without a good share of every qualified dealer, or to store a result that is not its own', async (test) => {
    const members = await clusterOf(test, 4)
    const { dealings } = await dealAll(members)
    await openAll(members, dealings.slice(0, 3))
    const [first] = members
    assert.ok(first)
    const ceremony = first.signer.inner.keygen
    await assert.rejects(ceremony.reveal(first.context, firstOf(dealings, 4, members)), withCode('SHARE_MISSING'))
    const qualified = indices(3)
    const reveals: readonly Reveal[] = await all(members, ({ signer, context }) =>
      signer.inner.keygen.reveal(context, firstOf(dealings, 3, members)),
    )
    assert.equal(reveals[3]?.constantTerm, null)
    const result = resultOf({ context: first.context, dealings, qualified, reveals })
    const swapped = { ...result, publicShares: result.publicShares.toReversed() }
    await assert.rejects(ceremony.commit(first.context, agreedOn(swapped)), withCode('BAD_RESULT'))
    await assert.rejects(
      ceremony.commit(first.context, { ...agreedOn(result), groupKey: result.publicShares[1] as PublicKey }),
      withCode('BAD_RESULT'),
    )
    await ceremony.commit(first.context, agreedOn(result))
    await ceremony.commit(first.context, agreedOn(result))
  })
})

function compress(point: Hex | undefined): string {
  const bytes = hexToBytes(point ?? '0x')
  const x = Buffer.from(bytes.subarray(16, 64)).toString('hex')
  const y = Buffer.from(bytes.subarray(80, 128)).toString('hex')
  assert.ok(BigInt(`0x${x}`) < order ** 2n)
  return NobleG1.fromAffine({ x: BigInt(`0x${x}`), y: BigInt(`0x${y}`) }).toHex(true)
}
