import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, PoolId, Slot, ValidatorIndex } from '#common/ids.ts'
import { createChainTracker, toKnownTerms } from '#operator/signer/chain/tracker.ts'
import { mockPool } from '#test/support/network-state.ts'
import { FakeSignerChain } from '#test/support/signer-chain.ts'

const OWN_POOL = 1 as PoolId
const OTHER_POOL = 2 as PoolId
const term = (drawId: number, fromEpoch: number) => ({ drawId, from: fromEpoch as Epoch })
const ownPool = mockPool({
  id: OWN_POOL,
  stage: 'indexed',
  clusterStage: 'serving',
  validatorIndex: 7 as ValidatorIndex,
  terms: [term(1, 0)],
})
const createChain = ({ finalizedEpoch = 5 } = {}) => new FakeSignerChain({ finalized: [ownPool], finalizedEpoch })

/** Returns a signer's disk. Each `startTracker` is a new process on it. By default the signer has a share of one pool. */
function createDisk({ ownPools = [OWN_POOL] } = {}) {
  const texts: string[] = []
  const store = { read: () => texts.at(-1), write: (text: string) => void texts.push(text) }
  return {
    startTracker: (chain: FakeSignerChain | undefined, throttle = async () => {}) =>
      createChainTracker({ chain, store, listOwnPools: () => ownPools, throttle }),
  }
}

