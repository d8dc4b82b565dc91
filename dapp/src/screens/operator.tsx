import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { REASONS } from '../../../client/operator/missed-duties.ts'
import type { OperatorSummary } from '../../../client/operator/status.ts'
import { ceremonyName, ceremonyState, operatorFacts, producerFacts } from '../operator-facts.ts'
import { Fact } from '../parts/fact.tsx'

/** A ceremony takes seconds. */
const REFRESH_MS = 1_000

const DUTIES = [
  ['attestations', 'Attestations'],
  ['proposals', 'Blocks'],
  ['randaoReveals', 'RANDAO reveals'],
] as const

function Missed({ duties }: Pick<OperatorSummary, 'duties'>) {
  if (duties.lastMissed.length === 0) return <p class="note">No duty was missed since this operator started.</p>
  const reasons = [...new Set(duties.lastMissed.flatMap(({ reason }) => reason ?? []))]
  return (
    <>
      <table>
        <caption>The last missed duties</caption>
        <thead>
          <tr>
            <th scope="col">Why</th>
            <th scope="col">Pool</th>
            <th scope="col">Slot</th>
          </tr>
        </thead>
        <tbody>
          {duties.lastMissed.toReversed().map(({ type, poolId, slot, reason, detail }) => (
            <tr key={`${type}${poolId}/${slot}`}>
              <td class="why">
                {reason === undefined ? 'unknown' : REASONS[reason].short}
                <br />
                <span class="note">
                  {type}
                  {detail !== undefined && (reason === undefined || detail !== REASONS[reason].short) && `: ${detail}`}
                </span>
              </td>
              <td>{poolId}</td>
              <td>{slot}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <details>
        <summary>What that means</summary>
        <ul class="reasons">
          {reasons.map((reason) => (
            <li key={reason}>{REASONS[reason].long}</li>
          ))}
          <li>Other members of the cluster may have done the duty: “On chain” tells.</li>
        </ul>
      </details>
    </>
  )
}

function Named({ facts }: { readonly facts: Readonly<Record<string, string>> }) {
  return Object.entries(facts).map(([name, value]) => (
    <Fact key={name} name={name}>
      {value}
    </Fact>
  ))
}

/** Ceremonies that are shown. */
const CEREMONIES = 6

function Ceremonies({ ceremonies }: Pick<OperatorSummary, 'ceremonies'>) {
  if (ceremonies.length === 0) return null
  return (
    <section class="card">
      <h2>Keys in the making</h2>
      <dl class="facts inside">
        {ceremonies
          .slice(-CEREMONIES)
          .reverse()
          .map((ceremony) => (
            <Fact key={`${ceremony.poolId}/${ceremony.round}/${ceremony.attempt}`} name={ceremonyName(ceremony)}>
              {ceremonyState(ceremony)}
            </Fact>
          ))}
      </dl>
    </section>
  )
}

/** Shows what the operator does that serves this page. Asks it only while the screen is open. */
export function OperatorScreen() {
  const [status, failure] = [useSignal<OperatorSummary | undefined>(undefined), useSignal('')]
  useEffect(() => {
    const read = async () => {
      if (document.hidden) return
      try {
        status.value = (await (await fetch('./status')).json()) as OperatorSummary
        failure.value = ''
      } catch {
        failure.value = 'This operator does not answer. It may have been stopped.'
      }
    }
    void read()
    const timer = setInterval(() => void read(), REFRESH_MS)
    return () => clearInterval(timer)
  }, [])
  const seen = status.value
  const shown = seen && operatorFacts(seen)
  return (
    <>
      <section class="hero">
        <h1>{shown?.title ?? 'This operator'}</h1>
        {shown !== undefined && <p>{shown.lead}</p>}
      </section>
      <p class="refusal" role="status">
        {failure.value}
      </p>
      {seen !== undefined && (
        <>
          {seen.notReady.length > 0 && (
            <ul class="card refusal">
              {seen.notReady.map(({ code, reason }) => (
                <li key={code} class="why">
                  {reason}
                </li>
              ))}
            </ul>
          )}
          <section class="card">
            <table>
              <caption>Duties since it started</caption>
              <thead>
                <tr>
                  <th scope="col">Duty</th>
                  <th scope="col">Done</th>
                  <th scope="col">Missed</th>
                  <th scope="col">On chain</th>
                </tr>
              </thead>
              <tbody>
                {DUTIES.map(([name, shown]) => {
                  const { done, missed, included } = seen.duties[name]
                  return (
                    <tr key={name}>
                      <td>{shown}</td>
                      <td>{done}</td>
                      <td>{missed}</td>
                      <td>{name === 'randaoReveals' ? '–' : included}</td>
                    </tr>
                  )
                })}
              </tbody>
            </table>
            <Missed duties={seen.duties} />
          </section>
          {seen.producers.map((producer) => (
            <section key={producer.producerId} class="card">
              <h2>Producer {producer.producerId}</h2>
              <dl class="facts inside">
                <Named facts={producerFacts(producer, seen.pools, Date.now())} />
              </dl>
            </section>
          ))}
          <Ceremonies ceremonies={seen.ceremonies} />
          <dl class="facts">
            <Named facts={shown?.facts ?? {}} />
          </dl>
        </>
      )}
    </>
  )
}
