import assert from 'node:assert/strict'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { Hex, MemberIndex } from '#common/ids.ts'
import type { CeremonyPorts } from '#operator/ceremonies/types.ts'
import type { Dealing } from '#operator/ports/ceremony.ts'
import type { CeremonyStatement } from '#operator/ports/operator-messages.ts'
import { proveDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { makeDealing } from '#operator/protocol/dkg/dealing.ts'
import { createPossessionStatement } from '#operator/protocol/dkg/join.ts'
import { computeCeremonyDigest } from '#operator/protocol/messages/ceremony.ts'
import {
  type CeremonyMessage,
  decodeCeremony,
  decodeCeremonyHeader,
  encodeCeremony,
} from '#operator/protocol/messages/ceremony-codec.ts'
import { privateKeyToAddress, signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { computeMessageDigest } from '#operator/protocol/messages/operator-messages.ts'
import type { Tamper } from '../machine.ts'
import { ADDRESSES, FIRST_ATTEMPT, POOL } from './chain.ts'
import type { Member } from './member.ts'
import { deriveFaultyKey, type Simulation } from './simulation.ts'

export const SIZE = 4
export const FAULTY_ID = 3
export const CLUSTER_SIZES = { size: SIZE, threshold: computeThreshold(SIZE) }

/** Signs any digest with the faulty member's operator key. */
export const sign = (digest: Parameters<typeof signEcdsa>[0]) => signEcdsa(digest, deriveFaultyKey(FAULTY_ID))

const ungated: CeremonyPorts['operatorKey'] = {
  address: privateKeyToAddress(deriveFaultyKey(FAULTY_ID)),
  sign: async (message) => sign(computeMessageDigest(message)),
  reserveSlots: async () => {},
  listSigned: async () => [],
}

export const withTampering =
  (change: Tamper): Tamper =>
  (ports) => ({ operatorKey: ungated, ...change(ports) })

export const tamperDealing = (change: (tamperDealing: Dealing) => Partial<Dealing>): Tamper =>
  withTampering(({ secrets }) => ({
    secrets: {
      ...secrets,
      deal: async (context, joins) => {
        const honest = await secrets.deal(context, joins)
        return { ...honest, ...change(honest) }
      },
    },
  }))

/**
 * Sends the members in `toOthers` another version of a message. `other` returns that version, or undefined to send the
 * original.
 */
export const equivocateTo = (
  toOthers: readonly number[],
  other: (message: CeremonyMessage) => CeremonyMessage | undefined,
): Tamper =>
  withTampering(({ network }) => ({
    network: {
      ...network,
      send: (to, channel, bytes) => {
        const changed = toOthers.includes(to) ? other(decodeCeremony(bytes, CLUSTER_SIZES)) : undefined
        network.send(to, channel, changed === undefined ? bytes : signAgain(bytes, changed))
      },
    },
  }))

export function signAgain(original: Uint8Array, message: CeremonyMessage): Uint8Array {
  if (
    message.kind === 'qbft' ||
    message.kind === 'result' ||
    message.kind === 'complaint' ||
    message.kind === 'signature'
  )
    return encodeCeremony(decodeCeremonyHeader(original), message)

  const context = { ...decodeCeremonyHeader(original), chainId: 7n, contract: ADDRESSES.ceremonies }
  return encodeCeremony(context, { ...message, signature: sign(computeCeremonyDigest(context, message)) })
}

export const flip = (hex: Hex | null | undefined): Hex =>
  `0x${(hex ?? '0x00').slice(2).replace(/.$/, (digit) => (digit === '0' ? '1' : '0'))}`
export const anotherKey = g1ToEip2537(multiply(G, scalarFromBigInt(99n)))

/** The faulty member's proof of possession of `anotherKey`, for the first attempt. */
export const anotherProof = proveDleq(
  createPossessionStatement(
    { poolId: POOL, attempt: 1, drawId: 0, chainId: 7n, contract: ADDRESSES.ceremonies },
    FAULTY_ID,
    anotherKey,
  ),
  scalarFromBigInt(99n),
)

/** Returns the faults that an honest member has recorded, and asserts that all are the faulty member's. */
export const listFaultsSeenBy = ({ progress }: Member): readonly string[] => {
  assert.deepEqual(
    progress?.faults.filter(({ member }) => member !== FAULTY_ID),
    [],
  )
  return progress?.faults.map(({ rule, reason }) => `${rule}: ${reason}`) ?? []
}

const signStatement = (statement: CeremonyStatement) => sign(computeCeremonyDigest(FIRST_ATTEMPT, statement))

/** Returns a join of the faulty member with another key. */
export function createOtherJoin(joinKey: Hex = anotherKey): Uint8Array {
  const statement = { kind: 'join', member: FAULTY_ID as MemberIndex, joinKey } as const
  return encodeCeremony(FIRST_ATTEMPT, {
    ...statement,
    proof: anotherProof,
    publicShares: [],
    signature: signStatement(statement),
  })
}

/** Returns another dealing of the faulty member, which serves nobody else. */
export function createOtherDealing(mark: number): Uint8Array {
  const secret = scalarFromBigInt(BigInt(mark))
  const ephemeral = scalarFromBigInt(99n)
  const secrets = { coefficients: [secret, secret, secret], ephemeral } as const
  const dealing = makeDealing(
    { ...FIRST_ATTEMPT, ...CLUSTER_SIZES },
    { dealer: FAULTY_ID as MemberIndex, receiverKeys: [] },
    secrets,
  )
  const statement = { kind: 'dealing', dealing } as const
  return encodeCeremony(FIRST_ATTEMPT, { ...statement, signature: signStatement(statement) })
}

/** Drops all dealings of one honest member, so that the faulty member's dealing is needed. */
export function dropDealingsFrom(sim: Simulation, dealer: number): void {
  const send = sim.network.send.bind(sim.network)

  sim.network.send = (from, to, bytes) => {
    const message = decodeCeremony(bytes, CLUSTER_SIZES)
    if (message.kind !== 'dealing' || message.dealing.dealer !== dealer) send(from, to, bytes)
  }
}
