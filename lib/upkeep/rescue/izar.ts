// What a staker's commands do after Izar, the fork that ends every network. The contracts cannot see it.
import { formatTime } from '#common/text.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { hasIzarBegun } from '#ethereum/spec/forks.ts'
import { getSlotTimestamp, read, type TaskContext } from '../task.ts'
import { isSlashingPaused } from '../tasks/slashing-pause.ts'

/** Returns whether a beacon node says that an epoch comes after Izar. A node of another chain knows nothing of ours. */
export const isPastIzar = ({ depositChainId, values }: ChainSpec, chainId: bigint, epoch: number): boolean =>
  depositChainId === chainId && hasIzarBegun(values, epoch)

/** Returns whether the beacon node's newest provable state comes after Izar. */
export const isAfterIzar = ({ beacon, contracts, epoch }: TaskContext): boolean =>
  isPastIzar(beacon.spec, contracts.chainId, epoch)

/** Times are in seconds since 1970. */
type Ending = { readonly time: number; readonly declarableFrom: bigint; readonly isSlashingPaused: boolean }

/** Says how the ETH comes back, between Izar and the wind-down. */
export function describeEnding({ time, declarableFrom, isSlashingPaused: isPaused }: Ending): string {
  const when = declarableFrom <= time ? 'now' : `from ${formatTime(Number(declarableFrom) * 1_000)}`
  return [
    'Ethereum’s Izar fork has ended this network, according to your beacon node, so its balances can no longer be proven.',
    `Your ETH returns through a wind-down, which anyone can declare ${when} with "openpools wind-down declare".`,
    isPaused
      ? 'A slashing pause is active, so that burns all bonds, and no operator does it.'
      : 'A running operator does that automatically.',
    'Then run "openpools wind-down redeem".',
  ].join(' ')
}

/** Like `describeEnding`, for the state that a round of a rescue has read. */
export async function readEnding(context: TaskContext): Promise<string> {
  const declarableFrom = await read(context, 'windDown', 'declarableFrom')
  const time = getSlotTimestamp(context)
  return describeEnding({ time, declarableFrom, isSlashingPaused: await isSlashingPaused(context) })
}
