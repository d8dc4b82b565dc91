import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Milliseconds, PoolId, ProducerId, ValidatorIndex } from '../../../../client/ids.ts'
import { ChainError } from '../../../../client/rpc/errors.ts'
import type { MessageHandler } from '../../../../operator/core/ports/network.ts'
import type { OperatorKey } from '../../../../operator/core/ports/signer.ts'
import { startPay } from '../../../../operator/pay/service.ts'
import { decodePayMessage } from '../../../../operator/protocol/messages/pay.ts'
import type { Call, ChainView, Contracts } from '../../../../upkeep/core/ports/chain.ts'
import { recordingLog } from '../../../support/adapters/log.ts'
import { settle } from '../duties/support.ts'

const [SLOTS, PAY_PERIOD, RETRY_WAIT] = [8, 32, 7]
const SELF = 2 as ProducerId
const MEMBERS = [4, 2, 3, 1] as readonly number[] as readonly ProducerId[]

/** A node of four producers, on a chain whose payroll says what the test says. */
function setUp() {
  const world = {
    epoch: 10,
    block: 0,
    /** By pool; none has earned anything otherwise. */
    due: new Map<number, { since: number; dueEpoch: number }>(),
    payable: 0n,
    earned: new Map<number, bigint>(),
    pools: [{ id: 1 as PoolId, members: MEMBERS, validatorIndex: 7 as ValidatorIndex, isClosed: false, publicKey: '0x01' }],
    reads: [] as string[],
    sent: [] as string[],
    proofs: 0,
    refusal: undefined as string | undefined,
  }
  const envelopes: { readonly to: ProducerId; readonly kind: string }[] = []
  let onView = (_: ChainView): void => {}
  let onMessage: MessageHandler = () => {}
  const view = (): ChainView => {
    const producers = new Map(MEMBERS.map((id) => [id, { id, operator: `0x${String(id).repeat(40)}`, isGone: false }]))
    const state = { producers, pools: new Map(world.pools.map((pool) => [pool.id, pool])) } as unknown as ChainView['head']
    return { head: state, finalized: state, headBlock: world.block, finalizedBlock: 0, finalizedTimestamp: 0 }
  }
  const contracts = {
    chainId: 1n,
    addresses: { payroll: `0x${'99'.repeat(20)}` },
    parameters: { payPeriod: PAY_PERIOD, retryWait: RETRY_WAIT },
    read: async ({ method, args }: Call) => {
      world.reads.push(`${method} ${args}`)
      if (method === 'payOf') return { shares: world.payable, cdt: 0n }
      if (method === 'earned') return { shares: world.earned.get(Number(args[0])) ?? 0n, cdt: 0n }
      const due = world.due.get(Number(args[0]))
      if (due === undefined) throw new ChainError('REFUSED', 'execution reverted: NothingEarned', { rpcCode: 3 })
      return { since: BigInt(due.since), dueEpoch: BigInt(due.dueEpoch) }
    },
    send: async ({ method, args }: Call) => {
      world.sent.push(`${method} ${args[0]}`)
      if (world.refusal === undefined) world.due.delete(Number(args[0]))
      return world.refusal === undefined
        ? { status: 'included', hash: '0x', blockNumber: 1, gasUsed: 1n }
        : { status: 'refused', error: world.refusal, args: {} }
    },
  } as unknown as Contracts
  const controller = new AbortController()
  const start = (): void =>
    startPay(
      {
        self: SELF,
        beacon: { spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: SLOTS } },
        clock: { now: () => (world.epoch * SLOTS * 12_000) as Milliseconds, at: () => () => {} },
        chain: {
          view,
          onChange(listener) {
            onView = listener
            return () => {
              onView = () => {}
            }
          },
        },
        contracts,
        network: {
          self: SELF,
          send: (to, channel, bytes) => {
            assert.equal(channel, 'pay')
            envelopes.push({ to, kind: decodePayMessage(bytes).kind })
          },
          onMessage(_, handler) {
            onMessage = handler
            return () => {}
          },
        },
        operatorKey: { signOnce: () => `0x${'11'.repeat(65)}` } as unknown as OperatorKey,
        verifyEcdsa: () => false,
        proofs: {
          balanceProof: async () => {
            world.proofs++
            return { timestamp: 0, state: { header: { slot: world.epoch * SLOTS } }, proof: {} } as never
          },
        },
        attendance: { of: (_, members) => members.map(() => 10_000), save: () => {} },
        log: recordingLog(),
      },
      controller.signal,
    )
  /** Lives through so many epochs, block by block. */
  const pass = async (epochs: number): Promise<void> => {
    for (let i = 0; i < epochs * SLOTS; i++) {
      world.block++
      if (world.block % SLOTS === 0) world.epoch++
      onView(view())
      await settle()
    }
  }
  return { world, envelopes, start, pass, controller, receive: (from: number, bytes: Uint8Array) => onMessage(from as ProducerId, bytes) }
}

