import { once } from 'node:events'
import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads'
import type { ProducerKeys } from '../../core/ports/keys.ts'
import type { PoolShareInfo } from '../../core/ports/signer.ts'
import type { FolderOwner } from '../chain/network-store.ts'
import { type Answer, CALLS, type Greeting, RemoteSignerError } from './calls.ts'
import { fromText, toText } from './codec.ts'
import type { News, Received, Sent, Start } from './connect-thread.ts'

/** Milliseconds after which a call has failed. A duty would be late by then. */
const PATIENCE_MS = 5_000
const CONNECT_MS = 10_000

type Place = { readonly host: string; readonly port: number; readonly accessKey: Uint8Array }
type Call = (...args: readonly unknown[]) => unknown

export type RemoteSigner = {
  /** The 32-byte seed of the peer id. */
  readonly seed: Uint8Array
  /** The keys of each producer. */
  readonly producers: readonly ProducerKeys[]
  /**
   * Takes over from the process with an older lease. Only then anything can be signed. Throws
   * `RemoteSignerError` FENCED if another process has a newer lease, or OTHER_CHAIN if the keys
   * belong to another network.
   */
  claim(fence: number, network: FolderOwner): void
  close(): Promise<void>
}

/**
 * Connects to a signer process. `onLost` is called once, when the connection ends. Throws
 * `RemoteSignerError` UNREACHABLE or WRONG_ACCESS_KEY.
 */
export async function connectSigner(place: Place, onLost: (reason: string) => void): Promise<RemoteSigner> {
  const link = await openLink(place, onLost)
  const { seed, producers } = link.now({ call: 'greet' }) as Greeting
  return {
    seed,
    producers: producers.map((about, producer) => keysOf(link, producer, about)),
    claim: (fence, network) => void link.now({ call: 'claim' }, fence, network),
    close: link.close,
  }
}

type Callee = { readonly producer?: number; readonly call: string }
type Link = {
  /** Waits for the answer, as the callers of a signer in this process do. */
  now(callee: Callee, ...args: readonly unknown[]): unknown
  later(callee: Callee, ...args: readonly unknown[]): Promise<unknown>
  close(): Promise<void>
}

async function openLink({ host, port, accessKey }: Place, onLost: (reason: string) => void): Promise<Link> {
  const { port1: urgent, port2 } = new MessageChannel()
  const answered = new Int32Array(new SharedArrayBuffer(4))
  const workerData: Start = { host, port, accessKey, urgent: port2, answered }
  const thread = new Worker(new URL('./connect-thread.ts', import.meta.url), { workerData, transferList: [port2] })
  const [first] = (await once(thread, 'message', { signal: AbortSignal.timeout(CONNECT_MS) }).catch((error: unknown) => [
    { news: 'lost', reason: String(error) },
  ])) as [News]
  if (first.news === 'lost') {
    await thread.terminate()
    const place = `the signer process at ${host}:${port}`
    // Only a wrong key makes the other end send an alert.
    if (first.reason.includes('alert')) throw new RemoteSignerError('WRONG_ACCESS_KEY', `${place} refuses the access key: copy it again`)
    throw new RemoteSignerError('UNREACHABLE', `${place} does not answer: ${first.reason}`)
  }

  const waiting = new Map<number, (received: Received) => void>()
  thread.on('message', (message: News | Received) => {
    if ('news' in message) {
      if (message.news === 'lost') onLost(message.reason)
      return
    }
    waiting.get(message.id)?.(message)
    waiting.delete(message.id)
  })
  let lastId = 0
  const write = ({ producer, call }: Callee, args: readonly unknown[]): Sent => {
    const id = ++lastId
    return { id, text: toText({ id, ...(producer === undefined ? {} : { producer }), call, args }) }
  }
  return {
    now(callee, ...args) {
      const sent = write(callee, args)
      const until = performance.now() + PATIENCE_MS
      urgent.postMessage(sent)
      for (;;) {
        const count = Atomics.load(answered, 0)
        const received = receiveMessageOnPort(urgent)?.message as Received | undefined
        if (received?.id === sent.id) return resultOf(received)
        // Answers of earlier calls came too late.
        if (received !== undefined) continue
        if (Atomics.wait(answered, 0, count, Math.max(0, until - performance.now())) === 'timed-out') {
          throw new RemoteSignerError('UNREACHABLE', `the signer process has not answered ${callee.call} within ${PATIENCE_MS} ms`)
        }
      }
    },
    later(callee, ...args) {
      const sent = write(callee, args)
      return new Promise((resolve, reject) => {
        waiting.set(sent.id, (received) => {
          try {
            resolve(resultOf(received))
          } catch (error) {
            reject(error)
          }
        })
        thread.postMessage(sent)
      })
    },
    async close() {
      await thread.terminate()
    },
  }
}

function resultOf({ text, lost }: Received): unknown {
  if (text === undefined) throw new RemoteSignerError('UNREACHABLE', `the connection to the signer process is lost: ${lost}`)
  const { result, failure } = readAnswer(text)
  if (failure !== undefined) throw new RemoteSignerError(failure.code, failure.message)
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
function keysOf(link: Link, producer: number, { operator, signingKey, restoredIn }: Greeting['producers'][number]): ProducerKeys {
  const partOf = <Name extends keyof typeof CALLS>(name: Name): ProducerKeys[Name] => {
    const { now, later } = CALLS[name]
    const calls = [
      ...now.map((call): [string, Call] => [call, (...args) => link.now({ producer, call: `${name}.${call}` }, ...args)]),
      ...later.map((call): [string, Call] => [call, (...args) => link.later({ producer, call: `${name}.${call}` }, ...args)]),
    ]
    return Object.fromEntries(calls) as unknown as ProducerKeys[Name]
  }
  const [shares, ceremony, rotation] = [partOf('shares'), partOf('ceremony'), partOf('rotation')]
  // Every message asks for the shares. While this process works, they change only by what it does.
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
    signingKey: { ...partOf('signingKey'), publicKey: signingKey },
    shares: { ...shares, learn: changing(shares.learn), pools },
    ceremony: { ...ceremony, commit: changing(ceremony.commit) },
    rotation: { ...rotation, commit: changing(rotation.commit) },
    restoredIn,
    isClockJumpSettled: () => link.now({ producer, call: 'isClockJumpSettled' }) as boolean,
    noteHeartbeat: (slot) => void link.now({ producer, call: 'noteHeartbeat' }, slot),
    resume: (present, expected) => link.now({ producer, call: 'resume' }, present, expected) as boolean,
  }
}
