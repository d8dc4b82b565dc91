import { type BondedProducer, getProducers } from '#client/reads/pool-lifecycle.ts'
import { type DrawObstacle, findDrawObstacle, findProducersOf } from '#client/reads/producers.ts'
import { formatRoughDuration } from '#common/text.ts'
import { useChainRead } from '../chain-read.ts'
import { formatFixed } from '../format.ts'
import { orExplanation } from '../old-logs.ts'
import { parseSearchedNumber } from '../search.ts'
import { store } from '../state.ts'
import { ProducerLink } from './links.tsx'
import { createTableState, PagedTable } from './paged-table.tsx'

const OBSTACLES: Readonly<Record<DrawObstacle, string>> = {
  left: 'Has left',
  penalties: 'Bond too low',
  noCheckIn: 'Not checked in',
  young: 'Too new for draws',
}

/** Outside of the component, so that the user finds the same rows after a look at a producer. */
const state = createTableState()

function describeProducer(producer: BondedProducer | undefined) {
  const network = store.network.value
  const time = store.overview.value?.time
  if (producer === undefined || network === undefined || time === undefined) return { status: '…' }

  // A check-in after a gap counts for draws from the next second on.
  const obstacle = findDrawObstacle(network, producer, time + 1)
  const status = obstacle === undefined ? 'Can be drawn' : OBSTACLES[obstacle]
  return {
    status: store.overview.value?.isWoundDown === true && obstacle !== 'left' ? 'Has not left' : status,
    checkIn: producer.checkedIn === undefined ? 'never' : `${formatRoughDuration(time - producer.checkedIn)} ago`,
    bond: formatFixed(producer.bond, 4),
  }
}

function ProducerRows({ ids }: { readonly ids: readonly number[] }) {
  const producers = useChainRead((_, view, overview) => getProducers(view, overview, ids))
  return ids.map((id, index) => {
    const { status, checkIn, bond } = describeProducer(producers?.[index])
    return (
      <tr key={id}>
        <td>
          <ProducerLink id={id} /> <small>{status}</small>
        </td>
        <td>{checkIn}</td>
        <td>{bond}</td>
      </tr>
    )
  })
}

/** Returns the searched address in lower case, so that its checksum does not matter. Undefined for any other text. */
const getSearchedAddress = (): string | undefined => /^0x[\da-f]{40}$/.exec(state.query.value.trim().toLowerCase())?.[0]

/** Returns the ids that match the search, or a message for the user. */
function useSearch(allIds: readonly number[]): readonly number[] | string {
  // `useChainRead` runs again when the query changes, because this reads its signal before the first `await`.
  const found = useChainRead(async (network, view, overview) => {
    const address = getSearchedAddress()
    if (address === undefined) return undefined

    const producers = await orExplanation(findProducersOf(network, view, overview, address))
    return { address, ids: typeof producers === 'string' ? producers : producers.map(({ id }) => id) }
  })
  const address = getSearchedAddress()
  if (address !== undefined) return found && found.address === address ? found.ids : 'Reading the logs …'
  if (state.query.value.trim() === '') return allIds

  const number = parseSearchedNumber(state.query.value)
  if (number === undefined) return 'Enter a producer’s number, or the full address of its owner or operator.'
  return allIds.filter((id) => id === number)
}

/** Lists the producers with these ids. It reads only those that it shows. */
export function ProducersTable({ ids }: { readonly ids: readonly number[] }) {
  return (
    <PagedTable
      title="Producers"
      summary={`${ids.length.toLocaleString('en')} registered`}
      searchHint="Number or address"
      state={state}
      columns={['Producer', 'Last check-in', 'Bond, ETH']}
      wideOnly={[]}
      ids={useSearch(ids)}
      renderRows={(shown) => <ProducerRows ids={shown} />}
    >
      <p class="note">
        A producer helps to run validators. Open one to see the pools that it serves, its participation and its pay.
      </p>
    </PagedTable>
  )
}
