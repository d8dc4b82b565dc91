// The validators' balance in a balance proof. It caps the release of the reserve, but no log has it.
import type { Log } from 'ethers'
import { compareLogs, type Place } from '#rpc/logs.ts'
import { createContradictionError } from '#rpc/missing-logs.ts'
import { getPackedPools } from '../reads/pool-lifecycle.ts'
import { type Books, toBlockEnd } from './books.ts'
import type { Proof } from './proofs.ts'
import { readPoolDeposited, readProof, readTopic } from './topics.ts'

/** A pool's deposit (wei), and its first report, which shows that it has left Ethereum's entry queue. */
type PoolDeposit = { readonly log: Log; readonly amount: bigint; report?: Place }

/** @throws ChainError HISTORY_PRUNED if the logs contradict a pool's stage. */
async function readDeposits({ network, view, source }: Books): Promise<readonly PoolDeposit[]> {
  const { poolDeposited, poolReported } = source.topics
  const [logs, pools] = await Promise.all([
    source.read({ address: [network.addresses.pools], topics: [[poolDeposited, poolReported]] }),
    getPackedPools(view),
  ])
  const deposits = new Map<number, PoolDeposit>()

  for (const log of logs) {
    const poolId = Number(readTopic(log, 1))
    const deposit = deposits.get(poolId)
    if (log.topics[0] === poolDeposited) deposits.set(poolId, { log, amount: readPoolDeposited(log).amount })
    else if (deposit === undefined) throw createContradictionError('a pool’s report')
    else deposit.report ??= log
  }

  for (const { id, stage } of pools.filter(({ deposited }) => deposited > 0n)) {
    const deposit = deposits.get(id)
    if (deposit === undefined || (deposit.report === undefined) !== (stage === 'deposited'))
      throw createContradictionError('a pool’s stage')
  }

  return [...deposits.values()]
}

/** Returns the place of a snapshot, for a block that has a pool's deposit too. */
async function findSnapshotLog({ network, source }: Books, idTopic: string, blockNumber: number): Promise<Place> {
  const filter = { address: [network.addresses.accounting], topics: [source.topics.snapshot, idTopic] }
  const [log] = await source.read(filter, [{ from: blockNumber, to: blockNumber }])
  if (log === undefined) throw createContradictionError('a snapshot')
  return log
}

/**
 * Returns a function that gives the validators' balance in a proof, in wei: the proven assets, less the staking pool's
 * own balance and the deposits in the entry queue.
 */
export function createProvenReader(books: Books): (proof: Proof) => Promise<bigint> {
  const { view, cache } = books
  let reading: Promise<readonly PoolDeposit[]> | undefined

  return async ({ booked, completed }) => {
    const { snapshot: idTopic, provenAssets } = readProof(completed)
    reading ??= readDeposits(books)
    const [deposits, snapshot] = await Promise.all([
      reading,
      cache.readOnce(`snapshot ${idTopic}`, () => view.read('accounting', 'getSnapshot', BigInt(idTopic))),
    ])

    const blockNumber = Number(snapshot.blockNumber)
    const queued = deposits.filter(({ report }) => report === undefined || compareLogs(report, booked) > 0)
    const sharesBlock = queued.some(({ log }) => log.blockNumber === blockNumber)
    const taken = sharesBlock ? await findSnapshotLog(books, idTopic, blockNumber) : toBlockEnd(blockNumber)
    const sent = queued.reduce((sum, { log, amount }) => (compareLogs(log, taken) < 0 ? sum + amount : sum), 0n)
    return provenAssets - snapshot.balance - sent
  }
}
