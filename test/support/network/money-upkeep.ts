import assert from 'node:assert/strict'
import { Transaction } from 'ethers'
import { ChainError } from '../../../client/rpc/errors.ts'
import { gasLimitOf } from '../../../client/rpc/gas-limit.ts'
import type { AnchoredState } from '../../../ethereum/proofs/anchored-state.ts'
import { Backoff } from '../../../upkeep/backoff.ts'
import { createReader, requestOf } from '../../../upkeep/contracts/contracts.ts'
import type { Call } from '../../../upkeep/core/ports/chain.ts'
import type { ProofCall } from '../../../upkeep/core/ports/proofs.ts'
import { callWith } from '../../../upkeep/proofs/calls.ts'
import type { Work } from '../../../upkeep/task.ts'
import { at } from '../at.ts'
import { MAINNET, type ProvableState } from './beacon-state.ts'
import { type Money, SECONDS_PER_EPOCH } from './money.ts'

/** Bytes of the largest transaction that execution clients take. */
const LARGEST = 131_072
const FAR = 2n ** 64n - 1n

export type Beacon = {
  readonly state: ProvableState
  /** Gwei, by validator. */
  readonly balances: readonly number[]
  /** The validator of each pool, from pool 1 on. */
  readonly indices: readonly number[]
}

export type Sent = { readonly method: string; readonly call: Call; readonly bytes: number; readonly gas: bigint }

/**
 * Lets the operator's own upkeep work on the contracts of `deployMoney`, with a state of the present epoch. A transaction fails the test
 * if a client would not take it, or if it reverts.
 */
export function workOn(money: Money, { state, balances, indices }: Beacon): { readonly work: Work; readonly sent: readonly Sent[] } {
  const { provider } = money.connection.ethers
  const signer = at(money.signers, 5)
  const request = async (method: string, params: unknown[]) => {
    await money.next()
    return provider.send(method, params).catch((cause: unknown) => Promise.reject(new ChainError('REFUSED', String(cause))))
  }
  const source = { rpc: { request }, deployment: { addresses: money.addresses } } as unknown as Parameters<typeof createReader>[0]
  const slot = Number(state.state.header.slot)
  const from = {
    header: state.state.header,
    timestamp: money.timeOf(money.epoch()),
    state: {
      ...{ ...state, slot, slotsPerEpoch: MAINNET.slotsPerEpoch, genesisBranch: state.state.genesisBranch },
      ...{ balanceOf: (index: number) => BigInt(at(balances, index)), latestBlockHash: () => undefined },
    },
  } as unknown as AnchoredState
  const sent: Sent[] = []
  const send = async (call: Call) => {
    const { to, data, value } = requestOf(source.deployment, call)
    await money.next()
    const gasLimit = gasLimitOf({ estimate: await signer.estimateGas({ to, data, value }), blockGasLimit: undefined })
    assert.ok(gasLimit <= 2n ** 24n, `${call.method} needs a gas limit of ${gasLimit}`)
    const response = await signer.sendTransaction({ to, data, value, gasLimit })
    const bytes = Transaction.from(response).serialized.length / 2 - 1
    assert.ok(bytes <= LARGEST, `${call.method} has ${bytes} bytes`)
    sent.push({ method: call.method, call, bytes, gas: (await response.wait())?.gasUsed ?? 0n })
    return { status: 'included' }
  }
  const infoOf = (index: number) => {
    const { activationEpoch, exitEpoch, withdrawableEpoch } = state.validator(index).validator
    const epochs = Object.entries({ activationEpoch, exitEpoch, withdrawableEpoch })
    const known = epochs.map(([name, epoch]) => [name, epoch === FAR ? Number.POSITIVE_INFINITY : Number(epoch)])
    return { index, balance: BigInt(at(balances, index)), ...Object.fromEntries(known) }
  }
  const pools = indices.map((validatorIndex, place) => [place + 1, { id: place + 1, validatorIndex, isFilled: true }] as const)
  const { slotsPerEpoch } = MAINNET
  const secondsPerSlot = SECONDS_PER_EPOCH / slotsPerEpoch
  const work = {
    ...{ slot, epoch: money.epoch(), network: { pools: new Map(pools) }, payer: signer.address, maxExitFee: 10n ** 9n },
    ...{ backoff: new Backoff(), signal: new AbortController().signal, send },
    contracts: {
      ...createReader(source),
      addresses: money.addresses,
      chain: { shardCommitteePeriod: 4, slotsPerEpoch, secondsPerSlot },
      parameters: Object.fromEntries(Object.entries(money.parameters).map(([name, value]) => [name, Number(value)])),
    },
    beacon: {
      spec: { slotsPerEpoch, slotDurationMs: 1_000 * secondsPerSlot, genesisTimeMs: 1_000 * (money.timeOf(0) - SECONDS_PER_EPOCH / 2) },
      validators: async (some: readonly number[]) => some.map(infoOf),
    },
    proofs: { prove: async (call: ProofCall) => callWith(from, call) },
  } as unknown as Work
  return { work, sent }
}
