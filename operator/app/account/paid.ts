import { decodeEvent, encodeEventFilter } from '#client/logs/events.ts'
import type { Address, Milliseconds, ProducerId } from '#common/ids.ts'
import type { Store } from '#common/store.ts'
import type { ChainView, Contracts } from '#contracts/ports.ts'
import { MIN_KEPT_BLOCKS } from '#ethereum/execution/logs.ts'
import type { Rpc } from '#ethereum/execution/rpc.ts'
import { LogPager } from '#rpc/logs.ts'
import { parseSafeQuantity, toQuantity } from '#rpc/quantity.ts'
import { isRefusal } from '#rpc/revert.ts'

const STORE_NAMESPACE = 'paid'
const KEY = 'totals'
/** The longest range of blocks in one request. */
const MAX_BLOCKS = 2_000
/**
 * bETH is a rebasing token, so the contracts count it in shares whose value changes. The price is read as the value of
 * this many shares, which keeps the rounding error negligible.
 */
const PRICE_SHARES = 10n ** 27n

/**
 * The pay for running pools that a producer's owner has received. Producers are paid in two tokens.
 * - `pooledEth`: the pay in bETH, the liquid staking token. It is what the received shares are worth today, in wei, so
 * it includes the staking rewards since they were paid.
 * - `cdt`: the pay in CDT, the protocol's reward token, in its smallest unit.
 * - `since`: when this operator began to count. Earlier payments are not included.
 */
export type Paid = { readonly pooledEth: bigint; readonly cdt: bigint; readonly since: Milliseconds }

/**
 * The running totals in the store, by producer id: bETH shares and CDT, as decimal strings. `block` is the last block
 * that is accounted for. A new ledger starts at the head, and from then on only finalized blocks are added.
 */
type Ledger = {
  readonly since: Milliseconds
  block: number
  readonly totals: Record<number, readonly [shares: string, cdt: string]>
}

type Sources = {
  readonly ownProducerIds: readonly ProducerId[]
  readonly view: Pick<ChainView, 'headBlock' | 'finalizedBlock'>
  readonly now: Milliseconds
  readonly payroll: Address
  readonly contracts: Pick<Contracts, 'read'>
  readonly rpc: Pick<Rpc, 'request'>
  readonly store: Store
}

/**
 * Returns what each of this node's producers has been paid, for the status. Pay accrues in the payroll contract until
 * somebody calls `claimPay`, which sends it to the owner and emits `PayClaimed`. The contract keeps no total, and
 * execution clients prune old logs. So each call adds the newly finalized events to a ledger in the store, which begins
 * with the first call, and restarts if the client has pruned the events of an outage.
 * @throws ChainError
 */
export async function readPaid(sources: Sources): Promise<ReadonlyMap<ProducerId, Paid>> {
  const { ownProducerIds, view, now, contracts, store } = sources
  const { headBlock, finalizedBlock } = view
  const stored = store.get(STORE_NAMESPACE, KEY)
  const empty: Ledger = { since: now, block: headBlock, totals: {} }
  let ledger: Ledger = stored === undefined ? empty : JSON.parse(stored)
  if (headBlock - ledger.block > MIN_KEPT_BLOCKS && (await omitsLogs(sources, ledger.block + 1))) ledger = empty

  const events = await readClaims(sources, ledger.block + 1).catch((error: unknown) => {
    // Clients have no common error for pruned logs, so any refusal of such old blocks counts as one.
    if (!isRefusal(error) || headBlock - ledger.block <= MIN_KEPT_BLOCKS) throw error
    ledger = empty
    return []
  })

  const add = (claims: typeof events): void => {
    for (const { id, shares, cdt } of claims) {
      const [sharesBefore, cdtBefore] = ledger.totals[id] ?? ['0', '0']
      ledger.totals[id] = [String(BigInt(sharesBefore) + shares), String(BigInt(cdtBefore) + cdt)]
    }
  }

  add(events.filter(({ blockNumber }) => blockNumber <= finalizedBlock))
  ledger.block = Math.max(ledger.block, finalizedBlock)
  if (JSON.stringify(ledger) !== stored) store.put(STORE_NAMESPACE, KEY, JSON.stringify(ledger))
  // Claims in blocks that are not finalized may still be reorganized away. They are added only after the ledger has
  // been stored, so they count for this result and are read again by the next call.
  add(events.filter(({ blockNumber }) => blockNumber > finalizedBlock))

  const price = await contracts.read({
    contract: 'stakingPool',
    method: 'getPooledEthByShares',
    args: [PRICE_SHARES],
  })
  return new Map(
    ownProducerIds.map((id) => {
      const [shares, cdt] = ledger.totals[id] ?? ['0', '0']
      return [id, { pooledEth: (BigInt(shares) * price) / PRICE_SHARES, cdt: BigInt(cdt), since: ledger.since }]
    }),
  )
}

/**
 * Returns whether the client serves no log of any contract for a few blocks. On a public chain that means that it has
 * pruned them, and does not say so. A failure is left to the request for the claims.
 */
async function omitsLogs({ rpc }: Sources, from: number): Promise<boolean> {
  const range = { fromBlock: toQuantity(from), toBlock: toQuantity(from + 3) }
  const logs = await rpc.request('eth_getLogs', [range]).catch(() => undefined)
  return Array.isArray(logs) && logs.length === 0
}

/** Reads the `PayClaimed` events of these producers, from `fromBlock` to the head. */
function readClaims({ ownProducerIds, view, payroll, rpc }: Sources, fromBlock: number) {
  type RawLog = { readonly data: string; readonly topics: readonly string[]; readonly blockNumber: unknown }
  const filter = { address: payroll, topics: encodeEventFilter('payroll', 'PayClaimed', ownProducerIds) }
  return new LogPager(MAX_BLOCKS).read({ from: fromBlock, to: view.headBlock }, async ({ from, to }) => {
    const logs = (await rpc.request('eth_getLogs', [
      { ...filter, fromBlock: toQuantity(from), toBlock: toQuantity(to) },
    ])) as RawLog[]
    return logs.map(({ data, topics, blockNumber }) => {
      const { producerId, shares, cdt } = decodeEvent('payroll', 'PayClaimed', { data, topics })
      return {
        id: Number(producerId),
        shares,
        cdt,
        blockNumber: parseSafeQuantity('block number', blockNumber),
      }
    })
  })
}
