import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { Address, BlsSignature, Epoch, MemberIndex, ProducerId } from '#common/ids.ts'
import { computeResultDigest } from '#operator/protocol/messages/ceremony.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { createCeremonies, withDurableSteps } from '#operator/signer/ceremonies/ceremonies.ts'
import { createCeremonyStates } from '#operator/signer/ceremonies/ceremony-state.ts'
import { createChainTracker } from '#operator/signer/chain/tracker.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { at } from '#test/support/at.ts'
import { mockPool } from '#test/support/network-state.ts'
import { filledRoot } from '#test/support/operator/signer.ts'
import { DEPLOYMENT, FakeSignerChain } from '#test/support/signer-chain.ts'
import { createInitialShares } from '#test/support/simulation/rotation/crypto.ts'
import {
  createDisk,
  createKnowledgeStore,
  createSealedStates,
  createShareStore,
} from '#test/support/simulation/rotation/disk.ts'

const THRESHOLD = 11
const CURRENT = Array.from({ length: 16 }, (_, index) => (index + 1) as ProducerId)
const NEXT = CURRENT.map((id) => (id + 16) as ProducerId)
const ATTEMPT_EPOCHS = DEPLOYMENT.attemptLength
const ADDRESS = `0x${'ab'.repeat(20)}` as Address
const ENDORSEMENT = '0x01' as BlsSignature

const nextShares = createInitialShares(1, { members: NEXT, threshold: THRESHOLD })
const { poolId, groupKey, publicShares } = at(nextShares, 0).info
const ROTATION = { chainId: 1n, contract: DEPLOYMENT.addresses.ceremonies, poolId, drawId: 1, attempt: 1 }
const pool = mockPool({
  id: poolId,
  clusterStage: 'ceremony',
  members: CURRENT,
  terms: [{ drawId: 0, from: 0 as Epoch }],
  groupKey,
  publicSharesHash: hashPublicShares(publicShares),
  ceremony: { drawId: 1, isRotation: true, members: NEXT, since: 0 as Epoch },
})

/** Returns the result of these shares, and the proofs of t of them. */
function prove(shares = nextShares) {
  const { info } = at(shares, 0)
  const result = { groupKey: info.groupKey, publicShares: info.publicShares, transcriptRoot: filledRoot(1) }
  const digest = computeResultDigest(ROTATION, result)
  const holders = shares
    .slice(0, THRESHOLD)
    .map((share) => ({ member: share.info.memberIndex, partial: signRootWith(share.secret, digest) }))
  return { result, digest, holders }
}

const { result, digest, holders } = prove()

/** Opens the ceremonies of one producer's signer, in memory. */
function open(test: TestContext, { self = at(CURRENT, 0), restoredIn = -1, lastSignedEpoch = 0 } = {}) {
  const disk = createDisk()
  test.after(() => disk.close())

  const hooks = { isAlive: () => true, afterWrite() {} }
  const chain = new FakeSignerChain({ finalized: [pool] })
  chain.producers.set(self, ADDRESS)

  const store = createKnowledgeStore(disk, hooks)
  const chainTracker = createChainTracker({ chain, store, listOwnPools: () => [poolId], throttle: async () => {} })
  const states = createCeremonyStates(createSealedStates(disk, hooks))
  const shares = createShareStore(disk, hooks)
  const { ceremony } = createCeremonies({
    states,
    shares,
    chainTracker,
    address: ADDRESS,
    restoredIn,
    signResult: () => ENDORSEMENT,
    getLastSignedEpoch: () => lastSignedEpoch as Epoch,
  })
  return { ceremony, chain, states, shares }
}

