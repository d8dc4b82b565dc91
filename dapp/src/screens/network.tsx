import { useSignal } from '@preact/signals'
import { life, type Pool, type PoolStage, type Producer, STAGES } from '../../../client/pool-lifecycle.ts'
import { eth, ethColumn, moment } from '../format.ts'
import { Fact } from '../parts/fact.tsx'
import { VerifyDeployment } from '../parts/verify-deployment.tsx'
import { history, now, useReading } from '../state.ts'

const ABOUT: Readonly<Record<PoolStage, readonly [name: string, note: string]>> = {
  draw: ['Waiting for a draw', 'Chance chooses the producers that will hold its key.'],
  key: ['Making its key', 'They make it together, so that nobody ever has it whole.'],
  spare: ['Spare', 'It has its key, and waits for ETH.'],
  filled: ['Filled', 'Its ETH is on the way to the validator.'],
  active: ['Active', 'It earns rewards.'],
  ending: ['Ending', 'Its ETH is coming back.'],
  closed: ['Closed', 'Nothing is left in it.'],
}

/** Pools of one stage that are shown before the person asks for more. */
const SHOWN = 60
const COUNTS = 5

function About({ pool }: { readonly pool: Pool }) {
  return (
    <dl class="facts inside about" aria-live="polite">
      <Fact name={`Pool ${pool.id}`}>{pool.sent > 0n ? `got ${eth(pool.sent)} ETH` : 'got no ETH yet'}</Fact>
      {pool.validator !== undefined && <Fact name="Validator">{pool.validator}</Fact>}
      {pool.members.length > 0 && <Fact name="Producers with its key">{pool.members.join(', ')}</Fact>}
      {pool.next.length > 0 && <Fact name="Producers that get it next">{pool.next.join(', ')}</Fact>}
      {pool.isSlashed && <Fact name="Slashed">yes</Fact>}
    </dl>
  )
}

function PoolMap({ pools }: { readonly pools: readonly Pool[] }) {
  const [chosen, all] = [useSignal<number | undefined>(undefined), useSignal(false)]
  return (
    <ol class="map">
      {STAGES.map((stage) => {
        const here = pools.filter((pool) => pool.stage === stage)
        const about = here.find(({ id }) => id === chosen.value)
        const [name, note] = ABOUT[stage]
        return (
          <li key={stage} class={here.length > 0 ? 'some' : ''}>
            <p>
              {name}
              <small>{note}</small>
            </p>
            <div class="pools">
              {(all.value ? here : here.slice(0, SHOWN)).map(({ id }) => (
                <button
                  key={id}
                  type="button"
                  aria-label={`Pool ${id}`}
                  aria-pressed={id === chosen.value}
                  onClick={() => {
                    chosen.value = id === chosen.value ? undefined : id
                  }}
                >
                  {id}
                </button>
              ))}
              {!all.value && here.length > SHOWN && (
                <button
                  type="button"
                  onClick={() => {
                    all.value = true
                  }}
                >
                  and {here.length - SHOWN} more
                </button>
              )}
            </div>
            {about !== undefined && <About pool={about} />}
          </li>
        )
      })}
    </ol>
  )
}

function Producers({ producers }: { readonly producers: readonly Producer[] }) {
  const present = producers.filter(({ standing }) => standing !== 'gone')
  return (
    <details class="card">
      <summary>{present.length} block producers</summary>
      <table>
        <thead>
          <tr>
            <th scope="col">Producer</th>
            <th scope="col">Seats</th>
            <th scope="col">Bond, ETH</th>
          </tr>
        </thead>
        <tbody>
          {present.map(({ id, seats, bond, standing }) => (
            <tr key={id}>
              <td>
                {id} {standing === 'leaving' && <span class="note">leaving</span>}
              </td>
              <td>{seats}</td>
              <td>{ethColumn(bond, 4)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  )
}

/** Shows the state of the whole network, which everybody can check. */
export function NetworkScreen() {
  const found = useReading((_, at, seen) => life(at, seen))
  const seen = now.value
  if (found === undefined || seen === undefined) {
    return (
      <section class="hero">
        <h1>The network</h1>
        <p>Reading the chain …</p>
      </section>
    )
  }
  const free = seen.freeEther > 0n ? seen.freeEther : 0n
  return (
    <>
      <section class="hero">
        <h1>All stakes together</h1>
        <p class="growing">
          {eth(seen.pooled, 2)} <span class="unit">ETH</span>
        </p>
      </section>
      <section class="card">
        <h2>The life of pools</h2>
        <p class="note">A pool is one validator. Several producers hold its key, each a part.</p>
        <PoolMap pools={found.pools} />
      </section>
      <dl class="facts">
        <Fact name="ETH that waits for a pool">{eth(free)} ETH</Fact>
        {seen.freeEther < 0n && <Fact name="ETH that pools have to give back">{eth(-seen.freeEther)} ETH</Fact>}
        {!seen.isEnded && <Fact name="Room for deposits now">{eth(seen.room, 2)} ETH</Fact>}
      </dl>
      <Producers producers={found.producers} />
      <section class="card">
        <table>
          <caption>Last counts of all balances</caption>
          <thead>
            <tr>
              <th scope="col">When</th>
              <th scope="col">All stakes, ETH</th>
              <th scope="col">1 wbETH, ETH</th>
            </tr>
          </thead>
          <tbody>
            {history.value
              .slice(-COUNTS)
              .reverse()
              .map(({ time, pooled, shares }) => (
                <tr key={time}>
                  <td>
                    <time dateTime={new Date(time * 1_000).toISOString()}>{moment(time)}</time>
                  </td>
                  <td>{ethColumn(pooled, 4)}</td>
                  <td>{ethColumn((pooled * 10n ** 18n) / shares)}</td>
                </tr>
              ))}
          </tbody>
        </table>
        {history.value.length === 0 && <p class="note">None yet. Operators make one every day or two.</p>}
      </section>
      <VerifyDeployment />
    </>
  )
}
