// Builds the longest message of each kind that a member can send, with the shipped encoders.

import { computeThreshold } from '#client/rules/cluster.ts'
import type { Epoch, Hex, MemberIndex, PoolId, Root } from '#common/ids.ts'
import { type ConsensusType, MAX_VALUE_BYTES } from '#operator/duties/consensus.ts'
import { getChoiceLength } from '#operator/protocol/dkg/result.ts'
import { MAX_OFFER_BYTES } from '#operator/protocol/messages/block.ts'
import { type CeremonyMessage, decodeCeremony, encodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { encodeDepositMessage } from '#operator/protocol/messages/deposit.ts'
import type { DutyAddress } from '#operator/protocol/messages/duty.ts'
import {
  type DutyFrame,
  encodeCopyFrame,
  encodeOfferFrame,
  encodePartialFrame,
  encodeQbftFrame,
} from '#operator/protocol/messages/duty.ts'
import { BLS, ECDSA, G1, HASH, PUBLIC_KEY, SCALAR } from '#operator/protocol/messages/lengths.ts'
import { encodePayMessage, FULL_PARTICIPATION, type PayBody } from '#operator/protocol/messages/pay.ts'
import type { QbftMessage, SignedStatement, StatementType } from '#operator/protocol/qbft/types.ts'
import { partialMock } from '#test/support/mock.ts'

const filled = <T extends Hex = never>(bytes: number): T => `0x${'11'.repeat(bytes)}` as T
const mapMembers = <T>(size: number, make: (member: MemberIndex) => T): T[] =>
  Array.from({ length: size }, (_, at) => make((at + 1) as MemberIndex))
const mapped = <Kind extends string, A, B>(all: Record<Kind, A>, map: (entry: A) => B): Record<Kind, B> =>
  Object.fromEntries(Object.entries<A>(all).map(([kind, entry]) => [kind, map(entry)])) as Record<Kind, B>

const member = 1 as MemberIndex
const poolId = 1 as PoolId
const root = filled<Root>(HASH)
const signature = filled(ECDSA)
const point = filled<Hex>(G1)
const proof = { challenge: filled<Hex>(SCALAR), response: filled<Hex>(SCALAR) }

/** Returns the messages of a later round, with a signature of every member in each certificate. */
function round(size: number, valueBytes: number): Record<'proposal' | 'vote' | 'change' | 'decided', QbftMessage> {
  const output =
    (type: StatementType) =>
    (sender: MemberIndex): SignedStatement => ({
      type,
      round: 2,
      value: root,
      preparedRound: 1,
      preparedValue: root,
      sender,
      signature,
    })
  const value = new Uint8Array(valueBytes)
  const prepares = mapMembers(size, output('prepare'))
  const base = { kind: 'statement', roundChanges: [], prepares: [], value: undefined } as const
  return {
    proposal: {
      ...base,
      signed: output('prepare')(member),
      roundChanges: mapMembers(size, output('round-change')),
      prepares,
      value,
    },
    vote: { ...base, signed: output('commit')(member) },
    change: { ...base, signed: output('round-change')(member), prepares, value },
    decided: { kind: 'decided', proof: mapMembers(size, output('commit')), value },
  }
}

export function dutyMessages(size: number, type: ConsensusType) {
  const endpoint = partialMock<DutyAddress>({ poolId, height: 1, duty: 1, protocol: 1 })
  const value = new Uint8Array(MAX_VALUE_BYTES[type])
  const others: Record<Exclude<DutyFrame['kind'], 'qbft'>, Uint8Array> = {
    copy: encodeCopyFrame(endpoint, {
      author: member,
      to: mapMembers(size - 1, (recipient) => recipient),
      repetition: 0,
      signature,
      frame: encodeQbftFrame(endpoint, round(size, MAX_VALUE_BYTES.attestation).proposal),
    }),
    partial: encodePartialFrame(endpoint, { root, signature: filled(2 * BLS), wanted: true }),
    offer: encodeOfferFrame(endpoint, {
      kind: 'block',
      round: 1,
      value: 0n,
      fork: 'gloas',
      blinded: false,
      ssz: new Uint8Array(MAX_OFFER_BYTES - 64),
    }),
  }
  return { ...others, ...mapped(round(size, value.length), (message) => encodeQbftFrame(endpoint, message)) }
}

/**
 * Returns the messages of a rotation: those of a key generation are no longer.
 * @throws Error if the shipped decoder refuses one.
 */
export function ceremonyMessages(size: number) {
  const threshold = computeThreshold(size)
  const shape = { size, threshold, current: { size, threshold } }
  const dealer = (size + 1) as MemberIndex
  const publicShares = mapMembers(size, () => filled(PUBLIC_KEY))
  const joinKeys = mapMembers(2 * size, () => point)
  const commitments = mapMembers(threshold, () => point)
  const nextJoin = { kind: 'join', member, joinKey: point, proof, publicShares: [], signature } as const
  const others: Record<Exclude<CeremonyMessage['kind'], 'qbft'>, CeremonyMessage> = {
    join: { ...nextJoin, member: dealer, publicShares },
    dealing: {
      kind: 'dealing',
      dealing: { dealer, joinKeys, commitments, proof, ciphertexts: mapMembers(size, () => root) },
      signature,
    },
    complaint: { kind: 'complaint', complaint: { dealer, member, sharedPoint: point, proof }, about: root, signature },
    result: {
      kind: 'result',
      member,
      groupKey: filled(PUBLIC_KEY),
      publicShares,
      transcriptRoot: root,
      partial: filled(BLS),
    },
    signature: { kind: 'signature', member, signature: filled(BLS) },
  }
  const agreement = mapped(
    round(size, getChoiceLength(shape)),
    (message): CeremonyMessage => ({ kind: 'qbft', message }),
  )
  const header = { poolId, drawId: 1, attempt: 1 }
  const all = mapped({ ...others, ...agreement, nextJoin }, (message: CeremonyMessage) =>
    encodeCeremony(header, message),
  )
  for (const bytes of Object.values(all)) decodeCeremony(bytes, shape)
  return all
}

export function payMessages(size: number) {
  const participation = mapMembers(size, () => FULL_PARTICIPATION)
  const votes = mapMembers(size, (memberIndex) => ({ memberIndex, signature }))
  const all: Record<PayBody['kind'], PayBody> = {
    reports: { kind: 'reports', reports: votes.map((vote) => ({ ...vote, participation })) },
    vote: { kind: 'vote', signature },
    signed: { kind: 'signed', participation, votes },
    request: { kind: 'request' },
  }
  return mapped(all, (body) => encodePayMessage({ ...body, term: { poolId, termStart: 1 as Epoch } }))
}

export const depositMessage = (): Uint8Array => encodeDepositMessage({ poolId, root, signature: filled(2 * BLS) })
