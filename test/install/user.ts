// What a producer does that the guides describe in words.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { OperatorStatus } from '#operator/app/status.ts'
import { BACKUP_DIR, type Guest } from './guest.ts'
import type { Network } from './network.ts'
import type { Answer } from './terminal.ts'

export const STATUS_PORT = 8645

/**
 * Returns the answers of a producer without an open port. They include the recovery phrase, once `init` has shown it.
 * @param owner the path of the owner's key file in the guest, or the owner's address
 */
export function createAnswers(network: Network, owner: string): readonly Answer[] {
  let words: readonly string[] = []

  function writeDownPhrase(_: string, output: string): string {
    const shown = output.slice(output.lastIndexOf('Your recovery phrase'))
    words = [...shown.matchAll(/ \d+ ([a-z]+)/g)].map(([, word = '']) => word)
    return ''
  }

  return [
    [/^URL of your execution client/, network.executionUrl],
    [/^URL of your beacon node/, network.beaconUrl],
    [/registry contract/, network.registry],
    [/^If port \d+ is open/, ''],
    [/^Owner of the bond/, owner],
    [/^Password for /, readFileSync(network.owner.passwordFile, 'utf8')],
    [/^Backup directory/, BACKUP_DIR],
    [/^Press Enter when you have written it down/, writeDownPhrase],
    [/^Word \d+ of your phrase/, (prompt) => words[Number(/\d+/.exec(prompt)) - 1] ?? assert.fail(prompt)],
    [/^Recovery phrase/, () => words.join(' ')],
    [/^Continue\?/, 'y'],
  ]
}

/** Returns the status that the guest serves at a port, or undefined if nothing answers there. */
export async function fetchStatus(guest: Guest, port = STATUS_PORT): Promise<OperatorStatus | undefined> {
  const body = await guest.exec(`curl --silent --fail --max-time 30 http://127.0.0.1:${port}/status || true`)
  return body === '' ? undefined : (JSON.parse(body) as OperatorStatus)
}
