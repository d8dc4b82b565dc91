// All tests play one rotation between two clusters of 16. To "endorse" is to sign its result. An outgoing member
// thereby "pledges" to stop signing duties at the takeover, so it first wants proof that the new shares work.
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
const OUTGOING = Array.from({ length: 16 }, (_, index) => (index + 1) as ProducerId)
const INCOMING = OUTGOING.map((id) => (id + 16) as ProducerId)
const ATTEMPT_EPOCHS = DEPLOYMENT.attemptLength
const ADDRESS = `0x${'ab'.repeat(20)}` as Address
const ENDORSEMENT = '0x01' as BlsSignature
const POOL_KEY_SEED = 1
const OTHER_KEY_SEED = 2

const newShares = createInitialShares(POOL_KEY_SEED, { members: INCOMING, threshold: THRESHOLD })
const { poolId, groupKey, publicShares } = at(newShares, 0).info
const ROTATION = { chainId: 1n, contract: DEPLOYMENT.addresses.ceremonies, poolId, drawId: 1, attempt: 1 }
const pool = mockPool({
  id: poolId,
  clusterStage: 'ceremony',
  members: OUTGOING,
  terms: [{ drawId: 0, from: 0 as Epoch }],
  groupKey,
  publicSharesHash: hashPublicShares(publicShares),
  ceremony: { drawId: 1, isRotation: true, members: INCOMING, since: 0 as Epoch },
})

/** Returns the result that these shares belong to. `holders` are 11 members' proofs that they hold their shares. */
function createProvenResult(shares: typeof newShares) {
  const { info } = at(shares, 0)
  const result = { groupKey: info.groupKey, publicShares: info.publicShares, transcriptRoot: filledRoot(1) }
  const digest = computeResultDigest(ROTATION, result)
  const holders = shares
    .slice(0, THRESHOLD)
    .map((share) => ({ member: share.info.memberIndex, partial: signRootWith(share.secret, digest) }))
  return { result, digest, holders }
}

const { result, digest, holders } = createProvenResult(newShares)

