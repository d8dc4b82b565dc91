import { useSignal } from '@preact/signals'
import { addBond, claimPay, leaveNetwork, takeBond } from '../../../client/actions.ts'
import { life, type Producer } from '../../../client/pool-lifecycle.ts'
import {
  type Charge,
  charges,
  type Pay,
  type PaySheet,
  type PrintedCall,
  payOf,
  paySheets,
  placeIn,
  readPrinted,
} from '../../../client/producers.ts'
import { day, eth, ethColumn, moment, NO_PAST, percent } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { ConnectFirst } from '../parts/connect-first.tsx'
import { Fact } from '../parts/fact.tsx'
import { chainTime, network, now, useReading } from '../state.ts'
import { connection } from '../wallet.ts'

type Mine = {
  readonly producer: Producer
  /** Pools of which it is a member, or will be. */
  readonly pools: readonly number[]
  readonly pay: Pay
  /** Undefined if the node tells no events of the past. */
  readonly charged: readonly Charge[] | undefined
  readonly sheets: readonly PaySheet[] | undefined
}

const GWEI = 10n ** 9n
/** Below this attendance twice in a row, a member loses its seat. */
const HALF = 0.5

/** Shows where a producer sits, and what the last pay sheet of each pool says of it. */
function Seats({ pools, sheets }: Pick<Mine, 'pools' | 'sheets'>) {
  if (pools.length === 0) {
    return <p class="note">It has no seat yet. Chance gives it one when a new pool is made. Keep its operator running.</p>
  }
  const rows = pools.map((pool) => ({ pool, sheet: sheets?.findLast(({ poolId }) => poolId === pool) }))
  return (
    <>
      <table>
        <caption>Its seats</caption>
        <thead>
          <tr>
            <th scope="col">Where</th>
            <th scope="col">Attendance</th>
            <th scope="col">Pay, ETH</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(({ pool, sheet }) => (
            <tr key={pool}>
              <td>
                Pool {pool}
                <br />
                <span class="note">{sheet === undefined ? 'not paid yet' : `paid until ${day(sheet.until)}`}</span>
              </td>
              <td class={sheet !== undefined && sheet.attendance < HALF ? 'refusal' : ''}>
                {sheet === undefined ? '–' : percent(sheet.attendance)}
              </td>
              <td>{sheet === undefined ? '–' : ethColumn(sheet.ether)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {rows.some(({ sheet }) => sheet !== undefined && sheet.attendance < HALF) && (
        <p class="refusal">Below 50 % twice in a row, the seat goes to another producer. See in “This operator” why duties were missed.</p>
      )}
      {sheets === undefined && <p class="note">{NO_PAST}</p>}
    </>
  )
}

function Charges({ charged }: Pick<Mine, 'charged'>) {
  if (charged === undefined || charged.length === 0) return null
  return (
    <table>
      <caption>Charged to the bond</caption>
      <thead>
        <tr>
          <th scope="col">Why</th>
          <th scope="col">ETH</th>
        </tr>
      </thead>
      <tbody>
        {charged.map(({ time, reason, amount }) => (
          <tr key={`${time}${reason}`}>
            <td class="why">
              {reason}
              <br />
              <span class="note">{moment(time)}</span>
            </td>
            <td>{ethColumn(amount, 4)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

/** Shows how to leave, and how to get the bond back. */
function Leaving({ producer }: { readonly producer: Producer }) {
  const [known, isSure] = [network.value, useSignal(false)]
  if (known === undefined) return null
  const { id, standing, seats, answersUntil } = producer
  if (standing === 'active' && now.value?.isEnded !== true) {
    return (
      <details>
        <summary>Leave the network</summary>
        <p class="note">
          This is final. Other producers take over your seats, so keep the operator running until it has none. Then your bond is yours
          again.
        </p>
        <label class="sure">
          <input
            type="checkbox"
            checked={isSure.value}
            onChange={({ currentTarget }) => {
              isSure.value = currentTarget.checked
            }}
          />
          I want producer {id} to leave for ever
        </label>
        <Action
          isSecond={true}
          isWaiting={!isSure.value}
          calls={() => [leaveNetwork(known, id)]}
          onDone={() => `Done. Producer ${id} has left.`}
        >
          Leave
        </Action>
      </details>
    )
  }
  const waits =
    now.value?.isEnded === true
      ? undefined
      : seats > 0
        ? `It still has ${seats} ${seats === 1 ? 'seat' : 'seats'}. Keep its operator running until others have taken over.`
        : answersUntil > chainTime()
          ? `Its bond answers for former seats until ${moment(answersUntil)}.`
          : undefined
  return (
    <>
      {waits !== undefined && <p class="note">{waits}</p>}
      <Action isWaiting={waits !== undefined} calls={() => [takeBond(known, id)]} onDone={() => 'Done. The bond is in your stake.'}>
        Take the bond
      </Action>
    </>
  )
}

function MyProducer({ producer, pools, pay, charged, sheets }: Mine) {
  const known = network.value
  if (known === undefined) return null
  const { id, bond, standing, operator, peerAddress } = producer
  const missing = known.bond - bond
  const hasPay = pay.ether > 0n || pay.cdt > 0n
  return (
    <>
      <section class="card">
        <h2 class="row">
          Producer {id} <span class="note">{standing}</span>
        </h2>
        <dl class="facts inside">
          <Fact name="Pay in ETH">{eth(pay.ether, 6)}</Fact>
          <Fact name="Pay in CDT">{eth(pay.cdt, 2)}</Fact>
        </dl>
        <Action
          isWaiting={!hasPay}
          calls={() => [claimPay(known, id)]}
          onDone={() => 'Done. The ETH is in your stake, the CDT in your wallet.'}
        >
          {hasPay ? 'Claim the pay' : 'No pay to claim yet'}
        </Action>
        <Seats pools={pools} sheets={sheets} />
      </section>
      <section class="card">
        <h2 class="row">
          Its bond <span class="number">{eth(bond)} ETH</span>
        </h2>
        <Charges charged={charged} />
        <Action
          isSecond={true}
          isHidden={standing !== 'active' || missing <= GWEI || now.value?.isEnded === true}
          calls={() => [addBond(known, id, missing)]}
          onDone={() => 'Done. The bond is whole again.'}
        >
          Top up with {eth(missing)} ETH
        </Action>
        <Leaving producer={producer} />
      </section>
      <section>
        <dl class="facts">
          <Fact name="Operator">
            <code title={operator}>{`${operator.slice(0, 8)}…${operator.slice(-4)}`}</code>
          </Fact>
          <Fact name="Reached at">{placeIn(peerAddress)}</Fact>
        </dl>
      </section>
    </>
  )
}

const titleOf = ([first, ...more]: readonly PrintedCall[]): string =>
  more.length === 0 ? (first?.title ?? '') : `Send all ${more.length + 1} transactions`

/** Sends what the command line has printed, so that the owner's key can stay in its wallet. */
function Printed({ isFirst }: { readonly isFirst: boolean }) {
  const text = useSignal('')
  const known = network.value
  const account = connection.value?.account
  if (known === undefined) return null
  const printed = text.value.trim() === '' ? undefined : readPrinted(known, text.value)
  const refusal = () => {
    if (text.value.trim() === '') return undefined
    if (printed === undefined) return 'Paste all that the command has printed, for this network.'
    const other = printed.find(({ owner = account }) => owner?.toLowerCase() !== account?.toLowerCase())
    return other && `This names another owner: ${other.owner}. Its account would get the bond back.`
  }
  return (
    <>
      <p>
        On the machine of your operator, run this with the address at which others reach it. It prints a transaction for your wallet to
        send.
      </p>
      <pre>
        <code>
          {`openpools register --print …
  --owner ${account ?? '0x…'}
  --directory ${known.addresses.directory}
  --address /ip4/…/tcp/8640`}
        </code>
      </pre>
      <div class="amount">
        <label for="printed">What it has printed</label>
        <textarea
          id="printed"
          rows={4}
          spellcheck={false}
          placeholder='{"chainId": "…", "to": "0x…", "data": "0x…", "value": "…"}'
          value={text}
          onInput={({ currentTarget }) => {
            text.value = currentTarget.value
          }}
        />
      </div>
      {printed?.map(
        ({ move }) => move && <p key={move.producerId}>{`Others will reach producer ${move.producerId} at ${move.address}`}</p>,
      )}
      <Action
        refusal={refusal()}
        isWaiting={printed === undefined}
        calls={() => printed?.map(({ call }) => call) ?? []}
        onDone={() => {
          text.value = ''
          if (printed?.some(({ owner }) => owner !== undefined)) return 'Done. Now start the operator: openpools run'
          return printed?.some(({ move }) => move !== undefined)
            ? 'Done. If you start the operator with --address, give it the new one from now on.'
            : 'Done.'
        }}
      >
        {printed === undefined ? (isFirst ? `Bond ${eth(known.bond)} ETH and register` : 'Send it') : titleOf(printed)}
      </Action>
    </>
  )
}

/** Shows a producer to its owner, whose key is in a wallet. */
export function ProducerScreen() {
  const mine = useReading(async (known, at, seen): Promise<readonly Mine[] | undefined> => {
    const owner = connection.value?.account
    if (owner === undefined) return undefined
    const { pools, producers } = await life(at, seen)
    const own = producers.filter((producer) => producer.owner === owner && producer.standing !== 'gone')
    return Promise.all(
      own.map(async (producer) => {
        const seats = pools.filter(({ members, stage }) => stage !== 'closed' && members.includes(producer.id)).map(({ id }) => id)
        const [pay, charged, sheets] = await Promise.all([
          payOf(at, seen, producer.id),
          // Many nodes that wallets use keep no old events.
          charges(known, at, seen, producer.id).catch(() => undefined),
          paySheets(known, at, seen, { producerId: producer.id, pools: seats }).catch(() => undefined),
        ])
        return { producer, pools: seats, pay, charged, sheets }
      }),
    )
  })
  const known = network.value
  const isNone = mine?.length === 0
  const isEnded = now.value?.isEnded === true
  return (
    <>
      <section class="hero">
        <h1>{isNone || mine === undefined ? 'Run validators' : mine.length === 1 ? 'Your producer' : 'Your producers'}</h1>
        {(isNone || mine === undefined) && known !== undefined && (
          <p>
            Bond {eth(known.bond)} ETH, keep a machine online, and earn a part of the rewards of every pool that you serve. No producer ever
            holds a whole key. Others can have your bond charged, and it can be held for years.
          </p>
        )}
      </section>
      {mine === undefined && <ConnectFirst>Connect the wallet that owns your producer, or will.</ConnectFirst>}
      {mine?.map((each) => (
        <MyProducer key={each.producer.id} {...each} />
      ))}
      {isNone && isEnded && <section class="card empty">This network has ended. It takes no producers any more.</section>}
      {isNone && !isEnded && (
        <section class="card">
          <Printed isFirst={true} />
        </section>
      )}
      {mine !== undefined && !isNone && !isEnded && (
        <details class="card">
          <summary>Change the address, or register another one</summary>
          <Printed isFirst={false} />
        </details>
      )}
    </>
  )
}