describe('createChainTracker', () => {
  it('remembers the chain’s state across a restart, while the execution client is down', async () => {
    const disk = createDisk()
    const chain = createChain()
    const before = await disk.startTracker(chain).sync()
    chain.isDown = true

    const restarted = disk.startTracker(chain)
    await assert.rejects(restarted.sync(), { code: 'UNREACHABLE' })

    const after = restarted.getState()
    assert.deepEqual(after?.finalized?.pools.get(OWN_POOL)?.terms, ownPool.terms)
    assert.deepEqual(after?.deployment, before.deployment)
    assert.deepEqual(after?.head.block, before.head.block)
  })

  // The checkpoint of epoch 6 is slot 192. The last finalized payload is that of the slot before it.
  for (const { slot, finalizedEpoch } of [
    { slot: 190, finalizedEpoch: 5 },
    { slot: 191, finalizedEpoch: 6 },
    { slot: 192, finalizedEpoch: 6 },
  ]) {
    it(`counts epoch ${finalizedEpoch} as finalized if the finalized block is in slot ${slot}`, async () => {
      const state = await createDisk().startTracker(createChain()).sync()
      const { finalized = assert.fail() } = state
      const block = { ...finalized.block, slot: slot as Slot }

      const terms = toKnownTerms({ ...state, finalized: { ...finalized, block } })

      assert.equal(terms.finalizedEpoch, finalizedEpoch)
    })
  }

  describe('when it is asked about 1,000 pools while it is throttled', () => {
    /** Syncs once, and then requests a sync for each of the pools 1 to 1,000. The throttle holds them until `release`. */
    async function startFlood() {
      const chain = new FakeSignerChain({ finalized: [ownPool, mockPool({ id: OTHER_POOL })] })
      const throttle = Promise.withResolvers<void>()
      const tracker = createDisk().startTracker(chain, () => throttle.promise)
      await tracker.sync()

      const syncs = Array.from({ length: 1_000 }, (_, at) => tracker.sync([(at + 1) as PoolId]))

      function release() {
        throttle.resolve()
        return Promise.all(syncs)
      }

      // The chain lists the pool ids of each read. A sync reads at the head and at the finalized block.
      return { tracker, poolReads: chain.calls, release }
    }

    it('reads nothing beyond the first sync until the throttle allows it', async () => {
      const { poolReads } = await startFlood()

      await new Promise(setImmediate)

      assert.deepEqual(poolReads, [[OWN_POOL], [OWN_POOL]])
    })

    it('answers all requests with one shared sync', async () => {
      const { release } = await startFlood()

      const states = await release()

      assert.equal(new Set(states).size, 1)
    })

    it('reads a limited number of pools, and skips the one that it has already read at these blocks', async () => {
      const { poolReads, release } = await startFlood()
      const readsBefore = poolReads.length

      await release()

      const newReads = poolReads.slice(readsBefore).map((ids) => ({ firstPool: ids[0], count: ids.length }))
      const expectedRead = { firstPool: OTHER_POOL, count: 255 }
      assert.deepEqual(newReads, [expectedRead, expectedRead])
    })

    it('tracks only its own pool again in the next sync', async () => {
      const { tracker, release } = await startFlood()
      await release()

      const { head } = await tracker.sync()

      assert.deepEqual([...head.pools.keys()], [OWN_POOL])
    })
  })

  it('infers from the head which terms are finalized if the client has pruned the finalized state', async () => {
    const chain = new FakeSignerChain()
    chain.isPruned = true
    const tracker = createDisk().startTracker(chain)
    // A term begins four epochs after its rotation, so the rotation to draw 2 was in epoch 10.
    const head = [{ ...ownPool, terms: [term(1, 0), term(2, 14)] }]

    async function listFinalizedDraws({ finalizedEpoch }: { readonly finalizedEpoch: number }) {
      chain.show({ finalized: [], head, finalizedEpoch })
      const { finalized } = await tracker.sync()
      return finalized?.pools.get(OWN_POOL)?.terms.map(({ drawId }) => drawId)
    }

    assert.deepEqual(await listFinalizedDraws({ finalizedEpoch: 10 }), [1])
    assert.deepEqual(await listFinalizedDraws({ finalizedEpoch: 11 }), [1, 2])
  })

  it('keeps following the chain after it has stored an absurd block number from a faulty client', async (test) => {
    const disk = createDisk()
    const chain = createChain({ finalizedEpoch: 5 })
    const absurdNumber = 2 ** 52
    const { head, finalized = assert.fail() } = await chain.getBlocks()
    const falseBlocks = { head: { ...head, number: absurdNumber }, finalized: { ...finalized, number: absurdNumber } }
    test.mock.method(chain, 'getBlocks', async () => falseBlocks, { times: 1 })
    const misled = await disk.startTracker(chain).sync()
    assert.equal(misled.finalized?.block.number, absurdNumber)

    chain.show({ finalized: [ownPool], finalizedEpoch: 6 })
    const recovered = await disk.startTracker(chain).sync()

    assert.equal(toKnownTerms(recovered).finalizedEpoch, 6)
  })

  it('rejects a client whose head is older than the finalized block that it has stored', async () => {
    const disk = createDisk()
    await disk.startTracker(createChain({ finalizedEpoch: 5 })).sync()
    const laggingChain = new FakeSignerChain({ finalized: [], finalizedEpoch: 0 })

    await assert.rejects(disk.startTracker(laggingChain).sync(), { code: 'BEHIND' })
  })

  for (const [field, difference] of Object.entries({
    'chain id': { chainId: 2n },
    'genesis time': { genesisTime: 7 },
  })) {
    it(`rejects a deployment with a different ${field} while the signer has shares`, async () => {
      const disk = createDisk({ ownPools: [OWN_POOL] })
      await disk.startTracker(createChain()).sync()
      const otherChain = new FakeSignerChain(undefined, difference)

      await assert.rejects(disk.startTracker(otherChain).sync(), { code: 'OTHER_CHAIN' })
    })
  }

  it('switches to a different deployment while the signer has no shares', async () => {
    const disk = createDisk({ ownPools: [] })
    await disk.startTracker(createChain()).sync()
    const otherChain = new FakeSignerChain(undefined, { chainId: 2n })

    const { deployment } = await disk.startTracker(otherChain).sync()

    assert.equal(deployment.chainId, 2n)
  })

  it('cannot sync without an execution client', async () => {
    const tracker = createDisk().startTracker(undefined)

    await assert.rejects(tracker.sync(), { code: 'UNREACHABLE' })
  })

  it('rejects a client that lacks the state of its own head', async (test) => {
    const chain = createChain()
    test.mock.method(chain, 'getPools', async () => undefined)

    await assert.rejects(createDisk().startTracker(chain).sync(), { code: 'BEHIND' })
  })
})
