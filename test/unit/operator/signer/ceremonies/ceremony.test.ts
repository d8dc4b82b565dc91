import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import type { Epoch, PoolId, ProducerId } from '#common/ids.ts'
import type { AttemptId } from '#operator/ports/ceremony.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { computeResultDigest } from '#operator/protocol/messages/ceremony.ts'
import { at } from '#test/support/at.ts'
import { attestationRequest } from '#test/support/duty-messages.ts'
import { mockPool } from '#test/support/network-state.ts'
import { filledRoot } from '#test/support/operator/signer.ts'
import { DEPLOYMENT, FakeSignerChain } from '#test/support/signer-chain.ts'
import {
  ATTACKER_ID,
  assertRefused,
  createMember,
  joinAll,
  openMember,
  signAsAttacker,
  signDealing,
} from '#test/support/simulation/hostile/members.ts'

const IDS = [1, 2, 3, ATTACKER_ID] as ProducerId[]
const KEYGEN: AttemptId = {
  chainId: 1n,
  contract: DEPLOYMENT.addresses.ceremonies,
  poolId: 1 as PoolId,
  drawId: 1,
  attempt: 1,
}

const THRESHOLD = 3

// The ceremony is expensive, so its checks are subtests. They examine member 1, which restarts after the ceremony.
it('a key generation among four signers', async (test) => {
  const ceremony = { drawId: 1, isRotation: false, members: IDS, since: 0 as Epoch }
  const chain = new FakeSignerChain({
    finalized: [mockPool({ id: KEYGEN.poolId, clusterStage: 'ceremony', ceremony })],
  })
  const members = await Promise.all(IDS.map((id) => createMember(test, chain, id)))
  const member1 = at(members, 0)

  // Every member joins and deals.
  const joins = await joinAll(members, KEYGEN)
  const dealings = await Promise.all(
    members.map(async (member) => signDealing(member, KEYGEN, await member.ceremony.deal(KEYGEN, joins))),
  )
  const ownJoin = at(joins, 0)
  const ownDealing = at(dealings, 0)

  // Member 4 also signs a dealing with a garbled share for member 1, which opens it and complains.
  const attackerProof = at(joins, 3).proof
  const attackerDealing = at(dealings, 3).dealing
  const garbled = { ...attackerDealing, ciphertexts: attackerDealing.ciphertexts.with(0, filledRoot(7)) }
  const badDealing = { dealing: garbled, signature: signAsAttacker(KEYGEN, { kind: 'dealing', dealing: garbled }) }
  const complaint = await member1.ceremony.open(KEYGEN, badDealing, attackerProof)

  // Every member commits to the valid dealings of members 2 to 4, and signs the result with its new share.
  const agreedDealings = dealings.slice(1)
  const commitments = await Promise.all(members.map((member) => member.ceremony.commit(KEYGEN, agreedDealings, [])))
  const ownCommitment = at(commitments, 0)
  const { result } = ownCommitment

  member1.signer.close()

  const restarted = await openMember(test, chain, member1)
  const signerDir = join(restarted.dataDir, 'signer')
  const listCeremonyKeys = () => readdirSync(join(signerDir, 'ceremonies'))

  await test.test('produces a key that three of the four shares can sign for', () => {
    const partials = commitments.map(({ partial }, position) => ({ index: position + 1, signature: partial }))

    const signature = combinePartials(partials.slice(1), THRESHOLD)

    assert.ok(verifySignature(result.groupKey, computeResultDigest(KEYGEN, result), signature))
  })

  await test.test('stores the member’s share across a restart', () => {
    const { groupKey, publicShares } = result

    assert.deepEqual(restarted.signer.shares.pools(), [
      { poolId: 1, drawId: 1, attempt: 1, members: IDS, memberIndex: 1, groupKey, publicShares },
    ])
  })

  await test.test('signs no duty with the new share before the deposit', () => {
    const refusal = restarted.signer.shares.check(attestationRequest(1, 2, { drawId: 1 }))

    assert.match(refusal ?? '', /^NOT_DEPOSITED/)
  })

  await test.test('A33 repeats the same join after a restart', async () => {
    assert.deepEqual(await joinAll([restarted], KEYGEN), [ownJoin])
  })

  await test.test('A33 repeats the same dealing after a restart, even if it is given other joins', async () => {
    const otherJoins = [null, ...joins.slice(1)]

    const dealing = await restarted.ceremony.deal(KEYGEN, otherJoins)

    assert.deepEqual(await signDealing(restarted, KEYGEN, dealing), ownDealing)
  })

  await test.test('A33 repeats the same complaint about a bad share after a restart', async () => {
    const repeated = await restarted.ceremony.open(KEYGEN, badDealing, attackerProof)

    assert.equal(complaint.share, 'bad')
    assert.deepEqual(repeated, complaint)
  })

  await test.test('A33 refuses to commit to other dealings after a restart', async () => {
    const otherDealings = dealings.slice(0, 3)

    await assertRefused('CONFLICTING_STEP', () => restarted.ceremony.commit(KEYGEN, otherDealings, []))
  })

  await test.test('A33 repeats the same commitment after a restart', async () => {
    assert.deepEqual(await restarted.ceremony.commit(KEYGEN, agreedDealings, []), ownCommitment)
  })

  await test.test('writes no part of the ceremony’s state in plain text', () => {
    const files = readdirSync(signerDir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    const partsOfState = ['ephemeral', at(ownDealing.dealing.commitments, 0)]

    const leakingFiles = files.filter(({ parentPath, name }) => {
      const content = readFileSync(join(parentPath, name), 'latin1')
      return partsOfState.some((part) => content.includes(part))
    })

    assert.ok(files.length > 5)
    assert.deepEqual(leakingFiles, [])
  })

  await test.test('removes the state’s encryption key when the state is erased', async () => {
    assert.equal(listCeremonyKeys().length, 1)

    await restarted.signer.inner.ceremonyStates.erase(KEYGEN)

    assert.deepEqual(listCeremonyKeys(), [])
  })

  await test.test('opens no dealing after the state is erased', async () => {
    await assertRefused('NOT_BEGUN', () => restarted.ceremony.open(KEYGEN, at(dealings, 1), at(joins, 1).proof))
  })

  await test.test('does not join the same attempt again after the state is erased', async () => {
    await assertRefused('CONFLICTING_STEP', () => restarted.ceremony.join(KEYGEN))
  })
})
