import { countGas, GAS_A_PART } from '../../client/gas.ts'
import { toPoolId, toValidatorIndex } from '../../ethereum/core/parse.ts'
import { slotAt } from '../../ethereum/core/slots.ts'
import { type Call, HAS_DEADLINE, MOST_URGENT } from '../core/ports/chain.ts'
import { type CountedPool, ProofsError } from '../core/ports/proofs.ts'
import { cut, isEnded, type Measurer, type Reader, read, type Task, type Work } from '../task.ts'
import { livePools } from './pools.ts'

/** People who ask for ETH wait for this part of the count interval at most. */
const PATIENCE = 8
/**
 * They wait longer if all that is asked for is less than this many times the gas. Otherwise tiny
 * requests would cost operators 8 counts a day.
 */
const WORTH = 100n
/**
 * Times `countInterval`. From this age on an operator does not stop at the end of its turn. The
 * beacon nodes of the next ones may no longer have the state of the snapshot.
 */
const OVERDUE = 3
/** EIP-4788 knows 8,191 slots. A count has to be complete within them. */
const USABLE_SLOTS = 8_000
/** Serial numbers to look at for a snapshot. Other things take numbers too. */
const SERIALS = 64
/** Pool ids to read for one call of `count`. The call takes as many of them as fit. */
const POOLS_READ = 512

/** `Counts.snapshotOf`. */
type Snapshot = {
  readonly timestamp: bigint
  readonly lastRequestId: bigint
  readonly lastPoolId: bigint
  readonly nextPoolId: bigint
}

/**
 * What a snapshot has to have so that its count is worth the gas: its least epoch, and the request
 * that it has to cover.
 */
export type Need = { readonly since: number; readonly request: bigint }

/** What the proofs of a count need. No key is among it. */
export type Prover = Pick<Work, 'beacon' | 'proofs' | 'backoff' | 'signal' | 'slot' | 'epoch'> & Reader & Measurer

/**
 * Counts the balances of all pools when a count is due. An operator that stops in the middle leaves
 * the rest to the next one.
 */
export const countTask: Task = {
  id: 'count',
  isSlow: true,
  async run(work) {
    const need = await needOf(work)
    if (need !== undefined) await countAll(await withUrgency(work), need)
  },
}

/**
 * Lets a count pay more the older the last one is, because the network ends without counts. The
 * proofs of a snapshot have a deadline of their own (EIP-4788).
 */
async function withUrgency(work: Work): Promise<Work> {
  const { countInterval, windDownAfter } = work.contracts.parameters
  const age = work.epoch - Number(await read<bigint>(work, 'stakingPool', 'countedEpoch'))
  const urgency = MOST_URGENT * Math.min(1, age / windDownAfter) ** 2
  return {
    ...work,
    send: (call) => work.send({ ...call, urgency: Math.max(urgency, call.method === 'snapshot' ? 1 : HAS_DEADLINE) }),
    ...(age >= OVERDUE * countInterval && { hasSent: () => false }),
  }
}

/**
 * Counts the balances of all pools, with a snapshot that somebody took if there is one that will
 * do. Each try may cost the gas of a snapshot, so a count that fails backs off for some epochs.
 */
export async function countAll(work: Work, need: Need): Promise<void> {
  if (work.backoff.isDelayed('count', work.epoch)) return
  work.backoff.begin('count', work.epoch)
  for (let hasSnapshot = false; ; ) {
    // A snapshot alone does not show that this operator can count.
    if (work.hasSent?.()) return hasSnapshot ? work.backoff.undo('count') : work.backoff.end('count')
    const call = await nextCountCall(work, need)
    const isSnapshot = call?.method === 'snapshot'
    if (call === undefined) return work.backoff.end('count')
    if (isSnapshot && hasSnapshot) return
    hasSnapshot ||= isSnapshot
    if ((await work.send(call)).status === 'included') continue
    if (!isSnapshot) rest(work, call.args[0])
    return
  }
}

/**
 * Returns the next call of a count: its snapshot, or the proof of its next pools. Undefined when a
 * complete count will do. Throws `ProofsError` if a snapshot cannot be proven. The next call then
 * takes another.
 */
export async function nextCountCall(work: Prover, need: Need): Promise<Call | undefined> {
  const counted = await read<bigint>(work, 'counts', 'lastCounted')
  const last = await read<Snapshot>(work, 'counts', 'snapshotOf', counted)
  const isNew = slotOf(work, last) >= need.since * work.beacon.spec.slotsPerEpoch
  if (isNew && last.lastRequestId >= need.request) return undefined
  const id = await openSnapshot(work, { ...need, counted })
  return id === undefined ? { contract: 'counts', method: 'snapshot', args: [] } : proveNext(work, id)
}

