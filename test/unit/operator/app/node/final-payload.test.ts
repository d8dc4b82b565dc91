import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, Root } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { toRoot } from '#common/parse.ts'
import { TaskMonitor } from '#common/tasks.ts'
import type { Rpc } from '#ethereum/execution/rpc.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { decodeServed, describeUndecodable } from '#ethereum/spec/unreadable.ts'
import type { BeaconHub } from '#operator/app/node/beacon-hub.ts'
import { createFinalPayload } from '#operator/app/node/final-payload.ts'
import { partialMock } from '#test/support/mock.ts'

const root = (byte: string): Root => toRoot(`0x${byte.repeat(32)}`)

it('createFinalPayload returns the payload of the finalized checkpoint, even while the beacon node is down', async () => {
  let finalized: { readonly epoch: Epoch; readonly block: Root } | undefined
  let isAway = false
  let isMissing = false
  const requests: string[] = []
  const finalPayload = createFinalPayload(
    partialMock<BeaconHub>({
      latest: () => ({ head: undefined, finalized }),
      getFinality: async () => {
        const none = { epoch: 0 as Epoch, root: root('00') }
        return { previousJustified: none, justified: none, finalized: none, isOptimistic: false }
      },
      async getPayloadHash(block) {
        if (isAway) throw new Error('nobody answers')
        if (isMissing) return undefined
        requests.push(block)
        return block as Root
      },
    }),
    partialMock<Rpc>({}),
  )
  assert.equal(await finalPayload(), undefined)

  finalized = { epoch: 3 as Epoch, block: root('aa') }
  isAway = true
  await assert.rejects(finalPayload(), /nobody answers/)
  isAway = false
  // Synced from a checkpoint, a node lacks the finalized block for a while.
  isMissing = true
  await assert.rejects(finalPayload(), { code: 'NOT_FOUND' })
  isMissing = false
  for (let times = 0; times < 2; times++) assert.equal(await finalPayload(), root('aa'))
  finalized = { epoch: 4 as Epoch, block: root('bb') }
  isAway = true
  assert.equal(await finalPayload(), root('aa'))

  isAway = false
  assert.equal(await finalPayload(), root('bb'))
  assert.deepEqual(requests, [root('aa'), root('bb')])
})

describe('createFinalPayload, if the finalized block of slot 96 cannot be decoded', () => {
  const CHECKPOINT_SLOT = 96
  const PAYLOAD = root('ee')

  const failToDecode = async () => decodeServed('block', 'heze', assert.fail)

  /** @param clientsSlot is the slot of the block that the execution client calls finalized */
  function setUp(clientsSlot: number | undefined, getPayloadHash: () => Promise<Root> = failToDecode) {
    const beacon = partialMock<BeaconHub>({
      spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32, slotChanges: [] },
      latest: () => ({ head: undefined, finalized: { epoch: 3 as Epoch, block: root('aa') } }),
      getHeader: async () => ({ slot: CHECKPOINT_SLOT }),
      getPayloadHash,
    })
    const rpc = partialMock<Rpc>({
      async getBlock() {
        if (clientsSlot === undefined) throw new Error('nobody answers')
        return { hash: PAYLOAD, timestamp: clientsSlot * 12 }
      },
    })
    const tasks = new TaskMonitor(() => 0)
    return { finalPayload: createFinalPayload(beacon, rpc, { ...silentLog, tasks }), tasks }
  }

  it('returns the execution client’s finalized block if that is from slot 95', async () => {
    assert.equal(await setUp(CHECKPOINT_SLOT - 1).finalPayload(), PAYLOAD)
  })

  it('returns no payload if the execution client calls that of slot 96 final, which it is not yet', async () => {
    assert.equal(await setUp(CHECKPOINT_SLOT).finalPayload(), undefined)
  })

  it('returns no payload if the execution client is down', async () => {
    assert.equal(await setUp(undefined).finalPayload(), undefined)
  })

  it('keeps reporting that the block cannot be decoded', async () => {
    const { finalPayload, tasks } = setUp(CHECKPOINT_SLOT - 1)

    await finalPayload()
    await finalPayload()

    assert.equal(tasks.list()[0]?.failure?.reason, describeUndecodable('block', 'heze'))
  })

  it('keeps a payload that a concurrent call has decoded', async (t) => {
    const getPayloadHash = t.mock.fn(async () => root('dd'), failToDecode, { times: 1 })
    const { finalPayload } = setUp(CHECKPOINT_SLOT - 1, getPayloadHash)

    await Promise.all([finalPayload(), finalPayload()])

    assert.equal(await finalPayload(), root('dd'))
  })

  it('does not take the execution client’s word because a node’s error response quotes our message', async () => {
    const refuse = () => Promise.reject(new BeaconError('REFUSED', describeUndecodable('block', 'heze')))

    await assert.rejects(setUp(CHECKPOINT_SLOT - 1, refuse).finalPayload(), { code: 'REFUSED' })
  })
})
