import { thresholdOf } from '../../../../client/cluster.ts'
import type { Address, Epoch, Hex, PoolId, ProducerId, Root } from '../../../../client/ids.ts'
import { addressOf, type signEcdsa, verifyEcdsa } from '../../../../operator/protocol/messages/ecdsa.ts'
import { domainSeparatorOf } from '../../../../operator/protocol/messages/eip712.ts'
import { type PayPeriod, payDigest } from '../../../../operator/protocol/messages/pay.ts'
import type { Call, ChainFacts, TransactionOutcome } from '../../../../upkeep/core/ports/chain.ts'
import type { Proofs } from '../../../../upkeep/core/ports/proofs.ts'
import { sha } from '../crypto.ts'

type Compact = { readonly r: Hex; readonly vs: Hex }
export type Sheet = {
  readonly until: Epoch
  readonly attendance: readonly number[]
  readonly signers: bigint
  readonly signatures: readonly Compact[]
}

/** A cluster whose sheet is due, and where it is judged. */
export type PayCase = {
  readonly chainId: bigint
  readonly payroll: Address
  readonly chain: Pick<ChainFacts, 'genesisTime' | 'secondsPerSlot' | 'slotsPerEpoch'>
  readonly period: PayPeriod
  readonly members: readonly ProducerId[]
  readonly keyOf: (id: ProducerId) => Uint8Array
}

/** The payroll of a simulation: the contract, or a model of it. */
export type Payroll = {
  readonly case: PayCase
  read(call: Call): Promise<unknown>
  /** Returns the error's name, or undefined when the members are paid. */
  payBySheet(sheet: Sheet, balance: unknown): Promise<string | undefined>
  readonly balanceProof: Proofs['balanceProof']
}

/** Judges a sheet as the contract does. Returns the reason why it is refused. */
export function refusalOf({ chainId, payroll, period, members, keyOf }: PayCase, sheet: Sheet): string | undefined {
  const { until, attendance, signers, signatures } = sheet
  if (until < period.until) return 'SheetNotDue'
  const places = members.filter((_, at) => (signers >> BigInt(at)) & 1n)
  if (places.length < thresholdOf(members.length) || places.length !== signatures.length) return 'TooFewSigners'
  const domain = domainSeparatorOf({ chainId, contract: payroll })
  const digest = payDigest('sheet', domain, { period: { ...period, until }, members, attendance })
  const isSigned = places.every((id, at) => verifyEcdsa({ digest, signature: expanded(signatures[at]), address: addressOf(keyOf(id)) }))
  return isSigned ? undefined : 'InvalidClusterSignature'
}

/** EIP-2098 read backwards. */
function expanded(signature: Compact | undefined): ReturnType<typeof signEcdsa> {
  const vs = BigInt(signature?.vs ?? 0)
  const s = (vs & ((1n << 255n) - 1n)).toString(16).padStart(64, '0')
  return `${signature?.r}${s}${vs >> 255n === 1n ? '1c' : '1b'}` as ReturnType<typeof signEcdsa>
}

/** A model of the contract. `test/contracts/staking/pay-by-operators.test.ts` compares both. */
export function modelPayroll(members: readonly ProducerId[]): Payroll {
  const period: PayPeriod = { poolId: 1 as PoolId, since: 68 as Epoch, until: 100 as Epoch }
  const chain = { genesisTime: 0, secondsPerSlot: 2, slotsPerEpoch: 8 }
  const keyOf = (id: ProducerId): Uint8Array => Buffer.from(sha('operator', id).slice(2), 'hex')
  const known: PayCase = { chainId: 7n, payroll: `0x${'99'.repeat(20)}` as Address, chain, period, members, keyOf }
  let isPaid = false
  return {
    case: known,
    async read({ method }) {
      if (method !== 'sheetDue') return { shares: 0n, cdt: 0n }
      const since = isPaid ? period.until : period.since
      return { since: BigInt(since), dueEpoch: BigInt(since + period.until - period.since) }
    },
    async payBySheet(sheet) {
      const refusal = isPaid ? 'SheetNotDue' : refusalOf(known, sheet)
      isPaid ||= refusal === undefined
      return refusal
    },
    // The state is always new enough.
    balanceProof: async () => ({ timestamp: 0, state: { header: { slot: Number.MAX_SAFE_INTEGER } }, proof: {} }) as never,
  }
}

export const INCLUDED: TransactionOutcome = { status: 'included', hash: sha('transaction') as Root, blockNumber: 1, gasUsed: 1n }
