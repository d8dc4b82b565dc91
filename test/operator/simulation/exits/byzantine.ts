import { toPoolId, toValidatorIndex } from '../../../../ethereum/core/parse.ts'
import type { Contracts } from '../../../../upkeep/core/ports/chain.ts'
import type { Moment } from './beacon.ts'
import type { ExitChain } from './chain.ts'
import { INTERVAL } from './plan.ts'

/** `PoolWithdrawals.seen`. The balance is in gwei. */
type Seen = { readonly epoch: bigint; readonly balance: bigint }
/** Epochs after which a proof is forgotten. */
const FORGOTTEN = 7 * INTERVAL
/** The chain knows its states for 27 hours (EIP-4788), which is a little more than an interval on mainnet. */
const PROVABLE = INTERVAL + 1

/**
 * Shows the state that harms most, in each epoch. An accuser of a pool that is served shows each fall, and otherwise the highest balance
 * before it. A protector of an idle pool shows the highest balance, so that no row of losses gets long.
 */
export async function harm(
  chain: ExitChain,
  { contracts, role }: { readonly contracts: Contracts; readonly role: 'accuser' | 'protector' },
): Promise<void> {
  const { beacon, life } = chain
  const seen = (await contracts.read({ contract: 'poolWithdrawals', method: 'seen', args: [life.poolId] })) as Seen
  const [epoch, balance] = [Number(seen.epoch), Number(seen.balance)]
  const epochOf = ({ slot }: Moment): number => Math.floor(slot / beacon.facts.slotsPerEpoch)
  const oldest = Math.max(epoch + (epoch > 0 ? INTERVAL : 0), epochOf(beacon.last) - PROVABLE)
  const usable = beacon.moments
    .slice(0, -1)
    .filter((moment) => epochOf(moment) >= oldest)
    .sort((a, b) => b.balance - a.balance)
  const fallen = usable.find((moment) => {
    const past = epochOf(moment) - epoch
    return past <= FORGOTTEN && moment.balance + (balance * 20e-6 * past) / INTERVAL < balance
  })
  const [highest] = usable
  const isHigher = highest !== undefined && highest.balance > balance
  const shown = role === 'protector' ? highest : (fallen ?? (isHigher ? highest : undefined))
  const next = shown && beacon.moments[beacon.moments.indexOf(shown) + 1]
  if (shown === undefined || next === undefined) return
  const pool = { id: toPoolId(life.poolId), validator: toValidatorIndex(0) }
  const anchor = { header: {} as never, timestamp: beacon.timestampOf(next) }
  const answer = await chain.ask({ stateRoot: '0x' as never, slot: shown.slot, anchor, about: { kind: 'idle', pool } })
  if ('answer' in answer && answer.answer !== undefined && 'method' in answer.answer) await contracts.send({ ...answer.answer, value: 10n })
}
