import type { Hex, MemberIndex, ProducerId } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import type { AttemptId, Dealing, Dleq, OpenedDealing } from '#operator/ports/ceremony.ts'
import type { OperatorMessage } from '#operator/ports/operator-messages.ts'
import { proveDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { scalarFromBigInt, scalarFromBytes } from '#operator/protocol/bls/scalars.ts'
import { makeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { attemptIdToHex } from '#operator/protocol/dkg/context.ts'
import type { ClusterSizes } from '#operator/protocol/dkg/dealing.ts'
import { createPossessionStatement } from '#operator/protocol/dkg/join.ts'
import { computeCeremonyDigest } from '#operator/protocol/messages/ceremony.ts'
import {
  type DealingMessage,
  decodeCeremony,
  decodeCeremonyHeader,
  encodeCeremony,
  type JoinMessage,
} from '#operator/protocol/messages/ceremony-codec.ts'
import { privateKeyToAddress, signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { computeMessageDigest } from '#operator/protocol/messages/operator-messages.ts'
import { ADDRESSES, POOL } from '../keygen/chain.ts'
import { getKeys } from '../keys.ts'
import type { Tamper } from '../machine.ts'
import type { Disk } from './disk.ts'

export const FAULTS = [
  'bad-share',
  'huge-share',
  'wrong-constant',
  'wrong-degree',
  'no-dealing',
  'silent',
  'two-dealings',
  'false-complaint',
  'false-result',
  'omits-some',
  'three-joins',
  'copied-key',
  'two-forms',
  'shuts-out',
  'keeps-back',
] as const
export type Fault = (typeof FAULTS)[number]

const flip = (hex: Hex | null | undefined): Hex =>
  `0x${(hex ?? '0x00').slice(2).replace(/.$/, (digit) => (digit === '0' ? '1' : '0'))}`
const NO_SHARE: Hex = `0x${'00'.repeat(32)}`
const somePoint = g1ToEip2537(multiply(G, scalarFromBigInt(77n)))

/** How a faulty producer changes its own dealing. */
const DEALINGS: Partial<Record<Fault, (dealing: Dealing) => Partial<Dealing>>> = {
  'bad-share': ({ ciphertexts }) => ({
    ciphertexts: ciphertexts.with(0, ciphertexts[0] == null ? null : flip(ciphertexts[0])),
  }),
  'huge-share': ({ ciphertexts }) => ({
    ciphertexts: ciphertexts.map((text): Hex | null =>
      text === null ? null : `0x${(BigInt(text) ^ (1n << 255n)).toString(16).padStart(64, '0')}`,
    ),
  }),
  'wrong-constant': ({ commitments }) => ({ commitments: commitments.with(0, somePoint) }),
  'wrong-degree': ({ commitments }) => ({ commitments: commitments.with(-1, somePoint) }),
  'omits-some': ({ joinKeys, ciphertexts }) => ({
    joinKeys: joinKeys.with(1, null),
    ciphertexts: ciphertexts.with(1, null),
  }),
}

/** Returns the drawn member to which a Byzantine dealer gives no share, or a bad one. */
const getVictim = (receiver: number): number => (receiver === 2 ? 3 : 2)

/** Removes the victim's share from a dealing. */
function without(victim: number, { joinKeys, ciphertexts }: Dealing): Partial<Dealing> {
  return { joinKeys: joinKeys.with(victim - 1, null), ciphertexts: ciphertexts.with(victim - 1, null) }
}

function corruptShare(victim: number, { ciphertexts }: Dealing): Partial<Dealing> {
  const text = ciphertexts[victim - 1]
  return { ciphertexts: ciphertexts.with(victim - 1, text == null ? null : flip(text)) }
}

/** Another join of a member, with a proof that holds. */
function otherJoin(context: AttemptId, member: MemberIndex, secret: bigint) {
  const joinKey = g1ToEip2537(multiply(G, scalarFromBigInt(secret)))
  const proof = proveDleq(createPossessionStatement(context, member, joinKey), scalarFromBigInt(secret))
  return { kind: 'join', member, joinKey, proof } as const
}

/** Makes a producer Byzantine: it can sign anything with its operator key, and commits one kind of fault. */
export function createTamper(
  fault: Fault,
  { key, disk, sizes }: { readonly key: Uint8Array; readonly disk: Disk; readonly sizes: ClusterSizes },
): Tamper {
  const sign = (digest: Parameters<typeof signEcdsa>[0]) => signEcdsa(digest, key)
  const operatorKey = {
    address: privateKeyToAddress(key),
    sign: async (message: OperatorMessage) => sign(computeMessageDigest(message)),
    reserveSlots: async () => {},
    listSigned: async () => [],
  }

  return (ports) => {
    const { secrets, network, self } = ports
    const change = DEALINGS[fault]
    const pool = () => ports.chain.view().finalized.pools.get(POOL)
    const receiver = () => ((pool()?.ceremony?.members.indexOf(self) ?? -1) + 1) as MemberIndex
    /** The victim of each draw. */
    const victims = new Map<number, ProducerId | undefined>()

    const deal: typeof secrets.deal = async (context, joins) => {
      const honest = await secrets.deal(context, joins)
      const victim = getVictim(receiver())
      if (fault === 'shuts-out') return { ...honest, ...without(victim, honest) }
      victims.set(context.drawId, pool()?.ceremony?.members[victim - 1])
      if (fault === 'keeps-back') return { ...honest, ...corruptShare(victim, honest) }
      return change === undefined ? honest : { ...honest, ...change(honest) }
    }

    /**
     * The dealings that this member has opened. It opens only t, with its own, so its proposal has no share for its
     * victim.
     */
    const opened = new Map<string, Set<number>>()

    const openFew: typeof secrets.open = async (context, signed, possession) => {
      const { dealer } = signed.dealing
      const few = opened.get(attemptIdToHex(context)) ?? new Set()
      opened.set(attemptIdToHex(context), few)

      const isOwn = pool()?.members[dealer - sizes.size - 1] === self
      if (!isOwn && !few.has(dealer) && few.size >= sizes.threshold - 1) return { share: 'missing' }
      if (!isOwn) few.add(dealer)
      return secrets.open(context, signed, possession)
    }

    const complainFalsely = (context: AttemptId, dealing: Dealing): OpenedDealing => {
      const state = JSON.parse(
        Buffer.from(disk.states.get(attemptIdToHex(context).slice(2)) ?? Buffer.from('{}')).toString('utf8'),
      ) as {
        readonly ephemeral: Hex
      }
      const ephemeral = scalarFromBytes(hexToBytes(state.ephemeral))
      return {
        share: 'bad',
        complaint: makeComplaint(context, { dealing, member: receiver() }, { ephemeral }),
      }
    }

    type Statement = Omit<DealingMessage, 'signature'> | Omit<JoinMessage, 'signature'>
    const signed = (context: AttemptId, statement: Statement): Uint8Array =>
      encodeCeremony(context, { ...statement, signature: sign(computeCeremonyDigest(context, statement)) })
    /** The join keys that this member has received, by draw, attempt and member. */
    const receivedJoins = new Map<string, { readonly joinKey: Hex; readonly proof: Dleq }>()
    const stolen = (context: AttemptId, member: number) =>
      [...receivedJoins].find(
        ([joinId]) =>
          joinId.startsWith(`${context.drawId}/${context.attempt}/`) &&
          joinId !== `${context.drawId}/${context.attempt}/${member}`,
      )?.[1]

    /** Returns the messages that are sent to `to` instead of `bytes`: none, one or several. */
    const outgoing = (to: ProducerId, bytes: Uint8Array): readonly Uint8Array[] => {
      if (fault === 'silent') return []

      const message = decodeCeremony(bytes, sizes)
      const context = { ...decodeCeremonyHeader(bytes), chainId: 7n, contract: ADDRESSES.ceremonies } as const

      if (message.kind === 'join') {
        const { member, publicShares } = message
        if (fault === 'three-joins')
          return [0, 1, 2].map((at) =>
            signed(context, { ...otherJoin(context, member, BigInt(1_000 + 3 * to + at)), publicShares }),
          )

        const copy = fault === 'copied-key' ? stolen(context, member) : undefined
        return copy === undefined ? [bytes] : [bytes, signed(context, { kind: 'join', member, publicShares, ...copy })]
      }

      if (message.kind !== 'dealing') return [bytes]
      if (fault === 'no-dealing' || (fault === 'keeps-back' && to === victims.get(context.drawId))) return []

      const { dealing } = message
      const changed = (other: Dealing): readonly Uint8Array[] => [signed(context, { kind: 'dealing', dealing: other })]
      if (fault === 'two-dealings' && to % 2 !== 0)
        return changed({ ...dealing, ciphertexts: dealing.ciphertexts.with(2, flip(dealing.ciphertexts[2])) })
      // No share for one, and zeros for it: the same hash, if both were taken.
      if (fault === 'two-forms')
        return changed({ ...dealing, ciphertexts: dealing.ciphertexts.with(1, to % 2 === 0 ? null : NO_SHARE) })

      const copy = fault === 'copied-key' ? stolen(context, dealing.dealer) : undefined
      if (copy === undefined) return [bytes]

      // A bad share to all, as if from the owner of the key: a complaint would open the point that the two share.
      const joinKeys = dealing.joinKeys.with(dealing.dealer - 1, copy.joinKey)
      return [
        bytes,
        ...changed({
          ...dealing,
          joinKeys,
          ciphertexts: dealing.ciphertexts.map((text) => (text === null ? null : flip(text))),
        }),
      ]
    }

    const note = (bytes: Uint8Array): void => {
      try {
        const message = decodeCeremony(bytes, sizes)
        if (message.kind !== 'join') return

        const { joinKey, proof, member } = message
        const { drawId, attempt } = decodeCeremonyHeader(bytes)
        receivedJoins.set(`${drawId}/${attempt}/${member}`, { joinKey, proof })
      } catch {
        // A malformed message of another Byzantine member.
      }
    }

    return {
      operatorKey,
      secrets: {
        ...secrets,
        deal,
        ...(fault === 'shuts-out' && { open: openFew }),
        ...(fault === 'false-complaint' && {
          open: async (context, { dealing }) =>
            dealing.dealer % 2 === 0 ? { share: 'good' } : complainFalsely(context, dealing),
        }),
        ...(fault === 'false-result' && {
          endorse: async () => getKeys(self).signing.sign(`0x${'66'.repeat(32)}` as never),
        }),
      },
      network: {
        ...network,
        send: (to, channel, bytes) => {
          for (const altered of outgoing(to, bytes)) network.send(to, channel, altered)
        },
        onMessage: (channel, handler) =>
          network.onMessage(channel, (from, bytes) => {
            note(bytes)
            handler(from, bytes)
          }),
      },
    }
  }
}
