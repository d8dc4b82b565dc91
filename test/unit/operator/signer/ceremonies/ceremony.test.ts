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

it('the signer of a ceremony', async (test) => {
  const ceremony = { drawId: 1, isRotation: false, members: IDS, since: 0 as Epoch }
  const chain = new FakeSignerChain({
    finalized: [mockPool({ id: KEYGEN.poolId, clusterStage: 'ceremony', ceremony })],
  })
  const members = await Promise.all(IDS.map((id) => createMember(test, chain, id)))
  const joins = await joinAll(members, KEYGEN)
  const dealt = await Promise.all(
    members.map(async (member) => signDealing(member, KEYGEN, await member.ceremony.deal(KEYGEN, joins))),
  )
  const chosen = dealt.slice(1)
  const { dealing: last } = at(dealt, 3)
  const dealing = { ...last, ciphertexts: last.ciphertexts.with(0, filledRoot(7)) }
  const bad = { dealing, signature: signAsAttacker(KEYGEN, { kind: 'dealing', dealing }) }
  const opened = await at(members, 0).ceremony.open(KEYGEN, bad, at(joins, 3).proof)
  const commitments = await Promise.all(members.map((member) => member.ceremony.commit(KEYGEN, chosen, [])))
  const { result } = at(commitments, 0)
  at(members, 0).signer.close()

  const reopened = await openMember(test, chain, at(members, 0))

  await test.test(
    'makes a key that t shares sign with, and stores its share, which signs no duty before the deposit',
    async () => {
      const partials = commitments.map(({ partial }, position) => ({ index: position + 1, signature: partial }))
      assert.ok(
        verifySignature(result.groupKey, computeResultDigest(KEYGEN, result), combinePartials(partials.slice(1), 3)),
      )

      const { groupKey, publicShares } = result
      assert.deepEqual(reopened.signer.shares.pools(), [
        { poolId: 1, drawId: 1, attempt: 1, members: IDS, memberIndex: 1, groupKey, publicShares },
      ])
      assert.ok(reopened.signer.shares.check({ ...attestationRequest(1, 2), drawId: 1 }))
    },
  )

  await test.test('A33 joins, deals, complains and commits the same after a restart', async () => {
    assert.deepEqual(await joinAll([reopened], KEYGEN), joins.slice(0, 1))
    assert.deepEqual(
      await signDealing(reopened, KEYGEN, await reopened.ceremony.deal(KEYGEN, [null, ...joins.slice(1)])),
      at(dealt, 0),
    )
    assert.equal(opened.share, 'bad')
    assert.deepEqual(await reopened.ceremony.open(KEYGEN, bad, at(joins, 3).proof), opened)

    await assertRefused('CONFLICTING_STEP', () => reopened.ceremony.commit(KEYGEN, dealt.slice(0, 3), []))
    assert.deepEqual(await reopened.ceremony.commit(KEYGEN, chosen, []), at(commitments, 0))
  })

  await test.test('keeps its state sealed, forgets it, and does not begin again', async () => {
    const dir = join(reopened.dataDir, 'signer')
    const listKeys = () => readdirSync(join(dir, 'ceremonies'))
    assert.equal(listKeys().length, 1)

    const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    assert.ok(files.length > 5)

    for (const { parentPath, name } of files) {
      const content = readFileSync(join(parentPath, name)).toString('latin1')
      assert.ok(!content.includes('ephemeral') && !content.includes(at(at(dealt, 0).dealing.commitments, 0)), name)
    }

    await reopened.signer.inner.ceremonyStates.erase(KEYGEN)
    assert.deepEqual(listKeys(), [])

    await assertRefused('NOT_BEGUN', () => reopened.ceremony.open(KEYGEN, at(dealt, 1), at(joins, 1).proof))
    await assertRefused('CONFLICTING_STEP', () => reopened.ceremony.join(KEYGEN))
  })
})
