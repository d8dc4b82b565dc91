import type { PartialSignature, ProducerId } from '#common/ids.ts'
import type { Network } from '#operator/core/ports/network.ts'
import { MAX_VALUE_BYTES } from '#operator/duties/consensus.ts'
import type { DutyServicePorts } from '#operator/duties/service.ts'
import { DUTY_CODES } from '#operator/duties/types.ts'
import {
  type DutyAddress,
  decodeDutyFrame,
  decodePartialBody,
  decodeQbftBody,
  encodePartialFrame,
  encodeQbftFrame,
} from '#operator/protocol/messages/duty.ts'
import { createLeaderSchedule } from '#operator/protocol/qbft/identity.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import {
  type QbftMessage,
  type SignedStatement,
  type Statement,
  type StatementMessage,
  ZERO_ROOT,
} from '#operator/protocol/qbft/types.ts'

const SIZE = 4
const FLOOD = { frames: 1_500, everyMs: 50 }
/** What a leader lies about, and what any member does. Each agreement gets the next of them. */
const OF_LEADERS = ['a wrong value', 'two proposals'] as const
const OF_MEMBERS = ['two prepares', 'two commits', 'stale rounds', 'wrong duties'] as const
type Lie = (typeof OF_LEADERS)[number] | (typeof OF_MEMBERS)[number]

const OTHER = computeValueRoot(Buffer.from('another value'))

/** Wraps a network so that each duty message of this member is replaced by an invalid or conflicting one. */
export function byzantineNetwork(ports: Pick<DutyServicePorts, 'network' | 'operatorKey' | 'settings'>): Network {
  const { network } = ports
  const byzantine = new ByzantineMember(ports)
  const corrupt = async (bytes: Uint8Array): Promise<readonly Uint8Array[]> => {
    const { kind, instance, body } = decodeDutyFrame(bytes)
    if (kind === 'qbft')
      return byzantine.aboutValue(
        instance,
        decodeQbftBody(body, { size: SIZE, maxValueBytes: MAX_VALUE_BYTES.aggregate }),
      )
    return kind === 'partial' ? byzantine.aboutSignature(instance, bytes) : [bytes]
  }
  return {
    self: network.self,
    onMessage: (channel, handler) => network.onMessage(channel, handler),
    send(to, channel, bytes) {
      if (channel !== 'duty') return network.send(to, channel, bytes)
      void corrupt(bytes).then((lies) => {
        for (const lie of lies) network.send(to, channel, lie)
      })
    },
  }
}

/** Sends garbage to all others, faster than the network allows. Returns a function that ends it. */
export function floodOthers(network: Network, others: readonly ProducerId[]): () => void {
  const flood = (): void => {
    for (const to of others)
      for (let sent = 0; sent < FLOOD.frames; sent++) network.send(to, 'duty', Buffer.from('garbage'))
  }
  const timer = setInterval(flood, FLOOD.everyMs)
  return () => clearInterval(timer)
}

/** Turns what an honest member would say into lies. All are signed with the producer's own key. */
class ByzantineMember {
  readonly #ports: Pick<DutyServicePorts, 'operatorKey' | 'settings'>
  readonly #lies = new Map<string, Lie>()
  #signature: PartialSignature | undefined

  constructor(ports: Pick<DutyServicePorts, 'operatorKey' | 'settings'>) {
    this.#ports = ports
  }

  async aboutValue(place: DutyAddress, message: QbftMessage): Promise<readonly Uint8Array[]> {
    const honest = encodeQbftFrame(place, message)
    if (message.kind !== 'statement' || message.signed.type !== 'prepare' || message.signed.round !== 1) return [honest]
    const { signed, value } = message
    const say = (change: Partial<Statement>) => this.#sign(place, { ...signed, ...change })
    const bare = async (change: Partial<Statement>): Promise<Uint8Array> =>
      encodeQbftFrame(place, {
        kind: 'statement',
        signed: await say(change),
        roundChanges: [],
        prepares: [],
        value: undefined,
      })
    const change = (round: number) => bare({ type: 'round-change', round, value: ZERO_ROOT })
    switch (this.#lieAbout(place, signed)) {
      case 'a wrong value':
        return value === undefined ? [honest] : [await this.#propose(place, message, spoiled(value))]
      case 'two proposals':
        return value === undefined ? [honest] : [honest, await this.#propose(place, message, spoiled(value))]
      case 'two prepares':
        return [await bare({ value: OTHER }), honest]
      case 'two commits':
        return [await bare({ type: 'commit' }), await bare({ type: 'commit', value: OTHER })]
      case 'stale rounds':
        return [await change(4), await change(3), honest]
      case 'wrong duties':
        return [...strayPlaces(place).map((stray) => encodeQbftFrame(stray, message)), honest]
    }
  }

  /** Passes off an earlier signature as that of this duty. */
  aboutSignature(place: DutyAddress, frame: Uint8Array): readonly Uint8Array[] {
    const message = decodePartialBody(decodeDutyFrame(frame).body)
    const earlier = this.#signature
    this.#signature ??= message.signature
    return [earlier === undefined ? frame : encodePartialFrame(place, { ...message, signature: earlier })]
  }

  /** Returns the lie of an agreement: the one that was told least so far. */
  #lieAbout(place: DutyAddress, { sender }: SignedStatement): Lie {
    const id = `${place.poolId}/${place.height}/${place.duty}`
    const told = (lie: Lie): number => [...this.#lies.values()].filter((earlierLie) => earlierLie === lie).length
    const lies = createLeaderSchedule(place, SIZE)(1) === sender ? OF_LEADERS : OF_MEMBERS
    const lie = this.#lies.get(id) ?? [...lies].sort((a, b) => told(a) - told(b))[0] ?? 'two prepares'
    this.#lies.set(id, lie)
    return lie
  }

  async #propose(place: DutyAddress, message: StatementMessage, value: Uint8Array): Promise<Uint8Array> {
    const signed = await this.#sign(place, { ...message.signed, value: computeValueRoot(value) })
    return encodeQbftFrame(place, { ...message, signed, value })
  }

  /** Signs with the real key. It must have no gate. */
  async #sign(place: DutyAddress, statement: SignedStatement): Promise<SignedStatement> {
    const { operatorKey, settings } = this.#ports
    return {
      ...statement,
      signature: await operatorKey.sign({
        kind: 'qbft',
        domainSeparator: settings.domainSeparator,
        instance: place,
        statement,
      }),
    }
  }
}

/** Returns places of duties that this pool does not have, mostly, and as many of a pool that does not exist. */
function strayPlaces(place: DutyAddress): readonly DutyAddress[] {
  const slots = [-1, 0, 1].map((distance) => place.height + distance)
  const duties = [DUTY_CODES['payload-attestation'], DUTY_CODES.aggregate, DUTY_CODES['sync-contribution']]
  const strays = slots.flatMap((height) => duties.map((duty) => ({ ...place, height, duty })))
  return [...strays, ...strays.map((stray) => ({ ...stray, poolId: place.poolId + 99 }))]
}

function spoiled(value: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(value)
  copy.set([(copy.at(-1) ?? 0) ^ 0xff], copy.length - 1)
  return copy
}
