import { decodeLog } from '#client/decode.ts'
import type { ContractName, Contracts, EventName, EventValues } from '#client/typed-calls.ts'
import { INTERFACES } from './interfaces.ts'

type Log = { readonly topics: readonly string[]; readonly data: string }

/** Returns the first topic of an event's logs: the hash of its signature. */
export function getEventTopic<C extends ContractName>(contract: C, event: EventName<C>): string {
  const fragment = INTERFACES[contract].getEvent(event)
  if (fragment === null) throw new Error(`${contract} has no event ${event}: run "npm run build"`)
  return fragment.topicHash
}

/** The type of an event's first parameter, as the bindings accept it in a filter. */
type FirstInput<C extends ContractName, E extends EventName<C>> = Contracts[C]['filters'][E] extends (
  first: infer Input,
  ...rest: never
) => unknown
  ? NonNullable<Input>
  : never

/** Returns the `topics` of `eth_getLogs` that match an event whose first, indexed parameter is any of `values`. */
export const encodeEventFilter = <C extends ContractName, E extends EventName<C>>(
  contract: C,
  event: E,
  values: readonly FirstInput<C, E>[],
) => INTERFACES[contract].encodeFilterTopics(event, [values])

/** Decodes a log of this event. Throws the error of ethers if the log is of another event, or is malformed. */
export const decodeEvent = <C extends ContractName, E extends EventName<C>>(contract: C, event: E, log: Log) =>
  decodeLog(INTERFACES[contract], event, log) as EventValues<C, E>
