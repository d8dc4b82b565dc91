import type { PartialSignature, ProducerId } from '#common/ids.ts'
import { MAX_VALUE_BYTES } from '#operator/duties/consensus.ts'
import type { DutyServicePorts } from '#operator/duties/service.ts'
import { DUTY_CODES } from '#operator/duties/types.ts'
import type { Peers } from '#operator/ports/peers.ts'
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
/** The attacks of a leader, and those of any member. Each QBFT instance gets the next of them. */
const LEADER_ATTACKS = ['a wrong value', 'two proposals'] as const
const MEMBER_ATTACKS = ['two prepares', 'two commits', 'stale rounds', 'wrong duties'] as const
type Attack = (typeof LEADER_ATTACKS)[number] | (typeof MEMBER_ATTACKS)[number]

const OTHER = computeValueRoot(Buffer.from('another value'))

/** Wraps a network so that each duty message of this member is replaced by an invalid or conflicting one. */
export function byzantineNetwork(ports: Pick<DutyServicePorts, 'network' | 'operatorKey' | 'settings'>): Peers {
  const { network } = ports
  const byzantine = new ByzantineMember(ports)

  const corrupt = async (bytes: Uint8Array): Promise<readonly Uint8Array[]> => {
    const { kind, instance, body } = decodeDutyFrame(bytes)
    if (kind === 'qbft')
      return byzantine.corruptQbft(
        instance,
        decodeQbftBody(body, { size: SIZE, maxValueBytes: MAX_VALUE_BYTES.aggregate }),
      )
    return kind === 'partial' ? byzantine.corruptPartial(instance, bytes) : [bytes]
  }

  return {
    ...network,
    send(to, channel, bytes) {
      if (channel !== 'duty') return network.send(to, channel, bytes)
      void corrupt(bytes).then((frames) => {
        for (const frame of frames) network.send(to, channel, frame)
      })
    },
  }
}

/** Sends garbage to all others, faster than the network allows. Returns a function that ends it. */
export function floodOthers(network: Peers, others: readonly ProducerId[]): () => void {
  const flood = (): void => {
    for (const to of others)
      for (let sent = 0; sent < FLOOD.frames; sent++) network.send(to, 'duty', Buffer.from('garbage'))
  }

  const timer = setInterval(flood, FLOOD.everyMs)
  return () => clearInterval(timer)
}

/** Turns an honest member's messages into malicious ones. All are signed with the producer's own key. */
class ByzantineMember {
  readonly #ports: Pick<DutyServicePorts, 'operatorKey' | 'settings'>
  readonly #attacks = new Map<string, Attack>()
  #signature: PartialSignature | undefined

  constructor(ports: Pick<DutyServicePorts, 'operatorKey' | 'settings'>) {
    this.#ports = ports
  }

  async corruptQbft(instance: DutyAddress, message: QbftMessage): Promise<readonly Uint8Array[]> {
    const honest = encodeQbftFrame(instance, message)
    if (message.kind !== 'statement' || message.signed.type !== 'prepare' || message.signed.round !== 1) return [honest]

    const { signed, value } = message
    const signChanged = (change: Partial<Statement>) => this.#sign(instance, { ...signed, ...change })
    const forge = async (change: Partial<Statement>): Promise<Uint8Array> =>
      encodeQbftFrame(instance, {
        kind: 'statement',
        signed: await signChanged(change),
        roundChanges: [],
        prepares: [],
        value: undefined,
      })
    const change = (round: number) => forge({ type: 'round-change', round, value: ZERO_ROOT })

    switch (this.#pickAttack(instance, signed)) {
      case 'a wrong value':
        return value === undefined ? [honest] : [await this.#propose(instance, message, flipLastByte(value))]
      case 'two proposals':
        return value === undefined ? [honest] : [honest, await this.#propose(instance, message, flipLastByte(value))]
      case 'two prepares':
        return [await forge({ value: OTHER }), honest]
      case 'two commits':
        return [await forge({ type: 'commit' }), await forge({ type: 'commit', value: OTHER })]
      case 'stale rounds':
        return [await change(4), await change(3), honest]
      case 'wrong duties':
        return [...listStrayInstances(instance).map((stray) => encodeQbftFrame(stray, message)), honest]
    }
  }

  /** Passes off an earlier signature as that of this duty. */
  corruptPartial(instance: DutyAddress, frame: Uint8Array): readonly Uint8Array[] {
    const message = decodePartialBody(decodeDutyFrame(frame).body)
    const earlier = this.#signature
    this.#signature ??= message.signature
    return [earlier === undefined ? frame : encodePartialFrame(instance, { ...message, signature: earlier })]
  }

  /** Returns the attack for a QBFT instance: the one that was used least so far. */
  #pickAttack(instance: DutyAddress, { sender }: SignedStatement): Attack {
    const id = `${instance.poolId}/${instance.height}/${instance.duty}`
    const countUses = (attack: Attack): number => [...this.#attacks.values()].filter((used) => used === attack).length
    const attacks = createLeaderSchedule(instance, SIZE)(1) === sender ? LEADER_ATTACKS : MEMBER_ATTACKS
    const attack =
      this.#attacks.get(id) ?? [...attacks].sort((a, b) => countUses(a) - countUses(b))[0] ?? 'two prepares'
    this.#attacks.set(id, attack)
    return attack
  }

  async #propose(instance: DutyAddress, message: StatementMessage, value: Uint8Array): Promise<Uint8Array> {
    const signed = await this.#sign(instance, { ...message.signed, value: computeValueRoot(value) })
    return encodeQbftFrame(instance, { ...message, signed, value })
  }

  /** Signs with the real key. It must have no gate. */
  async #sign(instance: DutyAddress, statement: SignedStatement): Promise<SignedStatement> {
    const { operatorKey, settings } = this.#ports
    return {
      ...statement,
      signature: await operatorKey.sign({
        kind: 'qbft',
        domainSeparator: settings.domainSeparator,
        instance,
        statement,
      }),
    }
  }
}

/** Returns instances of duties that this pool does not have, mostly, and as many of a pool that does not exist. */
function listStrayInstances(instance: DutyAddress): readonly DutyAddress[] {
  const slots = [-1, 0, 1].map((distance) => instance.height + distance)
  const duties = [DUTY_CODES['payload-attestation'], DUTY_CODES.aggregate, DUTY_CODES['sync-contribution']]
  const strays = slots.flatMap((height) => duties.map((duty) => ({ ...instance, height, duty })))
  return [...strays, ...strays.map((stray) => ({ ...stray, poolId: instance.poolId + 99 }))]
}

function flipLastByte(value: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(value)
  copy.set([(copy.at(-1) ?? 0) ^ 0xff], copy.length - 1)
  return copy
}
