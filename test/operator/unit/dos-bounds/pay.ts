import type { Epoch, MemberIndex, Milliseconds, PoolId, ProducerId, ValidatorIndex } from '../../../../client/ids.ts'
import type { MessageHandler } from '../../../../operator/core/ports/network.ts'
import { startPay } from '../../../../operator/pay/service.ts'
import { addressOf, signEcdsa, verifyEcdsa } from '../../../../operator/protocol/messages/ecdsa.ts'
import { domainSeparatorOf } from '../../../../operator/protocol/messages/eip712.ts'
import { encodePayMessage, FULL, type PayMessage, payDigest, type Seen } from '../../../../operator/protocol/messages/pay.ts'
import type { ChainView, Contracts } from '../../../../upkeep/core/ports/chain.ts'
import { recordingLog, settle } from '../duties/support.ts'
import { faultyKey } from '../keygen/support/world.ts'
import { operatorKey } from './duties.ts'
import { type Flood, PEER, SELF, SIZE } from './qbft.ts'

/** Clusters that have both members, and a sheet due at once. */
const POOLS = 4
const PAYROLL = `0x${'99'.repeat(20)}` as const
const [SINCE, UNTIL] = [10 as Epoch, 42 as Epoch]
const members = Array.from({ length: SIZE }, (_, at) => at + 1) as readonly number[] as readonly ProducerId[]
const domain = domainSeparatorOf({ chainId: 7n, contract: PAYROLL })
const periodAt = (at: number) => ({ poolId: (1 + (at % POOLS)) as PoolId, since: SINCE, until: UNTIL })

/** A node whose pools have a sheet due. */
export async function openPay(): Promise<{ readonly receive: (bytes: Uint8Array) => void }> {
  let handler: MessageHandler = () => {}
  const producers = new Map(members.map((id) => [id, { id, operator: addressOf(faultyKey(id)), isGone: false }]))
  const pools = Array.from({ length: POOLS }, (_, at) => ({ id: periodAt(at).poolId, members, validatorIndex: 7 as ValidatorIndex }))
  const state = { producers, pools: new Map(pools.map((pool) => [pool.id, pool])) } as unknown as ChainView['head']
  const contracts = {
    chainId: 7n,
    addresses: { payroll: PAYROLL },
    parameters: { payPeriod: UNTIL - SINCE, retryWait: 1_000 },
    read: async () => ({ since: BigInt(SINCE), dueEpoch: BigInt(UNTIL), shares: 0n, cdt: 0n }),
  } as unknown as Contracts
  startPay(
    {
      self: SELF as ProducerId,
      clock: { now: () => (UNTIL * 32 * 12_000) as Milliseconds, at: () => () => {} },
      chain: {
        view: () => ({ head: state, finalized: state, headBlock: 1, finalizedBlock: 1, finalizedTimestamp: 0 }),
        onChange: () => () => {},
      },
      beacon: { spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 } },
      contracts,
      network: {
        self: SELF as ProducerId,
        send: () => {},
        onMessage(_, given) {
          handler = given
          return () => {}
        },
      },
      operatorKey: operatorKey(SELF),
      verifyEcdsa,
      proofs: { balanceProof: async () => undefined },
      attendance: { of: () => members.map(() => 0), save: () => {} },
      log: recordingLog().log,
    },
    new AbortController().signal,
  )
  await settle()
  return { receive: (bytes) => handler(PEER as ProducerId, bytes) }
}

/** All that a member can say about pay sheets: each time it saw something else, and it tells what all others signed as well. */
export function payFloods(): Readonly<Record<PayMessage['kind'], Flood<Uint8Array>>> {
  const signedBy = (id: number, at: number, kind: 'seen' | 'sheet'): Omit<Seen, 'place'> => {
    const attendance = members.map(() => at % FULL)
    return { attendance, signature: signEcdsa(payDigest(kind, domain, { period: periodAt(at), members, attendance }), faultyKey(id)) }
  }
  const seenAt = (at: number): readonly Seen[] =>
    members.map((id) => ({ place: id as number as MemberIndex, ...signedBy(id, id === PEER ? at : at % POOLS, 'seen') }))
  return {
    seen: (at) => encodePayMessage({ period: periodAt(at), kind: 'seen', seen: seenAt(at) }),
    proposal: (at) => encodePayMessage({ period: periodAt(at), kind: 'proposal', seen: seenAt(at) }),
    signed: (at) => encodePayMessage({ period: periodAt(at), kind: 'signed', ...signedBy(PEER, at, 'sheet') }),
  }
}
