// Implements eth_getLogs and filters. The client compares only the first topic, and has no filters.
import { randomBytes } from 'node:crypto'
import { findBlock, getBlock, hex, invalidParams, parseHex, quantity, RpcError } from './client.mjs'
import { getTxResults } from './receipts.mjs'

/** A filter that is not polled for this long is removed, as in geth. */
const FILTER_TIMEOUT_MS = 5 * 60_000

/** Returns a predicate for the logs that match a query. Undefined, null and [] are wildcards. */
function createLogMatcher({ address, topics }) {
  const createMatcher = (wanted, length) => {
    const values = [wanted]
      .flat()
      .map((value) => (value === null || value === undefined ? undefined : parseHex(value, length)))
    return (value) => values.length === 0 || values.includes(undefined) || values.includes(value)
  }

  if (topics?.length > 4) throw new RpcError('exceed max topics')

  const isAddress = createMatcher(address, 20)
  const areTopics = (topics ?? []).map((topic) => createMatcher(topic, 32))
  return (log) =>
    isAddress(log.address) &&
    log.topics.length >= areTopics.length &&
    areTopics.every((matches, index) => matches(log.topics[index]))
}

export function createLogMethods(service) {
  /** The parent and the logs of each block that was read, by its hash. */
  const blockCache = new Map()
  const filters = new Map()

  /** Returns the hashes and logs of the blocks from a number up to a block, the oldest first. */
  async function listBlocksUpTo(last, from) {
    const found = []

    for (let [hash, number] = [hex(last.hash()), last.header.number]; number >= from; number--) {
      if (!blockCache.has(hash)) {
        const block = await getBlock(service, hash)
        blockCache.set(hash, {
          hash,
          parent: hex(block.header.parentHash),
          logs: (await getTxResults(service, block)).flatMap(({ logs }) => logs),
        })
      }

      found.push(blockCache.get(hash))
      hash = blockCache.get(hash).parent
    }

    return found.reverse()
  }

  async function getLogs(query) {
    const { blockHash, fromBlock, toBlock } = query
    const isWanted = createLogMatcher(query)
    if (blockHash && (fromBlock || toBlock))
      throw invalidParams(
        'invalid argument 0: cannot specify both BlockHash and FromBlock/ToBlock, choose one or the other',
      )
    if (fromBlock === 'pending' || toBlock === 'pending') throw new RpcError('pending logs are not supported')

    const first = await findBlock(service, blockHash ?? fromBlock)
    const last = await findBlock(service, blockHash ?? toBlock)
    if (blockHash && !last) throw new RpcError('unknown block')
    if (!last) throw invalidParams('block range extends beyond current head block')
    if (!first || first.header.number > last.header.number) throw invalidParams('invalid block range params')
    return (await listBlocksUpTo(last, first.header.number)).flatMap(({ logs }) => logs.filter(isWanted))
  }

  /** Installs a filter. At each poll, `changes` is called with the blocks since the previous one. */
  async function install(changes, query) {
    const id = quantity(BigInt(hex(randomBytes(16))))
    const next = (await getBlock(service)).header.number + 1n
    filters.set(id, { changes, query, next, timer: setTimeout(() => filters.delete(id), FILTER_TIMEOUT_MS) })
    return id
  }

  function getFilter(id) {
    const filter = filters.get(id)
    if (filter === undefined) throw new RpcError('filter not found')
    filter.timer.refresh()
    return filter
  }

  return {
    eth_getLogs: ([query]) => getLogs(query),
    eth_newBlockFilter: () => install((blocks) => blocks.map(({ hash }) => hash)),
    eth_uninstallFilter: ([id]) => filters.delete(id),

    eth_newFilter([query]) {
      const isWanted = createLogMatcher(query)
      // A tag sets no bound: a comparison with NaN is false.
      const isOutside = ({ blockNumber }) =>
        Number(blockNumber) < Number(query.fromBlock) || Number(blockNumber) > Number(query.toBlock ?? 'latest')
      return install(
        (blocks) => blocks.flatMap(({ logs }) => logs.filter((log) => isWanted(log) && !isOutside(log))),
        query,
      )
    },

    eth_newPendingTransactionFilter() {
      const listAccepted = () =>
        [...service.txPool.handled].flatMap(([hash, { error }]) => (error === undefined ? [`0x${hash}`] : []))
      let reported = new Set(listAccepted())
      return install(() => {
        const before = reported
        reported = new Set(listAccepted())
        return [...reported.difference(before)]
      })
    },

    eth_getFilterLogs([id]) {
      const { query } = getFilter(id)
      if (query === undefined) throw new RpcError('filter not found')
      return getLogs(query)
    },

    async eth_getFilterChanges([id]) {
      const filter = getFilter(id)
      const head = await getBlock(service)
      const from = filter.next
      filter.next = head.header.number + 1n
      return filter.changes(await listBlocksUpTo(head, from))
    },
  }
}
