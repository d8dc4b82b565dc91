import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads'
import type { ProducerKeys } from '../../core/ports/keys.ts'
import type { PoolShareInfo } from '../../core/ports/signer.ts'
import type { FolderOwner } from '../chain/network-store.ts'
import { type Answer, type Backups, CALLS, type Call, type Greeting, RemoteSignerError } from './calls.ts'
import { fromText, toText } from './codec.ts'
import type { Child, Elsewhere, News, Received, Sent, Start } from './connect-thread.ts'

/** Seconds after which a call has failed. A duty would be late by then. */
const PATIENCE_SECONDS = 5

export type RemoteSigner = Pick<Greeting, 'seed' | 'lost'> & {
  /** The keys of each producer, with the number of its folder. */
  readonly producers: readonly (ProducerKeys & { readonly number: number })[]
  /**
   * Takes over from the process with an older lease. Only then anything can be signed. Throws
   * `RemoteSignerError` FENCED if another process has a newer lease, or OTHER_CHAIN if the keys
   * belong to another network.
   */
  claim(fence: number, network: FolderOwner): void
  /** Throws `RemoteSignerError`. */
  backups(): Backups
  /** Resolves when the connection is closed. A child has ended by then. */
  close(): Promise<void>
}

type Listeners = {
  /** Is called once, if the connection ends without `close`. */
  readonly onLost: (reason: string) => void
  /** Hears each line of a child's log. */
  readonly onLogged?: (line: string) => void
}

/**
 * Connects to a signer process, or starts one. Throws `RemoteSignerError` UNREACHABLE or
 * WRONG_ACCESS_KEY, or with the code of what keeps a child from opening the keys.
 */
export async function connectSigner(signer: Elsewhere | Child, listeners: Listeners): Promise<RemoteSigner> {
  const link = openLink(signer, listeners)
  try {
    const { seed, lost, producers } = greetingOf(await link.first, signer)
    return {
      ...{ seed, lost, close: link.close },
      producers: producers.map((about) => ({ ...keysOf(link, about), number: about.number })),
      claim: (fence, network) => void link.now({ call: 'claim' }, fence, network),
      backups: () => link.now({ call: 'backups' }) as Backups,
    }
  } catch (error) {
    await link.close()
    throw error
  }
}

function greetingOf(received: Received, signer: Elsewhere | Child): Greeting {
  const { lost } = received
  if (lost === undefined || !('host' in signer)) return resultOf(received) as Greeting
  const place = `the signer process at ${signer.host}:${signer.port}`
  // Only a wrong key makes the other end send an alert.
  if (lost.includes('alert')) throw new RemoteSignerError('WRONG_ACCESS_KEY', `${place} refuses the access key: copy it again`)
  throw new RemoteSignerError('UNREACHABLE', `${place} does not answer: ${lost}`)
}

type Callee = { readonly producer?: number; readonly call: string }
type Link = {
  /** What the signer says first. */
  readonly first: Promise<Received>
  /** Blocks this thread until the answer is there. */
  now(callee: Callee, ...args: readonly unknown[]): unknown
  later(callee: Callee, ...args: readonly unknown[]): Promise<unknown>
  close(): Promise<void>
}

