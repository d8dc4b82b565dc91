import { loadForks } from '../../../ethereum/beacon/api/spec.ts'
import { type UnknownFork, unknownFork } from '../../../ethereum/core/forks.ts'
import type { ChainSpec } from '../../../ethereum/core/ports/beacon.ts'
import type { Log } from '../../../ethereum/core/ports/log.ts'
import { pollEachMinute } from '../account/earnings.ts'

const TIMEOUT_MS = 10_000

type Source = { readonly urls: readonly string[]; readonly spec: ChainSpec; readonly log: Log }

/**
 * Follows the fork schedule of all nodes. Returns a function that gives the next fork that this
 * release does not know. Warns of each such fork once.
 */
export function watchForks({ urls, spec, log }: Source, signal: AbortSignal): () => UnknownFork | undefined {
  let told = ''
  const read = async (): Promise<UnknownFork | undefined> => {
    const asked = urls.map(async (url) => unknownFork({ ...spec, values: await loadForks({ url, timeoutMs: TIMEOUT_MS }) }))
    // A node that is down, or not updated, must not hide what another one knows.
    const answers = (await Promise.allSettled(asked)).filter((answer) => answer.status === 'fulfilled')
    const fork = answers.length === 0 ? await asked[0] : answers.find(({ value }) => value !== undefined)?.value
    if (fork !== undefined && fork.name !== told) {
      told = fork.name
      log.warn('install a newer release before this fork', { fork: fork.name, at: new Date(fork.at).toISOString() })
    }
    return fork
  }
  return pollEachMinute({ what: 'the fork schedule', read, log }, signal)
}
