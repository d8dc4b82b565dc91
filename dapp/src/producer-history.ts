import { useSignal } from '@preact/signals'
import { getPenalties, type Penalty } from '#client/ledger/penalties.ts'
import { getLookbackStart, getPaidTerms, MAX_TERMS, type PaidTerm } from '#client/reads/producers.ts'
import type { ProducerRecord } from '#client/rules/network-state.ts'
import { useChainRead } from './chain-read.ts'
import { getLogInterval, orWithoutLogs } from './old-logs.ts'
import { store } from './state.ts'

/** Seconds between two reads of a producer's logs, and of its seats, for which the node has to examine every pool. */
export const READ_INTERVAL = 300
/** The size of a `TermBegun` log with 16 members in JSON-RPC. Each pool emits one per term. */
const BYTES_PER_TERM = 1_800
/**
 * How much a screen downloads to search for a producer's terms without being asked. Their payments can take as much
 * again, and a first view must stay below 2 MB.
 */
const AUTOMATIC_BYTES = 900_000
/** A term is paid when it ends, so a search has to reach back further than one term to find any. */
const MIN_TERM_LENGTHS = 2

export type TermHistory = {
  /** The latest first. */
  readonly terms: readonly PaidTerm[]
  /** The next step of the search. Undefined if it has reached the deployment, or found as many terms as are shown. */
  readonly earlier:
    | {
        /** How far back the search has gone. 0 if it has not begun. */
        readonly searchedSeconds: number
        /** The estimated download. */
        readonly bytes: number
        readonly isLoading: boolean
        readonly load: () => void
      }
    | undefined
}

/**
 * Reads a producer's last paid terms. Finding them takes the logs of all pools, so in a large network the search goes
 * only as far back as the user asks.
 * @returns Undefined until the first read has ended, and null if the node has no old logs, like many wallets' nodes.
 */
export function useTermHistory(producerId: number): TermHistory | null | undefined {
  const requestedLengths = useSignal(0)
  const found = useChainRead(
    async (network, view) => {
      const prices = store.history.value
      const requested = requestedLengths.value
      const bytesPerLength = Math.max(1, Number(await view.read('pools', 'lastPoolId'))) * BYTES_PER_TERM
      const affordable = Math.floor(AUTOMATIC_BYTES / bytesPerLength)
      const lengths = Math.max(requested, affordable >= MIN_TERM_LENGTHS ? affordable : 0)
      const fromBlock = getLookbackStart(network, view, lengths)

      const terms =
        lengths === 0 ? [] : await orWithoutLogs(getPaidTerms(network, view, prices, producerId, fromBlock), null)
      const nextLengths = lengths + Math.max(MIN_TERM_LENGTHS - lengths, affordable, 1)
      return {
        terms,
        requested,
        nextLengths,
        isComplete: fromBlock === network.deploymentBlock || terms?.length === MAX_TERMS,
        searchedSeconds: lengths * network.term * network.secondsPerEpoch,
        bytes: (nextLengths - lengths) * bytesPerLength,
      }
    },
    getLogInterval(READ_INTERVAL),
    requestedLengths.value,
  )
  if (found === undefined) return undefined
  if (found.terms === null) return null

  const { terms, requested, nextLengths, isComplete, searchedSeconds, bytes } = found

  const load = () => {
    requestedLengths.value = nextLengths
  }

  const isLoading = requested !== requestedLengths.value
  return { terms, earlier: isComplete ? undefined : { searchedSeconds, bytes, isLoading, load } }
}

/**
 * Reads a producer's penalties, and again as soon as its record shows a new one. Undefined until they are read, and if
 * the node has no old logs.
 */
export const usePenalties = ({ id, penalties }: ProducerRecord): readonly Penalty[] | undefined =>
  useChainRead(
    (network, view) => orWithoutLogs(getPenalties(network, view, id), undefined),
    getLogInterval(READ_INTERVAL),
    penalties,
  )