/** Returns undefined while no count is due. */
async function needOf(work: Work): Promise<Need | undefined> {
  if (await isEnded(work)) return undefined
  const { countInterval } = work.contracts.parameters
  const counted = Number(await read<bigint>(work, 'stakingPool', 'countedEpoch'))
  const age = work.epoch - counted
  // The price of a part rises until the last count is twice as old as the interval.
  if (age >= 2 * countInterval || (age > countInterval && (await paysForGas(work)))) return { since: counted + countInterval, request: 0n }
  if (age < countInterval / PATIENCE) return undefined
  if (!(await isWorthHaste(work))) return undefined
  const request = await payableRequest(work)
  return request === undefined ? undefined : { since: counted + 1, request }
}

const filledPools = (work: Work): number => livePools(work).filter(({ isFilled }) => isFilled).length

/** Nobody pays for a count that comes early. */
async function isWorthHaste(work: Work): Promise<boolean> {
  const free = await read<bigint>(work, 'stakingPool', 'freeEther')
  const asked = (await work.contracts.balance(work.contracts.addresses.stakingPool)) - free
  return asked >= WORTH * countGas(filledPools(work)) * (await work.gasPrice())
}

async function paysForGas(work: Work): Promise<boolean> {
  const pools = filledPools(work)
  const shares = await read<bigint>(work, 'payroll', 'priceAt', work.epoch, pools)
  const pay = await read<bigint>(work, 'stakingPool', 'getPooledEthByShares', shares)
  return pay >= GAS_A_PART * (await work.gasPrice())
}

/** Returns the oldest open withdrawal request if all it waits for is a count. */
async function payableRequest(work: Work): Promise<bigint | undefined> {
  const next = await read<bigint>(work, 'withdrawalQueue', 'nextRequestId')
  const last = await read<bigint>(work, 'counts', 'lastPayableRequest')
  // After a mass slashing no request is paid for some time. The contract answers like before the
  // first count then.
  const isHeld = last === 0n && next > 1n
  if (isHeld || last >= next) return undefined
  const { shares, value } = await read<{ readonly shares: bigint; readonly value: bigint }>(work, 'withdrawalQueue', 'request', next)
  if (shares === 0n) return undefined
  return (await work.contracts.balance(work.contracts.addresses.stakingPool)) >= value ? next : undefined
}

const slotOf = ({ beacon: { spec } }: Prover, { timestamp }: Snapshot): number => slotAt(spec, Number(timestamp) * 1_000)

/** Returns the newest snapshot that somebody took and whose count is not complete. */
async function openSnapshot(work: Prover, { since, request, counted }: Need & { readonly counted: bigint }): Promise<bigint | undefined> {
  const firstSlot = Math.max(since * work.beacon.spec.slotsPerEpoch, work.slot - USABLE_SLOTS)
  // The number that a snapshot would get now.
  const end = await read<bigint>(work, 'counts', 'snapshot')
  for (let id = end - 1n; id > counted && id >= end - BigInt(SERIALS); id--) {
    const snapshot = await read<Snapshot>(work, 'counts', 'snapshotOf', id)
    if (snapshot.timestamp === 0n) continue
    if (slotOf(work, snapshot) < firstSlot) return undefined
    if (snapshot.lastRequestId >= request && !work.backoff.isDelayed(`count/${id}`, work.epoch)) return id
  }
  return undefined
}

/** Leaves a snapshot alone that cannot be proven. */
const rest = ({ backoff, epoch }: Prover, id: unknown): void => backoff.begin(`count/${id}`, epoch, USABLE_SLOTS)

/** Proves the next pools of a snapshot, as many as fit into a transaction. */
async function proveNext(work: Prover, id: bigint): Promise<Call> {
  rest(work, id)
  const { timestamp, nextPoolId, lastPoolId } = await read<Snapshot>(work, 'counts', 'snapshotOf', id)
  const first = Number(nextPoolId)
  const items = Math.min(POOLS_READ, Number(lastPoolId) + 1 - first)
  const about = { kind: 'count', snapshotId: Number(id), timestamp: Number(timestamp), first } as const
  const callOf = async (size: number) =>
    work.proofs.prove({ ...about, size, pools: await countedPools(work, { id, first, size }) }, work.signal)
  const fitting = await cut(work, { items, callOf })
  if (fitting === undefined) throw new ProofsError('NO_STATE', `the chain has dropped the block of snapshot ${id}`)
  work.backoff.end(`count/${id}`)
  return fitting.call
}

type Piece = { readonly id: bigint; readonly first: number; readonly size: number }

/** Returns what the contract knows of the filled pools among `size` ids from `first` on. */
async function countedPools(work: Prover, { id, first, size }: Piece): Promise<readonly CountedPool[]> {
  type Provable = { readonly poolIds: readonly bigint[]; readonly validators: readonly bigint[] }
  const { poolIds, validators } = await read<Provable>(work, 'counts', 'provable', id, first, size)
  const packed = await read<readonly bigint[]>(work, 'pools', 'pools', first, size)
  return poolIds.map((poolId, at) => {
    // contracts/types/Pool.sol
    const pool = packed[toPoolId(poolId) - first] ?? 0n
    return {
      validator: toValidatorIndex(validators[at]),
      sent: BigInt.asUintN(48, pool >> 32n),
      arrived: Number(BigInt.asUintN(32, pool >> 144n)),
    }
  })
}
