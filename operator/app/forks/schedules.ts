import { loadSchedule, type Schedule } from '#ethereum/beacon/api/spec.ts'
import { BeaconError, type ChainSpec } from '#ethereum/ports/beacon.ts'
import { listForks, type NodeForks } from '#ethereum/spec/forks.ts'
import { redactUrl } from '#rpc/url.ts'

const TIMEOUT_MS = 10_000

/** A beacon node's forks, with its URL without secrets. */
export type NamedSchedule = NodeForks & { readonly name: string }

type NodeSchedule = NamedSchedule & Schedule

/**
 * The last schedule of each beacon node. It is kept while the node is down, so that an outage neither hides a fork nor
 * changes which slot durations most nodes agree on.
 */
export class NodeSchedules {
  readonly #urls: readonly string[]
  readonly #spec: ChainSpec
  readonly #latest: (NodeSchedule | undefined)[]

  constructor(urls: readonly string[], spec: ChainSpec) {
    this.#urls = urls
    this.#spec = spec
    this.#latest = urls.map(() => undefined)
  }

  /**
   * Asks all nodes, and waits until each has answered or failed.
   * @throws BeaconError of the first node if all have failed.
   */
  async read(): Promise<void> {
    const requests = this.#urls.map(async (url, index) => {
      const name = redactUrl(url)
      const schedule = await loadSchedule({ url, timeoutMs: TIMEOUT_MS })
      // A node that is starting up may serve an empty spec, which must not erase a fork that it has named before.
      if (listForks(schedule.forks).length === 0)
        throw new BeaconError('MALFORMED', `the spec of the beacon node ${name} names no fork`)
      this.#latest[index] = { ...schedule, name }
    })

    const results = await Promise.allSettled(requests)
    if (results.every(({ status }) => status === 'rejected')) await requests[0]
  }

  /** Returns an entry for each node, in the configured order. It is undefined until the node has answered. */
  getOfAnyChain(): readonly (NodeSchedule | undefined)[] {
    return this.#latest
  }

  /** Like `getOfAnyChain`, but also undefined for a node on another chain. The node's health reports that. */
  getOfOwnChain(): readonly (NodeSchedule | undefined)[] {
    const ownVersion = (this.#spec.values.GENESIS_FORK_VERSION ?? this.#spec.genesisForkVersion).toLowerCase()

    return this.#latest.map((schedule) => {
      const version = schedule?.forks.GENESIS_FORK_VERSION?.toLowerCase() ?? ownVersion
      return version === ownVersion ? schedule : undefined
    })
  }
}
