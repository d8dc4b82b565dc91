// This thread keeps the connection to the signer process. So the main thread can wait for answers.

import { connect } from 'node:tls'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { reasonOf } from '../../../client/errors.ts'
import { ENCRYPTION, onLines } from './channel.ts'

/** What the main thread gives to this thread. */
export type Start = {
  readonly host: string
  readonly port: number
  readonly accessKey: Uint8Array
  /** Carries the calls whose answers the main thread waits for. */
  readonly urgent: MessagePort
  /** Counts the answers on `urgent`, and wakes the main thread. */
  readonly answered: Int32Array
}
/** A call as it is sent. Its text has no end of line. */
export type Sent = { readonly id: number; readonly text: string }
/** An answer as it came. Without a text, the connection is lost. */
export type Received = { readonly id: number; readonly text?: string; readonly lost?: string }
/** What the main thread hears once at the start, and once at the end. */
export type News = { readonly news: 'connected' } | { readonly news: 'lost'; readonly reason: string }

/** Milliseconds after which an idle connection is tested. */
const PROBE_MS = 5_000
/** Milliseconds without an answer after which the signer process counts as gone. */
const SILENCE_MS = 10_000

if (parentPort === null) throw new Error('this module runs as a worker thread only')
const main = parentPort
const { host, port, accessKey, urgent, answered } = workerData as Start
/** Where the answer of each call goes. */
const waiting = new Map<number, MessagePort>()
let lost: string | undefined
/** When the last answer came, or the first call after it was sent. */
let heardAt = performance.now()

const deliver = (to: MessagePort, received: Received): void => {
  to.postMessage(received)
  if (to !== urgent) return
  Atomics.add(answered, 0, 1)
  Atomics.notify(answered, 0)
}

const socket = connect({
  ...ENCRYPTION,
  ...{ host, port, checkServerIdentity: () => undefined },
  pskCallback: () => ({ psk: accessKey, identity: 'work' }),
})
socket.setNoDelay(true)
socket.setKeepAlive(true, PROBE_MS)
socket.once('secureConnect', () => main.postMessage({ news: 'connected' } satisfies News))
socket.on('error', (error) => {
  lost ??= reasonOf(error)
})
socket.once('close', () => {
  lost ??= 'the signer process has closed the connection: it has ended, or another process has taken over'
  for (const [id, to] of waiting) deliver(to, { id, lost })
  waiting.clear()
  main.postMessage({ news: 'lost', reason: lost } satisfies News)
})
onLines(socket, (text) => {
  heardAt = performance.now()
  const id = Number(/^\{"id":(\d+)/.exec(text)?.[1])
  const to = waiting.get(id)
  waiting.delete(id)
  if (to !== undefined) deliver(to, { id, text } satisfies Received)
})

for (const from of [main, urgent]) {
  from.on('message', ({ id, text }: Sent) => {
    if (lost !== undefined) return deliver(from, { id, lost })
    if (waiting.size === 0) heardAt = performance.now()
    waiting.set(id, from)
    socket.write(`${text}\n`)
  })
}

// The system would wait for minutes if the other machine has lost its power.
setInterval(() => {
  const isSilent = waiting.size > 0 && performance.now() - heardAt > SILENCE_MS
  if (isSilent) socket.destroy(new Error(`the signer process has not answered for ${SILENCE_MS / 1_000} s`))
}, PROBE_MS)
