import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Random } from '#test/support/simulation/random.ts'
import { getAttackerHost } from './links.ts'

/** Addresses from which strangers come: each has only a few connection slots. */
const SOURCES = 60
const PAUSE_MS = 10
const HOLD_MS = 5_000
const HELLO = '\x13/multistream/1.0.0\n\x07/noise\n'

/** Opens a hundred connections a second to a port, until the signal aborts. Some are silent, some send garbage. */
export async function flood(
  { host, port }: { readonly host: string; readonly port: number },
  random: Random,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const socket = connect({ host, port, localAddress: getAttackerHost(random.int(1, SOURCES)) })
    socket.on('error', () => socket.destroy())
    socket.setTimeout(HOLD_MS, () => socket.destroy())

    const words = random.pick(['', HELLO, `${HELLO}${'\0'.repeat(random.int(1, 5_000))}`, 'GET / HTTP/1.1\r\n\r\n'])
    if (words !== '') socket.write(words)
    await sleep(PAUSE_MS)
  }
}
