import { findMemberIndex } from '#client/rules/cluster.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeParticipationDigest } from '#operator/protocol/messages/participation.ts'
import {
  decodePayMessage,
  encodePayMessage,
  FULL_PARTICIPATION,
  type PayMessage,
} from '#operator/protocol/messages/pay.ts'
import type { Random } from '../random.ts'
import type { PayCase } from './payroll.ts'

/**
 * The faults of a Byzantine member.
 * - silent: sends nothing
 * - slanderer: reports that only it has signed
 * - flatterer: reports that everybody has signed
 * - omitter: slanders, and drops the reports of others
 * - garbler: corrupts and truncates frames
 * - equivocator: sends each member another report each time, and some none. It never votes
 * - forger: never votes, and forwards signed participations with other numbers
 */
export const FAULTS = ['silent', 'slanderer', 'flatterer', 'omitter', 'garbler', 'equivocator', 'forger'] as const
export type Fault = (typeof FAULTS)[number]

type ByzantineMember = { readonly fault: Fault | undefined; readonly random: Random; readonly payCase: PayCase }

/** Returns the network of a Byzantine member, which alters what its own service sends. */
export function createFaultyNetwork(port: Peers, member: ByzantineMember): Peers {
  const { fault, random } = member
  if (fault === undefined) return port
  return {
    ...port,
    send(to, channel, bytes) {
      if (fault === 'garbler') return port.send(to, channel, garble(bytes, random))

      const message = alter(decodePayMessage(bytes), port, member)
      if (message !== undefined) port.send(to, channel, encodePayMessage(message))
    },
  }
}

/** Returns a Byzantine member's version of a message, or the message itself if it would send nothing. */
export function forge(bytes: Uint8Array, port: Peers, member: ByzantineMember): Uint8Array {
  if (member.fault === 'garbler') return garble(bytes, member.random)

  const message = alter(decodePayMessage(bytes), port, member)
  return message === undefined ? bytes : encodePayMessage(message)
}

function garble(bytes: Uint8Array, random: Random): Uint8Array {
  const copy = Uint8Array.from(bytes)
  for (let i = random.int(0, 3); i > 0; i--) copy[random.int(0, copy.length - 1)] = random.int(0, 255)
  return random.chance(0.2) ? copy.subarray(0, random.int(0, copy.length)) : copy
}

function alter(
  message: PayMessage,
  { self }: Peers,
  { fault, random, payCase }: ByzantineMember,
): PayMessage | undefined {
  const neverVotes = fault === 'equivocator' || fault === 'forger'
  if (fault === 'silent' || (neverVotes && message.kind === 'vote')) return undefined
  if (message.kind === 'signed')
    return neverVotes ? { ...message, participation: message.participation.map(() => 1) } : message
  if (message.kind !== 'reports') return message
  if (fault === 'omitter') return { ...message, reports: message.reports.filter(() => random.chance(0.7)) }
  if (fault !== 'equivocator') return message
  if (random.chance(0.5)) return undefined

  const participation = payCase.members.map(() => random.int(0, FULL_PARTICIPATION))
  const domain = getDomainSeparator({ chainId: payCase.chainId, contract: payCase.payroll })
  const signature = signEcdsa(
    computeParticipationDigest('SeenParticipation', domain, { ...payCase.term, participation }),
    payCase.getOperatorKey(self),
  )
  const own = findMemberIndex(payCase.members, self)
  return {
    ...message,
    reports: message.reports.map((report) =>
      report.memberIndex === own ? { ...report, participation, signature } : report,
    ),
  }
}