/** Opens the ceremonies of one producer's signer, in memory. By default it is an outgoing member. */
function openCeremonies(test: TestContext, { self = at(OUTGOING, 0), restoredIn = -1, lastSignedEpoch = 0 } = {}) {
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

describe('endorse, for an outgoing member', () => {
  it('pledges and signs a result for which 11 incoming members have proven their shares', async (test) => {
    const { ceremony, states } = openCeremonies(test)
    await ceremony.join(ROTATION)

    const signature = await ceremony.endorse(ROTATION, result, holders)

    assert.equal(signature, ENDORSEMENT)
    assert.deepEqual(states.listPledges(), [ROTATION])
  })

  const lastHolder = at(holders, THRESHOLD - 1)
  const withFirstHolder = (holder: typeof lastHolder) => ({ result, holders: holders.with(0, holder) })
  const withShares = (seed: number, members: readonly ProducerId[], threshold: number) =>
    createProvenResult(createInitialShares(seed, { members, threshold }))

  for (const [flaw, claim] of Object.entries({
    'only 10 proofs': { result, holders: holders.slice(1) },
    'one member’s proof counted twice': withFirstHolder(lastHolder),
    'a proof from outside the cluster': withFirstHolder({ ...lastHolder, member: 17 as MemberIndex }),
    'one member’s proof under another’s name': withFirstHolder({ ...lastHolder, member: 1 as MemberIndex }),
    'shares of a different key': withShares(OTHER_KEY_SEED, INCOMING, THRESHOLD),
    'a smaller cluster': withShares(POOL_KEY_SEED, INCOMING.slice(1), THRESHOLD),
    'a higher threshold': withShares(POOL_KEY_SEED, INCOMING, THRESHOLD + 1),
  })) {
    it(`refuses a result with ${flaw}, without pledging`, async (test) => {
      const { ceremony, states } = openCeremonies(test)
      await ceremony.join(ROTATION)

      await assert.rejects(ceremony.endorse(ROTATION, claim.result, claim.holders), { code: 'BAD_RESULT' })

      assert.deepEqual(states.listPledges(), [])
    })
  }

  it('still signs a proven result after it has refused an unproven one', async (test) => {
    const { ceremony } = openCeremonies(test)
    await ceremony.join(ROTATION)
    await assert.rejects(ceremony.endorse(ROTATION, result, []), { code: 'BAD_RESULT' })

    assert.equal(await ceremony.endorse(ROTATION, result, holders), ENDORSEMENT)
  })

  it('refuses until finality is within three epochs of its last duty', async (test) => {
    const { ceremony, chain } = openCeremonies(test, { lastSignedEpoch: 4 })
    await ceremony.join(ROTATION)

    chain.show({ finalized: [pool], finalizedEpoch: 0 })
    await assert.rejects(ceremony.endorse(ROTATION, result, holders), { code: 'NOT_FINAL' })

    chain.show({ finalized: [pool], finalizedEpoch: 1 })
    assert.equal(await ceremony.endorse(ROTATION, result, holders), ENDORSEMENT)
  })

  it('refuses if it learns during the call that the attempt has ended', async (test) => {
    // A duty far ahead of finality makes the signer read the chain again in the middle of the call.
    const { ceremony, chain } = openCeremonies(test, { lastSignedEpoch: ATTEMPT_EPOCHS })
    await ceremony.join(ROTATION)

    chain.show({ finalized: [pool], finalizedEpoch: ATTEMPT_EPOCHS })

    await assert.rejects(ceremony.endorse(ROTATION, result, holders), { code: 'NOT_DRAWN' })
  })
})

describe('endorse, for an incoming member', () => {
  /** Opens the ceremonies of an incoming member that has computed `result` itself, but has not stored its share. */
  async function openAfterCommit(test: TestContext) {
    const { ceremony, states, shares } = openCeremonies(test, { self: at(INCOMING, 0) })
    await ceremony.join(ROTATION)
    await states.save(ROTATION, { ...states.get(ROTATION), signed: digest })

    const share = at(newShares, 0)
    const storeShareOfAttempt = (attempt: number) =>
      shares.add({ ...share, info: { ...share.info, drawId: 1, attempt } })
    return { ceremony, states, storeShareOfAttempt }
  }

  it('signs its own result without any proofs or a pledge, once its share is stored', async (test) => {
    const { ceremony, states, storeShareOfAttempt } = await openAfterCommit(test)
    await storeShareOfAttempt(ROTATION.attempt)

    const signature = await ceremony.endorse(ROTATION, result, [])

    assert.equal(signature, ENDORSEMENT)
    assert.deepEqual(states.listPledges(), [])
  })

  it('refuses while its share is not stored', async (test) => {
    const { ceremony } = await openAfterCommit(test)

    await assert.rejects(ceremony.endorse(ROTATION, result, holders), { code: 'BAD_RESULT' })
  })

  it('refuses while its stored share is from an earlier attempt', async (test) => {
    const { ceremony, storeShareOfAttempt } = await openAfterCommit(test)
    await storeShareOfAttempt(ROTATION.attempt - 1)

    await assert.rejects(ceremony.endorse(ROTATION, result, holders), { code: 'BAD_RESULT' })
  })

  it('refuses a result that differs from its own', async (test) => {
    const { ceremony, storeShareOfAttempt } = await openAfterCommit(test)
    await storeShareOfAttempt(ROTATION.attempt)
    const otherResult = { ...result, transcriptRoot: filledRoot(2) }

    await assert.rejects(ceremony.endorse(ROTATION, otherResult, []), { code: 'BAD_RESULT' })
  })
})

// A backup has no ceremony states, so the signer may have forgotten what it signed in the running attempt.
describe('join, after a restore from backup', () => {
  for (const [slot, restoredIn] of Object.entries({ first: 0, last: ATTEMPT_EPOCHS * DEPLOYMENT.slotsPerEpoch - 1 })) {
    it(`refuses an attempt if the restore was in its ${slot} slot`, async (test) => {
      const { ceremony } = openCeremonies(test, { restoredIn })

      await assert.rejects(ceremony.join(ROTATION), { code: 'NOT_DRAWN' })
    })

    it(`joins the second attempt if the restore was in the ${slot} slot of the first`, async (test) => {
      const { ceremony, chain } = openCeremonies(test, { restoredIn })

      chain.show({ finalized: [pool], finalizedEpoch: ATTEMPT_EPOCHS })

      await assert.doesNotReject(ceremony.join({ ...ROTATION, attempt: 2 }))
    })
  }
})

describe('deal', () => {
  it('refuses to reshare a share that does not match the public shares on the chain', async (test) => {
    const { ceremony, shares } = openCeremonies(test)
    const shareOfOtherKey = at(createInitialShares(OTHER_KEY_SEED, { members: OUTGOING, threshold: THRESHOLD }), 0)
    const noJoins = INCOMING.map(() => null)
    await shares.add(shareOfOtherKey)
    await ceremony.join(ROTATION)

    await assert.rejects(ceremony.deal(ROTATION, noJoins), { code: 'SHARE_MISSING' })
  })
})

describe('withDurableSteps', () => {
  for (const name of ['deal', 'commit', 'endorse'] as const) {
    it(`withholds the result of ${name} if the fsync fails`, async () => {
      const succeed = async () => 'result'
      const failingFsync = () => Promise.reject(new Error('EIO'))

      const steps = withDurableSteps({ deal: succeed, commit: succeed, endorse: succeed }, failingFsync)

      await assert.rejects(steps[name](), /EIO/)
    })
  }
})
