// What a staker's commands do after Izar, the fork that ends every network. The contracts cannot see it.
import { formatTime } from '#common/text.ts'
import { hasIzarBegun } from '#ethereum/spec/forks.ts'
import type { TaskContext } from '../task.ts'

/** Returns whether the beacon node's newest provable state comes after Izar. */
export const isAfterIzar = ({ beacon, epoch }: Pick<TaskContext, 'beacon' | 'epoch'>): boolean =>
  hasIzarBegun(beacon.spec.values, epoch)

/** Times are in seconds since 1970. */
type Ending = { readonly time: number; readonly declarableFrom: bigint; readonly isSlashingPaused: boolean }

/** Says how the ETH comes back, between Izar and the wind-down. */
export function describeEnding({ time, declarableFrom, isSlashingPaused }: Ending): string {
  const when = declarableFrom <= time ? 'now' : `from ${formatTime(Number(declarableFrom) * 1_000)}`
  return [
    'Ethereum’s Izar fork has ended this network, according to your beacon node, so its balances can no longer be proven.',
    `Your ETH returns through a wind-down, which anyone can declare ${when} with "openpools wind-down declare".`,
    isSlashingPaused
      ? 'A slashing pause is active, so that burns all bonds, and no operator does it.'
      : 'A running operator does that automatically.',
    'Then run "openpools wind-down redeem".',
  ].join(' ')
}
