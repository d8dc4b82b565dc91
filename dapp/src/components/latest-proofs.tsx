import { getPausedProofs, hasUnrecordedProof } from '#client/reads/price-history.ts'
import { convertToAssets, type Overview } from '#client/reads/queries.ts'
import { useChainRead } from '../chain-read.ts'
import { formatDateTime, formatFixed } from '../format.ts'
import { getLogInterval, orWithoutLogs } from '../old-logs.ts'
import { store } from '../state.ts'
import { TableHead } from './table-head.tsx'

const RECENT_PROOFS = 5
/** Seconds between two reads. A balance proof starts one too. */
const READ_INTERVAL = 3_600

/** Shows the last balance proofs. Those of a slashing pause come from logs, because the contracts keep no record. */
export function LatestProofs({ overview }: { readonly overview: Overview }) {
  const recorded = store.history.value.slice(-RECENT_PROOFS)
  const paused = useChainRead(async (network, view) => {
    const pausedAt = await view.read('accounting', 'lastPausedAt')
    const isRecent = pausedAt > (store.history.value.at(-RECENT_PROOFS)?.time ?? 0)
    return isRecent ? orWithoutLogs(getPausedProofs(network, view, RECENT_PROOFS), []) : []
  }, getLogInterval(READ_INTERVAL))

  const known = [...recorded, ...(paused ?? [])].sort((a, b) => a.time - b.time)
  const lacksLatest = hasUnrecordedProof(overview, known)
  const proofs = lacksLatest ? [...known, { ...overview, time: overview.lastProofAt }] : known
  return (
    <section class="card">
      <table>
        <caption>Latest balance proofs, in ETH</caption>
        <TableHead names={['When', 'Staked', '1\u00a0wBondETH']} />
        <tbody>
          {proofs
            .slice(-RECENT_PROOFS)
            .reverse()
            .map(({ time, totalAssets, totalShares }) => (
              <tr key={time}>
                <td>
                  <time dateTime={new Date(time * 1_000).toISOString()}>{formatDateTime(time)}</time>
                </td>
                <td>{formatFixed(totalAssets, 2)}</td>
                <td>{formatFixed(convertToAssets({ totalAssets, totalShares }, 10n ** 18n))}</td>
              </tr>
            ))}
        </tbody>
      </table>
      {lacksLatest && paused !== undefined && (
        <p class="note">The first row has today’s figures. The other proofs of the slashing pause need old logs.</p>
      )}
      {proofs.length === 0 && (
        <p class="note">{overview.isWoundDown ? 'None.' : 'None yet. Operators submit one every day or two.'}</p>
      )}
    </section>
  )
}
