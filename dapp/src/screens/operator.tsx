import { useSignal } from '@preact/signals'
import { describeCeremony, listProblems } from '#client/operator/answers.ts'
import type { DutyName } from '#client/operator/duty-names.ts'
import { MISSED_DUTY_REASONS } from '#client/operator/missed-duties.ts'
import type { Finding, OperatorSummary } from '#client/operator/status.ts'
import { Fact } from '../components/fact.tsx'
import { Hero } from '../components/hero.tsx'
import { Answers, FindingCard } from '../components/operator-answers.tsx'
import { TableHead } from '../components/table-head.tsx'
import { formatCeremonyName, getOperatorFacts, getProducerFacts } from '../operator-facts.ts'
import { useOperatorStatus } from '../operator-status.ts'

const DUTIES: Readonly<Record<DutyName, string>> = {
  attestations: 'Attestations',
  proposals: 'Blocks',
  payloads: 'Payloads',
  randaoReveals: 'RANDAO reveals',
  selections: 'Selection proofs',
  aggregates: 'Aggregates',
  payloadAttestations: 'Payload attestations',
  syncMessages: 'Sync messages',
  syncSelections: 'Sync selection proofs',
  syncContributions: 'Sync contributions',
  preferences: 'Proposer preferences',
}
/** The duties whose inclusion the operator tracks. */
const TRACKED_ON_CHAIN: readonly DutyName[] = ['attestations', 'proposals', 'payloads', 'syncMessages']

function Duties({ duties }: Pick<OperatorSummary, 'duties'>) {
  return (
    <table>
      <caption>Duties since startup</caption>
      <TableHead names={['Duty', 'Done', 'Missed', 'On chain']} />
      <tbody>
        {(Object.keys(DUTIES) as DutyName[]).map((name) => {
          const { done, missed, included, notIncluded } = duties[name]
          return (
            <tr key={name} class={done + missed === 0 ? 'note' : undefined}>
              <td>{DUTIES[name]}</td>
              <td>{done}</td>
              <td class={missed > 0 ? 'error' : undefined}>{missed}</td>
              <td>
                {TRACKED_ON_CHAIN.includes(name) && included + notIncluded > 0
                  ? `${included} of ${included + notIncluded}`
                  : '–'}
              </td>
            </tr>
          )
        })}
      </tbody>
    </table>
  )
}

function Missed({ duties }: Pick<OperatorSummary, 'duties'>) {
  if (duties.lastMissed.length === 0) return <p class="note">No missed duties since this operator started.</p>

  const reasons = [...new Set(duties.lastMissed.flatMap(({ reason }) => reason ?? []))]
  return (
    <>
      <table>
        <caption>Recently missed duties</caption>
        <TableHead names={['Why', 'Pool', 'Slot']} />
        <tbody>
          {duties.lastMissed.toReversed().map(({ type, poolId, slot, reason, detail }) => (
            <tr key={`${type}${poolId}/${slot}`}>
              <td class="why">
                {reason === undefined ? 'unknown' : MISSED_DUTY_REASONS[reason].short}
                <br />
                <span class="note">
                  {type}
                  {detail !== undefined &&
                    (reason === undefined || detail !== MISSED_DUTY_REASONS[reason].short) &&
                    `: ${detail}`}
                </span>
              </td>
              <td>{poolId}</td>
              <td>{slot}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <details>
        <summary>Explanation</summary>
        <ul class="reasons">
          {reasons.map((reason) => (
            <li key={reason}>{MISSED_DUTY_REASONS[reason].long}</li>
          ))}
          <li>Other members of the cluster may have done the duty: see “On chain”.</li>
        </ul>
      </details>
    </>
  )
}

function FactList({ facts }: { readonly facts: Readonly<Record<string, string>> }) {
  return Object.entries(facts).map(([name, value]) => (
    <Fact key={name} name={name}>
      {value}
    </Fact>
  ))
}

const MAX_CEREMONIES = 6

function Ceremonies({ ceremonies }: Pick<OperatorSummary, 'ceremonies'>) {
  const open = ceremonies.filter(({ outcome }) => outcome !== 'registered')
  if (open.length === 0) return null
  return (
    <section class="card">
      <h2>Key ceremonies</h2>
      <dl class="facts">
        {open
          .slice(-MAX_CEREMONIES)
          .reverse()
          .map((ceremony) => (
            <Fact key={`${ceremony.poolId}/${ceremony.drawId}/${ceremony.attempt}`} name={formatCeremonyName(ceremony)}>
              {describeCeremony(ceremony)}
            </Fact>
          ))}
      </dl>
    </section>
  )
}

/** A title can contain a duration. As a key it would close an open card every second. */
const toCard = (finding: Finding, index: number) => <FindingCard key={`${finding.code}/${index}`} finding={finding} />

/** The whole page that an operator serves. */
export function OperatorPage() {
  return (
    <>
      <header class="top">
        <span class="brand">Open Pools operator</span>
      </header>
      <main class="wide">
        <OperatorScreen />
      </main>
      <footer>
        <p>This page only shows the status. Never connect a wallet to a page that an operator serves.</p>
      </footer>
    </>
  )
}

/** Shows the status of the operator that serves this page. */
function OperatorScreen() {
  const status = useOperatorStatus()
  // The details are removed with an old status, and come back as the user left them.
  const showsDetails = useSignal(false)
  const summary = status ?? undefined
  const problems = summary === undefined ? [] : listProblems(summary)
  const description = summary && getOperatorFacts(summary)
  return (
    <>
      <Hero title={description?.title ?? 'This operator'}>{description?.lead}</Hero>
      <p class="error" role="status">
        {status === null && 'This operator is not responding. It may have been stopped.'}
      </p>
      {summary !== undefined && (
        <>
          {problems.map(toCard)}
          <Answers summary={summary} />
          <details
            class="operator-details"
            open={showsDetails.value}
            onToggle={({ currentTarget }) => {
              showsDetails.value = currentTarget.open
            }}
          >
            <summary>Duties, producers and this machine</summary>
            <div class="columns">
              <section class="card">
                <Duties duties={summary.duties} />
                <Missed duties={summary.duties} />
              </section>
              <div class="stack">
                {summary.producers.map((producer) => (
                  <section key={producer.producerId} class="card">
                    <h2>Producer {producer.producerId}</h2>
                    <dl class="facts">
                      <FactList facts={getProducerFacts(producer, summary, Date.now())} />
                    </dl>
                  </section>
                ))}
                {summary.findings.filter((finding) => !problems.includes(finding)).map(toCard)}
                <Ceremonies ceremonies={summary.ceremonies} />
                <section class="card">
                  <h2>This machine</h2>
                  <dl class="facts">
                    <FactList facts={description?.facts ?? {}} />
                  </dl>
                </section>
              </div>
            </div>
          </details>
        </>
      )}
    </>
  )
}