describe('endorse, for a member of the current cluster', () => {
  it('pledges and signs only if t next members prove shares of the same key, with the same threshold', async (test) => {
    const { ceremony, states } = open(test)
    await ceremony.join(ROTATION)

    const last = at(holders, THRESHOLD - 1)
    const refused = {
      'too few holders': { result, holders: holders.slice(1) },
      'one holder twice': { result, holders: holders.with(0, last) },
      'a holder without a seat': { result, holders: holders.with(0, { ...last, member: 17 as MemberIndex }) },
      'the proof of another member': { result, holders: holders.with(0, { ...last, member: 1 as MemberIndex }) },
      'another key': prove(createInitialShares(2, { members: NEXT, threshold: THRESHOLD })),
      'a smaller cluster': prove(createInitialShares(1, { members: NEXT.slice(1), threshold: THRESHOLD })),
      'a higher threshold': prove(createInitialShares(1, { members: NEXT, threshold: THRESHOLD + 1 })),
    }
    for (const [name, claim] of Object.entries(refused))
      await assert.rejects(ceremony.endorse(ROTATION, claim.result, claim.holders), { code: 'BAD_RESULT' }, name)
    assert.deepEqual(states.listPledges(), [])
    assert.equal(await ceremony.endorse(ROTATION, result, holders), ENDORSEMENT)
    assert.deepEqual(states.listPledges(), [ROTATION])
  })

  it('refuses until finality is within three epochs of its last duty', async (test) => {
    const { ceremony, chain } = open(test, { lastSignedEpoch: 4 })
    await ceremony.join(ROTATION)
    await assert.rejects(ceremony.endorse(ROTATION, result, holders), { code: 'NOT_FINAL' })
    chain.show({ finalized: [pool], finalizedEpoch: 1 })
    assert.equal(await ceremony.endorse(ROTATION, result, holders), ENDORSEMENT)
  })

  it('refuses if the attempt ends during the call', async (test) => {
    // The late duty makes the signer read the chain in the middle of the call.
    const { ceremony, chain } = open(test, { lastSignedEpoch: ATTEMPT_EPOCHS })
    await ceremony.join(ROTATION)
    chain.show({ finalized: [pool], finalizedEpoch: ATTEMPT_EPOCHS })
    await assert.rejects(ceremony.endorse(ROTATION, result, holders), { code: 'NOT_DRAWN' })
  })
})

it('endorse, for a next member, signs only its own result, once the share of this attempt is stored', async (test) => {
  const { ceremony, states, shares } = open(test, { self: at(NEXT, 0) })
  const share = at(nextShares, 0)
  const storeShare = (attempt: number) => shares.add({ ...share, info: { ...share.info, drawId: 1, attempt } })
  await ceremony.join(ROTATION)
  await states.save(ROTATION, { ...states.get(ROTATION), signed: digest })
  await assert.rejects(ceremony.endorse(ROTATION, result, holders), { code: 'BAD_RESULT' })
  await storeShare(0)
  await assert.rejects(ceremony.endorse(ROTATION, result, holders), { code: 'BAD_RESULT' })
  await storeShare(1)

  const other = { ...result, transcriptRoot: filledRoot(2) }
  await assert.rejects(ceremony.endorse(ROTATION, other, []), { code: 'BAD_RESULT' })
  assert.equal(await ceremony.endorse(ROTATION, result, []), ENDORSEMENT)
  assert.deepEqual(states.listPledges(), [])
})

it('join refuses an attempt that had begun at a restore from backup, and accepts the next one', async (test) => {
  for (const restoredIn of [0, ATTEMPT_EPOCHS * DEPLOYMENT.slotsPerEpoch - 1]) {
    const { ceremony, chain } = open(test, { restoredIn })
    await assert.rejects(ceremony.join(ROTATION), { code: 'NOT_DRAWN' })
    chain.show({ finalized: [pool], finalizedEpoch: ATTEMPT_EPOCHS })
    await ceremony.join({ ...ROTATION, attempt: 2 })
  }
})

it('deal refuses to reshare a share whose public shares are not those on the chain', async (test) => {
  const { ceremony, shares } = open(test)
  await shares.add(at(createInitialShares(2, { members: CURRENT, threshold: THRESHOLD }), 0))
  await ceremony.join(ROTATION)

  const joins = NEXT.map(() => null)
  await assert.rejects(ceremony.deal(ROTATION, joins), { code: 'SHARE_MISSING' })
})

it('withDurableSteps returns no dealing, share proof or endorsement if the fsync fails', async () => {
  const step = async () => 'result'
  const steps = withDurableSteps({ deal: step, commit: step, endorse: step }, () => Promise.reject(new Error('EIO')))
  for (const durable of Object.values(steps)) await assert.rejects(durable(), /EIO/)
})
