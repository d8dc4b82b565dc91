// The logs that a year leaves in a large network. Making them by transactions would take days.
import { toBeHex, toQuantity } from 'ethers'
import type { ContractName, EventName } from '#client/abi/typed-calls.ts'
import { getEventTopic } from '#client/logs/events.ts'
import type { Network } from '#client/network.ts'
import { listIds } from '#client/rules/network-state.ts'
import { LimitError } from '../chain/rpc-server.ts'

export type Size = { readonly pools: number; readonly producers: number }
export type RpcFilter = {
  readonly address?: string | readonly string[]
  readonly topics?: readonly (string | readonly string[] | null)[]
  readonly fromBlock: string
  readonly toBlock: string
}

export const BLOCKS_PER_YEAR = 365 * 7_200
const PARTICIPATION = 9_900
const CLUSTER_SIZE = 16
/** One producer in this many has changed its owner. */
const TRANSFER_INTERVAL = 10
/** Public nodes refuse a query with more results. */
const MAX_RESULTS = 10_000
const WORD_BYTES = 32
const HASH = toBeHex(5, 32)

/** Returns the members of the network's `number`th cluster, from 0. Clusters take the producers in turn. */
export const listMembers = ({ producers }: Size, number: number): readonly number[] =>
  listIds(CLUSTER_SIZE).map((position) => ((number * CLUSTER_SIZE + position - 1) % producers) + 1)

export const getOperator = (producerId: number): string => toBeHex(0xabcdef0000 + producerId, 20)

type Word = number | bigint | string
const encodeWord = (word: Word): string => BigInt(word).toString(16).padStart(64, '0')

/**
 * The logs of one event, spread evenly over the year. `values` are the words of a log's data, with the offsets and
 * lengths of its arrays: the coder of ethers would take longer for thousands of logs than a client waits.
 */
function createSeries<C extends ContractName>(
  contract: C,
  event: EventName<C>,
  count: number,
  describe: (number: number) => { readonly indexed: readonly Word[]; readonly values: () => readonly Word[] },
) {
  const topic = getEventTopic(contract, event)
  const logs = listIds(count - 1, 0).map((number) => {
    const { indexed, values } = describe(number)
    return {
      block: Math.floor((number * BLOCKS_PER_YEAR) / count),
      topics: [topic, ...indexed.map((word) => `0x${encodeWord(word)}`)],
      encode: () => `0x${values().map(encodeWord).join('')}`,
    }
  })
  return { contract, topic, logs }
}

const matches = (wanted: string | readonly string[] | null | undefined, value: string | undefined): boolean =>
  wanted === null ||
  wanted === undefined ||
  wanted.length === 0 ||
  [wanted].flat().some((option) => option.toLowerCase() === value?.toLowerCase())

/** Returns a function that answers `eth_getLogs` for the year that begins at `firstBlock`. */
export function createOldLogs(network: Network, size: Size, firstBlock: number) {
  const { pools, producers } = size
  const terms = Math.round((pools * BLOCKS_PER_YEAR) / (network.term * network.slotsPerEpoch))
  const getPoolId = (term: number) => (term % pools) + 1
  // Within a block, a pool's old term is paid before its new one begins.
  const allSeries = [
    createSeries('payroll', 'TermPaid', terms, (term) => ({
      indexed: [getPoolId(term)],
      values: () => [
        0,
        5 * WORD_BYTES,
        10n ** 17n,
        10n ** 20n,
        0,
        CLUSTER_SIZE,
        ...Array(CLUSTER_SIZE).fill(PARTICIPATION),
      ],
    })),
    createSeries('clusters', 'TermBegun', terms, (term) => ({
      indexed: [getPoolId(term), term + 1],
      values: () => [0, 2 * WORD_BYTES, CLUSTER_SIZE, ...listMembers(size, term)],
    })),
    createSeries('producers', 'ProducerRegistered', producers, (number) => ({
      indexed: [number + 1, getOperator(number + 1), getOperator(number + 1)],
      values: () => [HASH, HASH, HASH, HASH, 5 * WORD_BYTES, 0],
    })),
    createSeries('producers', 'OwnerChanged', producers / TRANSFER_INTERVAL, (number) => ({
      indexed: [(number + 1) * TRANSFER_INTERVAL, getOperator((number + 1) * TRANSFER_INTERVAL)],
      values: () => [],
    })),
  ]

  return ({ address, topics = [], fromBlock, toBlock }: RpcFilter) => {
    const from = Number(fromBlock) - firstBlock
    const to = toBlock === 'latest' ? BLOCKS_PER_YEAR : Number(toBlock) - firstBlock
    const found = allSeries.flatMap(({ contract, topic, logs }, logIndex) => {
      if (!matches(address, network.addresses[contract]) || !matches(topics[0], topic)) return []
      return logs
        .filter(({ block }) => block >= from && block <= to)
        .filter((log) => topics.every((wanted, position) => matches(wanted, log.topics[position])))
        .map((log) => ({ ...log, contract, logIndex }))
    })
    if (found.length > MAX_RESULTS) throw new LimitError(`query returned more than ${MAX_RESULTS} results`)

    return found.map((log) => ({
      address: network.addresses[log.contract],
      topics: log.topics,
      data: log.encode(),
      blockNumber: toQuantity(firstBlock + log.block),
      blockHash: HASH,
      transactionHash: HASH,
      transactionIndex: '0x0',
      logIndex: toQuantity(log.logIndex),
      removed: false,
    }))
  }
}
