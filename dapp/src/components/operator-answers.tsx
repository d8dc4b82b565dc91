import { BLAME_LABELS, describeEarnings, describePools, STOP_LABELS, toSentences } from '#client/operator/answers.ts'
import type { ClusterSummary, Finding, OperatorSummary } from '#client/operator/status.ts'
import { Fact } from './fact.tsx'

const MAX_POOLS = 12
/** As many attestations as fit on a phone. */
const MAX_COLUMNS = 12

/** The marks differ in shape, so that the grid needs no colours. */
const MARKS = {
  signed: { symbol: '●', meaning: 'signed' },
  heard: { symbol: '○', meaning: 'online, but the pool did not sign' },
  silent: { symbol: '✕', meaning: 'missing' },
} as const

export function FindingCard({ finding }: { readonly finding: Finding }) {
  const { title, cause, advice, blame, severity, consequences } = finding
  const label = { critical: 'Problem', warning: 'Warning', info: 'Unconfirmed' }[severity]
  return (
    <section class={`card finding ${severity}`}>
      <h2>{`${label}: ${title}`}</h2>
      <dl class="answers">
        {blame !== 'unknown' && <Fact name="Caused by">{BLAME_LABELS[blame]}</Fact>}
        <Fact name="Cause">{cause}</Fact>
        <Fact name="Advice">{advice}</Fact>
      </dl>
      {consequences.length > 0 && (
        <details>
          <summary>{`${consequences.length} related ${consequences.length === 1 ? 'problem' : 'problems'}`}</summary>
          <ul class="reasons">
            {consequences.map((effect) => (
              <li key={effect.title + effect.cause}>{toSentences(effect.title, effect.cause)}</li>
            ))}
          </ul>
        </details>
      )}
    </section>
  )
}

/** The attestations of a pool in the state "unknown" are old, and would make the pool look healthy. */
const hasGrid = (cluster: ClusterSummary | undefined): cluster is ClusterSummary =>
  cluster !== undefined && cluster.state !== 'unknown'

/** Draws a row for each member, and a column for each of the latest attestations. */
function AttendanceGrid({ cluster: { poolId, members, own, recent } }: { readonly cluster: ClusterSummary }) {
  return (
    <table class="attendance" aria-label={`Latest attestations of pool ${poolId}`}>
      <tbody>
        {members
          .toSorted((a, b) => a - b)
          .map((member) => (
            <tr key={member}>
              <th scope="row">{`Producer ${member}${own.includes(member) ? ' (you)' : ''}`}</th>
              {recent.slice(-MAX_COLUMNS).map(({ slot, heard, isSigned }) => {
                const mark = heard.includes(member) ? (isSigned ? 'signed' : 'heard') : 'silent'
                return (
                  <td key={slot} class={mark}>
                    <span role="img" aria-label={`slot ${slot}: ${MARKS[mark].meaning}`}>
                      {MARKS[mark].symbol}
                    </span>
                  </td>
                )
              })}
            </tr>
          ))}
      </tbody>
    </table>
  )
}

/** Shows whether the operator may stop, what it has earned, and who signs. */
export function Answers({ summary }: { readonly summary: OperatorSummary }) {
  const { lines, rest } = describePools(summary, MAX_POOLS)
  const legend = Object.values(MARKS).map(({ symbol, meaning }) => `${symbol}\u00a0${meaning}`)
  return (
    <>
      <div class="columns stretch">
        <section class="card answer">
          <h2>Safe to restart?</h2>
          <p class="stop-verdict">{STOP_LABELS[summary.stop.verdict]}</p>
          <p>{toSentences(...summary.stop.reasons)}</p>
        </section>
        <section class="card answer">
          <h2>Earnings</h2>
          <dl class="answers">
            {describeEarnings(summary).map(([name, text]) => (
              <Fact key={name} name={name}>
                {text}
              </Fact>
            ))}
          </dl>
        </section>
      </div>
      <section class="card">
        <h2>Who is signing?</h2>
        {lines.length > 0 && (
          <ul class="clusters">
            {lines.map(({ poolId, text, cluster }) => (
              <li key={poolId}>
                <p>
                  <strong>{`Pool ${poolId}:`}</strong> {text}
                </p>
                {hasGrid(cluster) && <AttendanceGrid cluster={cluster} />}
              </li>
            ))}
          </ul>
        )}
        {rest !== undefined && <p>{rest}</p>}
        {lines.some(({ cluster }) => hasGrid(cluster)) && (
          <p class="note">{`Each column is an attestation, with the newest on the right. ${legend.join('; ')}.`}</p>
        )}
      </section>
    </>
  )
}
