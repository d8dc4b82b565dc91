// The wire protocol for detecting doppelgangers: other processes that run with this node's keys
// (docs/decisions/0030-doppelgangers.md). A node regularly leaves a heartbeat with some peers, which is the current
// slot signed with its peer key. From their responses it learns two things:
// - The last slot in which its key was running. If its own records end earlier, they are an old copy.
// - Whether another process with its key is connected right now. That process signs a random challenge as proof.
// Peers only pass on what the node's own key has signed, so they can forge neither, and one honest peer is enough.
import { hash, randomBytes } from 'node:crypto'
import { once, setMaxListeners } from 'node:events'
import type { Slot } from '#common/ids.ts'
import { raceAbort } from '#common/time.ts'
import type { privateKeyFromSeed } from './identity.ts'
import type { PeerBudget } from './peer-budget.ts'
import { RecordReader } from './record-reader.ts'
import type { Connection, Stream } from './types.ts'

/**
 * The request is a random challenge and a heartbeat. The response is the latest heartbeat that the peer had stored, and
 * a doppelganger's proof for the challenge. The stream stays open for the next request, because opening one costs more
 * than the exchange itself.
 */
export const HEARTBEAT = '/open-pools/heartbeat/1'
/** A peer forwards the challenge to the other connections of the same peer id. A doppelganger responds with a proof. */
export const CHALLENGE = '/open-pools/challenge/1'
const CHALLENGE_BYTES = 32
/**
 * A heartbeat or a proof is a big-endian uint64 and its ed25519 signature. The number is the slot in a heartbeat, and
 * the node's start time in a proof.
 */
const SIGNED_BYTES = 72
const NUMBER_BYTES = 8
/** Encodes a missing heartbeat or proof. */
const NONE = Buffer.alloc(SIGNED_BYTES)
/** The timeout for each step of the exchange. */
const STEP_TIMEOUT_MS = 1_500

/** What the peers' responses prove. */
export type HeartbeatReport = {
  /** How many peers have responded. */
  readonly answers: number
  /** The latest slot in which a node with this key ran. −1 if no peer knows. */
  readonly slot: number
  /** The start time of another running node with this key, in Unix milliseconds. Undefined if there is none. */
  readonly doppelgangerSince: number | undefined
}

type Identity = {
  readonly key: Awaited<ReturnType<typeof privateKeyFromSeed>>
  /** Identifies the chain and the deployment in signatures, because the same key may run on another network. */
  readonly network: string
  /** This node's start time, in Unix milliseconds. */
  readonly since: number
  /**
   * @throws RemoteSignerError if a standby process has taken over this process's signer. The two then share the same
   *   slashing protection records, so they are no danger to each other. This process must no longer answer challenges,
   *   or its successor would take it for a doppelganger and exit.
   */
  readonly assertWorking?: () => Promise<unknown>
}

/** Signs the heartbeats and proofs of this node, and checks those that peers return. */
export class Heartbeats {
  readonly owner: Identity
  /** This node's own pending challenges. */
  readonly #pendingChallenges = new Set<Buffer>()
  /** The open stream of each connection, while no request uses it. */
  readonly #idleStreams = new WeakMap<Connection, RecordReader>()
  #workingCheck: Promise<unknown> | undefined
  /** The ranks of the last `choose`, by peer id. It runs every few seconds, with up to thousands of peers. */
  #ranks: ReadonlyMap<string, string> = new Map()

  constructor(owner: Identity) {
    this.owner = owner
  }

  /**
   * Chooses `count` peers in an order derived from the private key. So a doppelganger chooses the same peers, and no
   * peer can arrange to be chosen.
   */
  choose<T>(byPeerId: ReadonlyMap<string, T>, count: number): readonly T[] {
    const ranked = [...byPeerId].map(([id, peer]) => ({
      id,
      peer,
      rank: this.#ranks.get(id) ?? hash('sha256', Buffer.concat([this.owner.key.raw, Buffer.from(id)])),
    }))
    this.#ranks = new Map(ranked.map(({ id, rank }) => [id, rank]))

    const chosen = ranked.sort((a, b) => (a.rank < b.rank ? -1 : 1)).slice(0, count)
    return chosen.map(({ peer }) => peer)
  }

