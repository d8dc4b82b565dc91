import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, PoolId, Slot, ValidatorIndex } from '#common/ids.ts'
import { createChainTracker, toKnownTerms } from '#operator/signer/chain/tracker.ts'
import { mockPool } from '#test/support/network-state.ts'
import { withCode } from '#test/support/operator/signer.ts'
import { FakeSignerChain } from '#test/support/signer-chain.ts'

const ONE = 1 as PoolId
const TWO = 2 as PoolId
const createTerm = (drawId: number, from: number) => ({ drawId, from: from as Epoch })
const serving = mockPool({
  stage: 'indexed',
  clusterStage: 'serving',
  validatorIndex: 7 as ValidatorIndex,
  terms: [createTerm(1, 0)],
})

function createDataDir(own: readonly PoolId[] = [ONE]) {
  const texts: string[] = []
  const store = { read: () => texts.at(-1), write: (text: string) => void texts.push(text) }
  return (chain?: FakeSignerChain, throttle = async () => {}) =>
    createChainTracker({ chain, store, listOwnPools: () => own, throttle })
}

describe('createChainTracker', () => {
  it('keeps its state across a restart without an execution client', async () => {
    const open = createDataDir()
    const chain = new FakeSignerChain({ finalized: [serving], finalizedEpoch: 5 })
    const known = await open(chain).sync()
    chain.isDown = true

    const reopened = open(chain)
    await assert.rejects(reopened.sync(), withCode('UNREACHABLE'))
    assert.deepEqual(reopened.getState()?.finalized?.pools.get(ONE)?.terms, serving.terms)
    assert.deepEqual(
      [reopened.getState()?.deployment, reopened.getState()?.head.block],
      [known.deployment, known.head.block],
    )
  })

  it('counts an epoch as finalized once its last block is, and no slot earlier', async () => {
    const known = await createDataDir()(new FakeSignerChain({ finalized: [serving], finalizedEpoch: 5 })).sync()
    const { finalized = assert.fail(), deployment } = known
    const getEpochAt = (slot: number) =>
      toKnownTerms({ ...known, finalized: { ...finalized, block: { ...finalized.block, slot: slot as Slot } } })
        .finalizedEpoch
    const first = 6 * deployment.slotsPerEpoch
    assert.deepEqual([first - 2, first - 1, first].map(getEpochAt), [5, 6, 6])
  })

  it('shares one sync among all calls while throttled, and reads no pool twice at one block', async () => {
    const chain = new FakeSignerChain({ finalized: [serving, mockPool({ id: TWO })] })
    const pause = Promise.withResolvers<void>()
    const tracker = createDataDir()(chain, () => pause.promise)
    await tracker.sync()

    const syncs = Array.from({ length: 1_000 }, (_, at) => tracker.sync([(at + 1) as PoolId]))
    await new Promise(setImmediate)
    assert.deepEqual(chain.calls, [[ONE], [ONE]])

    pause.resolve()
    assert.equal(new Set(await Promise.all(syncs)).size, 1)
    assert.deepEqual(
      chain.calls.slice(2).map((ids) => [ids[0], ids.length]),
      [
        [TWO, 255],
        [TWO, 255],
      ],
    )
    assert.deepEqual([...(await tracker.sync()).head.pools.keys()], [ONE])
  })

  it('infers the finalized state from the head if the client has pruned it', async () => {
    const chain = new FakeSignerChain()
    chain.isPruned = true

    const tracker = createDataDir()(chain)
    const head = [{ ...serving, terms: [createTerm(1, 0), createTerm(2, 14)] }]

    const getDrawIdsAt = async (finalizedEpoch: number) => {
      chain.show({ finalized: [], head, finalizedEpoch })
      return (await tracker.sync()).finalized?.pools.get(ONE)?.terms.map(({ drawId }) => drawId)
    }

    assert.deepEqual([await getDrawIdsAt(10), await getDrawIdsAt(11)], [[1], [1, 2]])
  })

  it('recovers after a client has reported a false block number once, also after a restart', async (test) => {
    const open = createDataDir()
    const chain = new FakeSignerChain({ finalized: [serving], finalizedEpoch: 5 })
    const { head, finalized = assert.fail() } = await chain.getBlocks()
    const falseBlocks = { head: { ...head, number: 2 ** 52 }, finalized: { ...finalized, number: 2 ** 52 } }
    test.mock.method(chain, 'getBlocks', async () => falseBlocks, { times: 1 })
    assert.equal((await open(chain).sync()).finalized?.block.number, 2 ** 52)

    chain.show({ finalized: [serving], finalizedEpoch: 6 })
    assert.equal(toKnownTerms(await open(chain).sync()).finalizedEpoch, 6)
  })

  it('rejects a head before the finalized block, and another deployment while it has shares', async () => {
    const behind = new FakeSignerChain({ finalized: [] })
    const open = createDataDir()
    await open(new FakeSignerChain({ finalized: [serving], finalizedEpoch: 5 })).sync()
    await assert.rejects(open(behind).sync(), withCode('BEHIND'))
    await assert.rejects(open(new FakeSignerChain(undefined, { chainId: 2n })).sync(), withCode('OTHER_CHAIN'))
    await assert.rejects(open(new FakeSignerChain(undefined, { genesisTime: 7 })).sync(), withCode('OTHER_CHAIN'))

    const empty = createDataDir([])
    await empty(behind).sync()
    assert.equal((await empty(new FakeSignerChain(undefined, { chainId: 2n })).sync()).deployment.chainId, 2n)
  })

  it('refuses to sync without a client, or with one that lacks the state of its head', async (test) => {
    const open = createDataDir()
    await assert.rejects(open().sync(), withCode('UNREACHABLE'))

    const chain = new FakeSignerChain({ finalized: [serving] })
    test.mock.method(chain, 'getPools', async () => undefined)
    await assert.rejects(open(chain).sync(), withCode('BEHIND'))
  })
})
