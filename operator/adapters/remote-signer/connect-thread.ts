// This thread keeps the connection to the signer process. So the main thread can wait for answers.

import { spawn } from 'node:child_process'
import type { Duplex, Readable } from 'node:stream'
import { connect } from 'node:tls'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { reasonOf } from '../../../client/errors.ts'
import { ENCRYPTION, onLines, PARENT_CHANNEL } from './channel.ts'

/** A signer that runs already. */
export type Elsewhere = { readonly host: string; readonly port: number; readonly accessKey: Uint8Array }
/** A signer that this process starts: the arguments of Node, and further environment variables. */
export type Child = { readonly args: readonly string[]; readonly env: Readonly<Record<string, string>> }

/** What the main thread gives to this thread. */
export type Start = {
  readonly signer: Elsewhere | Child
  /** Carries the calls whose answers the main thread waits for. */
  readonly urgent: MessagePort
  /** Counts the answers on `urgent`, and wakes the main thread. */
  readonly answered: Int32Array
}
/** A call as it is sent. Its text has no end of line. */
export type Sent = { readonly id: number; readonly text: string }
/** An answer as it came. Without a text, the connection is lost. */
export type Received = { readonly id: number; readonly text?: string; readonly lost?: string }
/** A line of a child's log, or the end of the connection. A child has ended by then. */
export type News = { readonly news: 'logged'; readonly line: string } | { readonly news: 'lost'; readonly reason: string }

/** Milliseconds after which an idle connection is tested. */
const PROBE_MS = 5_000
/** Probes without an answer after which the signer process counts as gone. */
const SILENT_PROBES = { elsewhere: 2, child: 12 }

if (parentPort === null) throw new Error('this module runs as a worker thread only')
const main = parentPort
const { signer, urgent, answered } = workerData as Start
/** Where the answer of each call goes. The greeting has the id 0. */
const waiting = new Map<number, MessagePort>([[0, main]])
let reason: string | undefined
let lost: string | undefined
/** Counts probes, not time. So a pause of this process does not look like the signer's silence. */
let silentProbes = 0

const deliver = (to: MessagePort, received: Received): void => {
  to.postMessage(received)
  if (to !== urgent) return
  Atomics.add(answered, 0, 1)
  Atomics.notify(answered, 0)
}

function end(why: string): void {
  if (lost !== undefined) return
  lost = why
  for (const [id, to] of waiting) deliver(to, { id, lost })
  waiting.clear()
  main.postMessage({ news: 'lost', reason: lost } satisfies News)
}

type Line = { readonly socket: Duplex; giveUp(): void }

function dial({ host, port, accessKey }: Elsewhere): Line {
  const pskCallback = () => ({ psk: accessKey, identity: 'work' })
  const socket = connect({ ...ENCRYPTION, host, port, checkServerIdentity: () => undefined, pskCallback })
  socket.setNoDelay(true).setKeepAlive(true, PROBE_MS)
  socket.on('error', (error) => {
    reason ??= reasonOf(error)
  })
  socket.once('close', () => end(reason ?? 'the signer process has closed the connection: it has ended, or another process has taken over'))
  return { socket, giveUp: () => socket.destroy() }
}

/** The child listens nowhere. It ends when this socket closes, however this process ends. */
function start({ args, env }: Child): Line {
  // In a group of its own, the child does not get the terminal's Ctrl-C before this process.
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
    detached: true,
  })
  onLines(child.stdout as Readable, (line) => main.postMessage({ news: 'logged', line } satisfies News))
  child.on('error', (error) => end(`the signer process cannot be started: ${reasonOf(error)}`))
  child.once('close', (status, signal) => end(reason ?? `the signer process has ended with ${signal ?? `status ${status}`}`))
  // The child's end tells more than the socket's error.
  return { socket: (child.stdio[PARENT_CHANNEL] as Duplex).on('error', () => undefined), giveUp: () => child.kill('SIGKILL') }
}

const { socket, giveUp } = 'host' in signer ? dial(signer) : start(signer)
onLines(socket, (text) => {
  silentProbes = 0
  const id = Number(/^\{"id":(\d+)/.exec(text)?.[1])
  const to = waiting.get(id)
  waiting.delete(id)
  if (to !== undefined) deliver(to, { id, text } satisfies Received)
})

for (const from of [main, urgent]) {
  from.on('message', (message: Sent | 'close') => {
    if (message === 'close') return void socket.destroy()
    const { id, text } = message
    if (lost !== undefined) return deliver(from, { id, lost })
    waiting.set(id, from)
    socket.write(`${text}\n`)
  })
}

// The system would wait for minutes if the other machine has lost its power.
const patience = 'host' in signer ? SILENT_PROBES.elsewhere : SILENT_PROBES.child
setInterval(() => {
  // A child needs a second for the keys of each producer before it greets.
  const isOpening = waiting.has(0) && !('host' in signer)
  silentProbes = waiting.size === 0 || isOpening ? 0 : silentProbes + 1
  if (silentProbes <= patience) return
  reason ??= `the signer process has not answered for ${(patience * PROBE_MS) / 1_000} s`
  giveUp()
}, PROBE_MS)