describe('the pay service', () => {
  it('asks once an epoch whether sheets of its own pools are due, and then tells the other members what it saw', async () => {
    const { world, envelopes, start, pass } = setUp()
    world.pools.push({ ...world.pools[0], id: 2, members: [1, 3, 4, 5] } as never)
    start()
    await pass(4)
    assert.deepEqual(
      world.reads.filter((read) => read.startsWith('sheetDue')),
      Array.from({ length: 5 }, () => 'sheetDue 1'),
    )
    world.due.set(1, { since: 0, dueEpoch: 16 })
    await pass(1)
    assert.deepEqual(envelopes, [])
    await pass(1)
    assert.deepEqual(
      envelopes.slice(0, 3),
      [4, 3, 1].map((to) => ({ to, kind: 'seen' })),
    )
  })

  it('has members paid half when no sheet was signed in time, with one proof an epoch while that is refused', async () => {
    const { world, start, pass } = setUp()
    world.due.set(1, { since: 0, dueEpoch: 10 })
    world.refusal = 'BalanceNotGrown'
    start()
    await pass(RETRY_WAIT)
    assert.deepEqual(world.sent, [])
    await pass(10)
    assert.ok(world.sent.length > 1)
    assert.ok(world.proofs <= 11, `${world.proofs} proofs`)
    assert.deepEqual([...new Set(world.sent)], ['payHalf 1'])
    world.refusal = undefined
    const { length } = world.sent
    await pass(4)
    assert.equal(world.sent.length, length + 1)
  })

  it('claims its own pay once a pay period, if there is any', async () => {
    const { world, start, pass } = setUp()
    start()
    await pass(PAY_PERIOD)
    assert.deepEqual(world.sent, [])
    world.payable = 5n
    await pass(2 * PAY_PERIOD)
    assert.deepEqual(world.sent, ['claimPay 2', 'claimPay 2'])
  })

  it('gives back to the fee what a closed pool has earned, in its turn', async () => {
    const { world, start, pass } = setUp()
    world.pools = world.pools.map((pool) => ({ ...pool, members: [], isClosed: true }))
    world.pools.push({ ...world.pools[0], id: 2 } as never)
    world.earned.set(1, 9n)
    start()
    await pass(MEMBERS.length - 1)
    assert.deepEqual(world.sent, ['returnPay 1'])
    world.earned.clear()
    await pass(1)
    const { length } = world.reads
    await pass(5)
    assert.equal(world.reads.length, length)
  })

  it('survives any bytes, and hears only members about what is due', async () => {
    const { world, envelopes, start, pass, receive, controller } = setUp()
    world.due.set(1, { since: 0, dueEpoch: 10 })
    start()
    await pass(1)
    const { length } = envelopes
    for (let i = 0; i < 200; i++) receive(1 + (i % 6), new Uint8Array(i).fill(i % 3))
    assert.equal(envelopes.length, length)
    controller.abort()
    const { sent } = world
    await pass(20)
    assert.deepEqual([envelopes.length, world.sent], [length, sent])
  })
})
