import { computeThreshold } from '#client/rules/cluster.ts'
import type { Epoch, MemberIndex, Milliseconds, PoolId, ProducerId } from '#common/ids.ts'
import type { Contracts } from '#contracts/ports.ts'
import { startPay } from '#operator/pay/service.ts'
import type { MessageHandler } from '#operator/ports/peers.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeParticipationDigest, type ParticipationKind } from '#operator/protocol/messages/participation.ts'
import {
  encodePayMessage,
  FULL_PARTICIPATION,
  type ParticipationReport,
  type PayMessage,
} from '#operator/protocol/messages/pay.ts'
import { mockPool, mockProducer } from '#test/support/network-state.ts'
import { recordingLog, settle } from '#test/support/operator/duties.ts'
import { deriveFaultyKey } from '#test/support/simulation/keygen/simulation.ts'
import { operatorKey } from './duties.ts'
import { type Flood, PEER, SELF, SIZE } from './qbft.ts'

/** Clusters that have both members, and whose terms end at once. */
const POOLS = 4
const PAYROLL = `0x${'99'.repeat(20)}` as const
const START = 10 as Epoch
const NOW = 42 as Epoch
const members = Array.from({ length: SIZE }, (_, at) => at + 1) as readonly number[] as readonly ProducerId[]
const domain = getDomainSeparator({ chainId: 7n, contract: PAYROLL })
const termAt = (at: number) => ({ poolId: (1 + (at % POOLS)) as PoolId, termStart: START })

/** A node whose pools are about to rotate. */
export async function openPay(): Promise<{ readonly receive: (bytes: Uint8Array) => void }> {
  let handler: MessageHandler = () => {}
  const producers = new Map(
    members.map((id) => [id, mockProducer({ id, operator: privateKeyToAddress(deriveFaultyKey(id)) })]),
  )
  const ceremony = { drawId: 2, isRotation: true, members, since: NOW }
  const pools = Array.from({ length: POOLS }, (_, at) =>
    mockPool({ id: termAt(at).poolId, members, termStart: START, ceremony }),
  )
  const state = { producers, pools: new Map(pools.map((pool) => [pool.id, pool])) }
  const contracts = {
    chainId: 7n,
    addresses: { payroll: PAYROLL } as Contracts['addresses'],
    parameters: { term: NOW - START } as Contracts['parameters'],
    read: (async () => ({ shares: 0n, cdt: 0n })) as Contracts['read'],
  } as Contracts
  startPay(
    {
      self: SELF as ProducerId,
      clock: { now: () => (NOW * 32 * 12_000) as Milliseconds, at: () => () => {} },
      chain: {
        view: () => ({ head: state, finalized: state, headBlock: 1, finalizedBlock: 1, finalizedTimestamp: 0 }),
        onChange: () => () => {},
      },
      beacon: { spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 } },
      contracts,
      gasPrice: async () => 0n,
      network: {
        self: SELF as ProducerId,
        send: () => {},
        isDirect: () => true,
        hasOpenPort: () => true,
        onMessage(_, listener) {
          handler = listener
          return () => {}
        },
      },
      operatorKey: operatorKey(SELF),
      verifyEcdsa,
      proofs: { proveValidatorBalance: async () => undefined },
      shares: { pools: () => [] },
      participation: {
        getObserved: () => members.map(() => 0),
        getSigned: () => undefined,
        saveSigned: () => {},
        save: () => {},
      },
      log: recordingLog().log,
    },
    new AbortController().signal,
  )
  await settle()
  return { receive: (bytes) => handler(PEER as ProducerId, bytes) }
}

/** All that a member can say about participation: each time it saw something else, and its last signature is the only bad one. */
export function payFloods(): Readonly<Record<PayMessage['kind'], Flood<Uint8Array>>> {
  const signedBy = (id: number, at: number, kind: ParticipationKind): ParticipationReport => {
    const participation = members.map(() => at % FULL_PARTICIPATION)
    const signature = signEcdsa(
      computeParticipationDigest(kind, domain, { ...termAt(at), participation }),
      deriveFaultyKey(id),
    )
    return { memberIndex: id as MemberIndex, participation, signature }
  }

  const seenAt = (at: number) => members.map((id) => signedBy(id, id === PEER ? at : at % POOLS, 'SeenParticipation'))
  const votesAt = (at: number) =>
    members
      .slice(0, computeThreshold(SIZE))
      .map((id) => signedBy(id, id === computeThreshold(SIZE) ? at + 1 : at, 'Participation'))
  const reports: Flood<Uint8Array> = (at) =>
    encodePayMessage({ term: termAt(at), kind: 'reports', reports: seenAt(at) })
  return {
    reports,
    vote: (at) => encodePayMessage({ term: termAt(at), kind: 'vote', ...signedBy(PEER, at, 'Participation') }),
    signed: (at) =>
      encodePayMessage({
        term: termAt(at),
        kind: 'signed',
        participation: members.map(() => at % FULL_PARTICIPATION),
        votes: votesAt(at),
      }),
    // A request costs something only once the participation is signed.
    request(at) {
      const votes = members.slice(0, computeThreshold(SIZE)).map((id) => signedBy(id, at, 'Participation'))
      return encodePayMessage({
        term: termAt(at),
        ...(at < POOLS ? { kind: 'signed', participation: members.map(() => at), votes } : { kind: 'request' }),
      })
    },
  }
}
