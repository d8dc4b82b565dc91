import { useSignal } from '@preact/signals'
import { roomReason } from '../../../client/notices.ts'
import { life, type Pool, type Producer, sentTo } from '../../../client/pool-lifecycle.ts'
import { drawObstacle } from '../../../client/producers.ts'
import type { PoolStage } from '../../../client/stages.ts'
import { eth, ethColumn, moment, termText } from '../format.ts'
import { Fact } from '../parts/fact.tsx'
import { Cover } from '../parts/facts.tsx'
import { VerifyDeployment } from '../parts/verify-deployment.tsx'
import { history, network, now, useReading } from '../state.ts'

const STAGES: readonly (readonly [stage: PoolStage, name: string, note: string])[] = [
  ['requested', 'Making its key', 'Its ETH is set aside. Drawn producers make its key together, so that nobody has it whole.'],
  ['deposited', 'In the entry queue', 'Its ETH waits for Ethereum, and earns nothing.'],
  ['indexed', 'Validating', 'Its validator exists, and earns rewards once it is active.'],
  ['exiting', 'In the exit queue', 'It works until Ethereum lets it go.'],
  ['stopped', 'Stopped', 'It has exited, or is slashed. Its ETH is coming back.'],
  ['closed', 'Closed', 'Nothing is left in it.'],
  ['lapsed', 'Lapsed', 'It did not deposit in time. Its ETH is free again.'],
]

/** Pools of one stage that are shown before the person asks for more. */
const SHOWN = 60
const COUNTS = 5

function About({ pool }: { readonly pool: Pool }) {
  const isLive = pool.stage !== 'closed' && pool.stage !== 'lapsed'
  return (
    <dl class="facts inside about" aria-live="polite">
      <Fact name={`Pool ${pool.id}`}>
        {pool.stage === 'lapsed' ? 'got no ETH' : `${pool.stage === 'requested' ? 'gets' : 'got'} ${eth(pool.sent)} ETH`}
      </Fact>
      {pool.validator !== undefined && <Fact name="Validator">{pool.validator}</Fact>}
      {pool.members.length > 0 && <Fact name="Producers with its key">{pool.members.join(', ')}</Fact>}
      {pool.members.length > 0 && isLive && <Fact name="Their term">{termText(pool, now.value?.time ?? 0)}</Fact>}
      {pool.clusterStage === 'drawing' && <Fact name="Next cluster">is being drawn</Fact>}
      {pool.next.length > 0 && (
        <Fact name={pool.members.length > 0 ? 'Producers that get it next' : 'Producers that make its key'}>{pool.next.join(', ')}</Fact>
      )}
      {pool.isSlashed && <Fact name="Slashed">yes</Fact>}
    </dl>
  )
}

function PoolMap({ pools }: { readonly pools: readonly Pool[] }) {
  const [chosen, all] = [useSignal<number | undefined>(undefined), useSignal(false)]
  return (
    <ol class="map">
      {STAGES.map(([stage, name, note]) => {
        const here = pools.filter((pool) => pool.stage === stage)
        const about = here.find(({ id }) => id === chosen.value)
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
  const [known, seen] = [network.value, now.value]
  if (known === undefined || seen === undefined) return null
  const drawable = producers.filter((producer) => drawObstacle(known, producer, seen.time + 1) === undefined)
  const present = producers.filter(({ standing }) => standing !== 'gone')
  return (
    <details class="card">
      <summary>
        {present.length} block producers, {drawable.length} of them can be drawn
      </summary>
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
              <td>{seats.length}</td>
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
  const found = useReading(life)
  const [known, seen] = [network.value, now.value]
  if (found === undefined || known === undefined || seen === undefined) {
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
        <Fact name="Free ETH">{eth(free)} ETH</Fact>
        <Fact name="Set aside for new pools">{eth(seen.setAside)} ETH</Fact>
        <Fact name="In the entry queue, earning nothing">{eth(sentTo(found.pools, 'deposited'))} ETH</Fact>
        {seen.freeEther < 0n && <Fact name="ETH that pools have to give back">{eth(-seen.freeEther)} ETH</Fact>}
      </dl>
      {!seen.isEnded && (
        <section class="card">
          <h2>Who bears a loss</h2>
          <dl class="facts inside">
            <Fact name="First the reserve">{eth(seen.reserve)} ETH</Fact>
            <Fact name="Then all bonds">{eth(seen.bonds)} ETH</Fact>
            <Cover seen={seen} />
            <Fact name="Room for deposits now">{eth(seen.room, 2)} ETH</Fact>
          </dl>
          <p class="note">{roomReason(known)} The cover shrinks when producers take their bonds.</p>
        </section>
      )}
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