function openLink(signer: Elsewhere | Child, { onLost, onLogged }: Listeners): Link {
  const { port1: urgent, port2 } = new MessageChannel()
  const answered = new Int32Array(new SharedArrayBuffer(4))
  const copied = 'host' in signer ? { host: signer.host, port: signer.port, accessKey: signer.accessKey } : signer
  const workerData: Start = { signer: copied, urgent: port2, answered }
  const thread = new Worker(new URL('./connect-thread.ts', import.meta.url), { workerData, transferList: [port2] })
  const waiting = new Map<number, (received: Received) => void>()
  const answerTo = (id: number) => new Promise<Received>((resolve) => waiting.set(id, resolve))
  const ended = Promise.withResolvers<void>()
  let isOpen = false
  let lost: string | undefined
  const lose = (reason: string): void => {
    lost = reason
    for (const [id, take] of waiting) take({ id, lost })
    waiting.clear()
    if (isOpen) onLost(reason)
    isOpen = false
    ended.resolve()
  }
  thread.on('error', (error) => lose(String(error)))
  thread.on('message', (message: News | Received) => {
    if ('news' in message) return message.news === 'lost' ? lose(message.reason) : onLogged?.(message.line)
    if (message.id === 0) isOpen = message.text?.startsWith('{"id":0,"result"') === true
    waiting.get(message.id)?.(message)
    waiting.delete(message.id)
  })
  let lastId = 0
  const write = ({ producer, call }: Callee, args: readonly unknown[]): Sent => {
    const id = ++lastId
    return { id, text: toText({ id, ...(producer === undefined ? {} : { producer }), call, args }) }
  }
  return {
    first: answerTo(0),
    now(callee, ...args) {
      const sent = write(callee, args)
      if (lost !== undefined) return resultOf({ id: sent.id, lost })
      urgent.postMessage(sent)
      // Counts waits, not time. So a pause of this process does not fail the call.
      for (let waits = 0; waits < PATIENCE_SECONDS; ) {
        const count = Atomics.load(answered, 0)
        const received = receiveMessageOnPort(urgent)?.message as Received | undefined
        if (received?.id === sent.id) return resultOf(received)
        // Answers of earlier calls came too late.
        if (received === undefined && Atomics.wait(answered, 0, count, 1_000) === 'timed-out') waits++
      }
      throw new RemoteSignerError('UNREACHABLE', `the signer process has not answered ${callee.call} within ${PATIENCE_SECONDS} s`)
    },
    async later(callee, ...args) {
      const sent = write(callee, args)
      if (lost !== undefined) return resultOf({ id: sent.id, lost })
      thread.postMessage(sent)
      return resultOf(await answerTo(sent.id))
    },
    async close() {
      isOpen = false
      thread.postMessage('close')
      await ended.promise
      await thread.terminate()
    },
  }
}

function resultOf({ text, lost }: Received): unknown {
  if (text === undefined) throw new RemoteSignerError('UNREACHABLE', `the connection to the signer process is lost: ${lost}`)
  const { result, failure } = readAnswer(text)
  if (failure !== undefined) throw new RemoteSignerError(failure.code as RemoteSignerError['code'], failure.message)
  return result
}

function readAnswer(text: string): Answer {
  try {
    const answer = fromText(text) as Answer
    const { failure } = answer
    if (failure === undefined || (typeof failure.code === 'string' && typeof failure.message === 'string')) return answer
  } catch {
    // The reason is left out, because it quotes the text. An answer can hold a secret.
  }
  throw new RemoteSignerError('BAD_ANSWER', 'expected a result or a failure from the signer process: run one release everywhere')
}

/** Returns a producer's keys, whose functions ask the signer process. */
function keysOf(link: Link, { number: producer, operator, signingKey, restoredIn }: Greeting['producers'][number]): ProducerKeys {
  type Parts = ProducerKeys & { readonly records: Pick<ProducerKeys, keyof typeof CALLS.records> }
  const partOf = <Part extends keyof typeof CALLS>(part: Part): Parts[Part] => {
    const calls = Object.entries<Call>(CALLS[part]).map(([name, { isAwaited }]) => {
      const callee = { producer, call: `${part}.${name}` }
      return [name, (...args: readonly unknown[]) => (isAwaited ? link.now(callee, ...args) : link.later(callee, ...args))]
    })
    return Object.fromEntries(calls) as Parts[Part]
  }
  const [shares, ceremony, rotation] = [partOf('shares'), partOf('ceremony'), partOf('rotation')]
  // Every message asks for the shares. While this process works, it asks the signer to look at
  // the chain whenever they may change.
  let held: readonly PoolShareInfo[] | undefined
  let isWorking = false
  const changing = <Args extends readonly unknown[], Result>(call: (...args: Args) => Result) => {
    return (...args: Args): Result => {
      isWorking = true
      held = undefined
      const result = call(...args)
      if (result instanceof Promise) result.finally(() => (held = undefined)).catch(() => undefined)
      return result
    }
  }
  const pools = (): readonly PoolShareInfo[] => {
    if (!isWorking) return shares.pools()
    held ??= shares.pools()
    return held
  }
  return {
    operatorKey: {
      ...partOf('operatorKey'),
      address: operator,
      // The signer records each message before it answers.
      together: (work) => work(),
    },
    transactionSigner: { ...partOf('transactionSigner'), address: operator },
    signingKey: { publicKey: signingKey },
    shares: { ...shares, look: changing(shares.look), pools },
    ceremony: { ...ceremony, commit: changing(ceremony.commit) },
    rotation: { ...rotation, commit: changing(rotation.commit) },
    restoredIn,
    ...partOf('records'),
  }
}
