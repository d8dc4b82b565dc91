import { useSignal } from '@preact/signals'
import { getProducerHistory } from '#client/ledger/producer.ts'
import type { ProducerRow } from '#client/ledger/rows.ts'
import type { BondedProducer } from '#client/reads/pool-lifecycle.ts'
import type { Pay } from '#client/reads/producers.ts'
import { useChainRead } from '../chain-read.ts'
import { formatAmount, formatMegabytes } from '../format.ts'
import { READ_INTERVAL } from '../producer-history.ts'
import { useStatement } from '../statement.ts'
import { PeriodChoice, ScanProgress, StatementTable, type TableLine } from './statement.tsx'

/** The size of a `BondAdded` log in JSON-RPC. A statement needs those of all producers. */
const BYTES_PER_PRODUCER = 700
/** In a larger network, the page reads a statement only when the user asks. */
const MAX_AUTOMATIC_PRODUCERS = 500
/** The smallest change of a bond that a screen shows, in wei. */
const BOND_STEP = 10n ** 14n

function toTableLine(row: ProducerRow): TableLine {
  const { time, type } = row
  if (row.type === 'reward') return { time, type, gain: row.bondChange, balance: row.bond }
  if (row.type === 'pay') return { time, type, amount: row.pay, note: `and ${formatAmount(row.cdt, 2)} CDT` }
  return 'bond' in row ? { time, type, balance: row.bond } : { time, type, amount: row.bondChange }
}

type Props = { readonly producer: BondedProducer; readonly pay: Pay }

function LoadedStatement({ producer, pay }: Props) {
  const { result, progress, period } = useStatement(
    (network, view, options) => getProducerHistory(network, view, producer.id, options),
    // The price moves the amounts in every block, so this names only what an event changes.
    {
      subject: `producer ${producer.id}`,
      interval: READ_INTERVAL,
      input: [producer.bond / BOND_STEP, producer.penalties, pay.ether === 0n].join(),
    },
  )
  return (
    <>
      {result === undefined ? <p class="note">Reading the logs …</p> : <PeriodChoice period={period} />}
      <ScanProgress progress={progress} />
      {result !== undefined && 'problem' in result && <p class="note">{result.problem}</p>}
      {result !== undefined && 'history' in result && (
        <StatementTable
          caption="Bond and pay, in ETH"
          {...result}
          isOutdated={period.isLoading}
          lines={result.history.rows.map(toTableLine)}
        >
          Pay is listed when it is claimed. It is in its owner’s file too, so do not add the two.
        </StatementTable>
      )}
    </>
  )
}

/** Shows a producer's history. `isAlone` is false if the screen has several producers, which then load on demand. */
export function ProducerStatement({ isAlone, ...props }: Props & { readonly isAlone: boolean }) {
  const isWanted = useSignal(false)
  const count = useChainRead(async (_, view) => Number(await view.read('producers', 'lastProducerId')), READ_INTERVAL)
  if (count === undefined) return null

  return (
    <section class="card">
      <h2>{isAlone ? 'Statement' : `Statement of producer ${props.producer.id}`}</h2>
      {isWanted.value || (isAlone && count <= MAX_AUTOMATIC_PRODUCERS) ? (
        <LoadedStatement {...props} />
      ) : (
        <button
          type="button"
          class="quiet"
          onClick={() => {
            isWanted.value = true
          }}
        >
          Load the statement ({formatMegabytes(count * BYTES_PER_PRODUCER)})
        </button>
      )}
    </section>
  )
}