  /**
   * Queries peers, and leaves a heartbeat for `slot` with them if one is given. Never throws: when the signal aborts,
   * it reports the responses so far.
   */
  async query(
    peers: readonly (Connection | Promise<Connection>)[],
    signal: AbortSignal,
    slot?: Slot,
  ): Promise<HeartbeatReport> {
    setMaxListeners(0, signal)

    const challenge = randomBytes(CHALLENGE_BYTES)
    this.#pendingChallenges.add(challenge)

    const payload = Buffer.concat([challenge, slot === undefined ? NONE : await this.#sign(slot)])
    const responses = peers.map(async (peer) => {
      const answer = await this.#request(await peer, payload, signal)
      return {
        slot: await this.#verify(answer.subarray(0, SIGNED_BYTES)),
        since: await this.#verify(answer.subarray(SIGNED_BYTES), challenge),
      }
    })
    const answers = (await Promise.allSettled(responses)).flatMap((result) =>
      result.status === 'fulfilled' ? [result.value] : [],
    )
    this.#pendingChallenges.delete(challenge)

    const doppelgangers = answers.flatMap(({ since }) => since ?? [])
    const latest = Math.max(-1, ...answers.map((answer) => answer.slot ?? -1))
    return {
      answers: answers.length,
      slot: latest,
      doppelgangerSince: doppelgangers.length === 0 ? undefined : Math.min(...doppelgangers),
    }
  }

  /**
   * Responds to a doppelganger's challenge with a proof.
   * @throws Error for this node's own challenge, which a malicious peer could reflect to make the node look like its
   *   own doppelganger.
   */
  async prove(stream: Stream): Promise<void> {
    const challenge = await new RecordReader(stream, CHALLENGE_BYTES).read(AbortSignal.timeout(STEP_TIMEOUT_MS))
    if ([...this.#pendingChallenges].some((own) => own.equals(challenge)))
      throw new Error('the challenge is of this node')
    // Concurrent challenges share one call, so that no peer can fill the queue of a stalled signer.
    this.#workingCheck ??= this.owner.assertWorking?.().finally(() => {
      this.#workingCheck = undefined
    })
    await raceAbort(this.#workingCheck ?? Promise.resolve(), AbortSignal.timeout(STEP_TIMEOUT_MS))
    await reply(stream, await this.#sign(this.owner.since, challenge))
  }

  /**
   * Sends a request, and returns the response.
   * @throws Error if there is none. The stream is then aborted, so that a late response cannot pass for the next one.
   */
  async #request(connection: Connection, payload: Buffer, signal: AbortSignal): Promise<Buffer> {
    const idle = this.#idleStreams.get(connection)
    this.#idleStreams.delete(connection)

    const reader =
      idle?.stream.writeStatus === 'writable'
        ? idle
        : new RecordReader(await connection.newStream(HEARTBEAT, { signal }), 2 * SIGNED_BYTES)

    try {
      reader.stream.send(payload)

      const response = await reader.read(signal)
      this.#idleStreams.get(connection)?.stream.abort(new Error('there is another stream'))
      this.#idleStreams.set(connection, reader)
      return response
    } catch (error) {
      reader.stream.abort(new Error('no response'))
      throw error
    }
  }

  #encodeSignedText(number: Buffer, challenge: Buffer | undefined): Buffer {
    const kind = challenge === undefined ? 'heartbeat' : `proof for ${challenge.toString('hex')}`
    return Buffer.from(`Open Pools ${kind} on ${this.owner.network}: ${number.readBigUInt64BE()}`)
  }

  async #sign(value: number, challenge?: Buffer): Promise<Buffer> {
    const number = Buffer.alloc(NUMBER_BYTES)
    number.writeBigUInt64BE(BigInt(value))
    return Buffer.concat([number, await this.owner.key.sign(this.#encodeSignedText(number, challenge))])
  }

  /** Returns the signed number. Undefined unless this node's own key has signed it. */
  async #verify(signed: Buffer, challenge?: Buffer): Promise<number | undefined> {
    if (signed.equals(NONE)) return undefined

    const isOwn = await this.owner.key.publicKey.verify(
      this.#encodeSignedText(signed, challenge),
      signed.subarray(NUMBER_BYTES),
    )
    return isOwn ? Number(signed.readBigUInt64BE()) : undefined
  }
}

/** What this node stores about a peer. */
type RequestingPeer = {
  /** The peer's heartbeat with the highest slot. It is not verified: a false one can only harm the peer itself. */
  heartbeat: Buffer | undefined
  readonly connections: readonly Connection[]
  readonly budget: Pick<PeerBudget, 'guard' | 'spend'>
}

/**
 * Answers a peer's heartbeat requests, one at a time. Forwards each challenge to all other connections with the same
 * peer id. Never resolves.
 * @throws Error when the stream ends.
 */
export async function serveHeartbeats(stream: Stream, from: Connection, peer: RequestingPeer): Promise<never> {
  const requests = new RecordReader(stream, CHALLENGE_BYTES + SIGNED_BYTES)

  for (let body = await requests.read(AbortSignal.timeout(STEP_TIMEOUT_MS)); ; ) {
    const challenge = body.subarray(0, CHALLENGE_BYTES)
    const heartbeat = body.subarray(CHALLENGE_BYTES)
    const known = peer.heartbeat ?? NONE
    // A heartbeat starts with its slot in big-endian order, so comparing the bytes compares the slots.
    if (heartbeat.compare(known) > 0) peer.heartbeat = heartbeat

    const others = peer.connections.filter((connection) => connection !== from)
    const proofs = others.map((connection) => requestProof(connection, challenge))
    const proof = others.length === 0 ? NONE : await Promise.any(proofs).catch(() => NONE)
    if (!stream.send(Buffer.concat([known, proof]))) throw new Error('the peer does not read its responses')
    body = await requests.read()
    // The first request was charged as a new stream. Further ones can cause the same work.
    peer.budget.guard(from, () => peer.budget.spend('requests'))
  }
}

async function requestProof(connection: Connection, challenge: Buffer): Promise<Buffer> {
  const signal = AbortSignal.timeout(STEP_TIMEOUT_MS)
  const stream = await connection.newStream(CHALLENGE, { signal })

  try {
    stream.send(challenge)
    return await new RecordReader(stream, SIGNED_BYTES).read(signal)
  } finally {
    stream.abort(new Error('answered, or too late'))
  }
}

/** Sends a response, and waits until the other side has read it and closed the stream. */
async function reply(stream: Stream, answer: Buffer): Promise<void> {
  stream.send(answer)
  await once(stream, 'close', { signal: AbortSignal.timeout(STEP_TIMEOUT_MS) })
}
