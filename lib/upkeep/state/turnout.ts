import { MAX_IDS } from '#client/rules/network-state.ts'
import type { Contracts } from '#contracts/ports.ts'
import { ChainError } from '#rpc/errors.ts'

/** Producers per call. Each costs the execution client about 3,500 gas. */
export const TURNOUT_PAGE = 4_000

/**
 * How many block producers are available for a draw, the random selection of a cluster. `expected`
 * counts those that have been registered for long enough and have not left. `eligible` counts those of them that have
 * also checked in recently, to show that they are running. A large gap between the two suggests an outage.
 */
export type Turnout = { readonly expected: number; readonly eligible: number }

/**
 * Reads the turnout for a draw that is requested between `from` and `until` (Unix seconds), page by page from
 * `Producers.turnout`.
 * @throws ChainError
 */
export async function readTurnout({ read }: Pick<Contracts, 'read'>, from: number, until = from): Promise<Turnout> {
  let expected = 0
  let eligible = 0
  let last = 1

  for (let first = 1; first <= last; first += TURNOUT_PAGE) {
    const page = await read({
      contract: 'producers',
      method: 'turnout',
      args: [from, until, first, TURNOUT_PAGE],
    })
    expected += Number(page.expected)
    eligible += Number(page.present)
    last = Number(page.lastId)
    if (last > MAX_IDS)
      throw new ChainError('MALFORMED', `producers.turnout: expected at most ${MAX_IDS} producers, got ${last}`)
  }

  return { expected, eligible }
}
