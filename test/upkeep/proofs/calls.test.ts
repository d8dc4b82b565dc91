// States of the mainnet preset take ten times as long.
import '../../../devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toEpoch, toPoolId, toPublicKey, toRoot, toSlot, toValidatorIndex } from '../../../ethereum/core/parse.ts'
import type { AnchoredState } from '../../../ethereum/proofs/anchored-state.ts'
import { openState } from '../../../ethereum/proofs/provable-state.ts'
import { ssz } from '../../../ethereum/ssz.ts'
import type { ProofCall } from '../../../upkeep/core/ports/proofs.ts'
import { callWith } from '../../../upkeep/proofs/calls.ts'

const EPOCH = 1_000
const NEVER = Number.POSITIVE_INFINITY
const GWEI = 10n ** 9n
const ETHER = 10n ** 18n
const ID = toPoolId(7)
const SHARD_COMMITTEE_PERIOD = 256

type Content = { readonly ether: number; readonly activation?: number; readonly exit?: number; readonly slashed?: boolean }

/** A state of epoch 1,000 with these validators. The first byte of a key is its validator's index, from 1. */
function anchored(validators: readonly Content[], withdrawals: readonly number[] = [], fork: 'fulu' | 'gloas' = 'fulu'): AnchoredState {
  const type = ssz[fork].BeaconState as typeof ssz.fulu.BeaconState
  const view = type.defaultViewDU()
  view.slot = EPOCH * 32 + 5
  validators.forEach(({ ether, activation = 1, exit = NEVER, slashed = false }, i) => {
    const pubkey = new Uint8Array(48).fill(i + 1)
    const epochs = { activationEligibilityEpoch: 0, activationEpoch: activation, exitEpoch: exit, withdrawableEpoch: exit }
    const record = { pubkey, withdrawalCredentials: new Uint8Array(32), effectiveBalance: ether * 1e9, slashed, ...epochs }
    view.validators.push(ssz.phase0.Validator.toViewDU(record))
    view.balances.push(ether * 1e9)
  })
  for (const [i, validatorIndex] of withdrawals.entries()) {
    const entry = { validatorIndex, amount: BigInt(i + 1), withdrawableEpoch: EPOCH + i }
    view.pendingPartialWithdrawals.push(ssz.electra.PendingPartialWithdrawal.toViewDU(entry))
  }
  view.commit()
  const state = openState({ fork, bytes: type.serialize(view.toValue()), slotsPerEpoch: 32 })
  const zero = toRoot(`0x${'00'.repeat(32)}`)
  const header = { slot: toSlot(state.slot), proposerIndex: toValidatorIndex(0), parentRoot: zero, stateRoot: state.root, bodyRoot: zero }
  return { state, header, timestamp: 1_700_000_000 }
}
const places = (...indices: readonly number[]) => indices.map(toValidatorIndex)
const indicesOf = (records: unknown) => (records as readonly { readonly index: number }[]).map(({ index }) => index)
/** The arguments of a call. Undefined while the state does not show what the contract wants to see. */
const argsOf = (from: AnchoredState, call: ProofCall) => callWith(from, call)?.args

describe('The proof of a count', () => {
  const poolOf = (validator: number, arrived: number) => ({ validator: toValidatorIndex(validator), sent: 96n * GWEI, arrived })
  const proofOf = (from: AnchoredState, first: number, pools: readonly ReturnType<typeof poolOf>[]) => {
    const args = argsOf(from, { kind: 'count', snapshotId: 20, timestamp: from.timestamp, first, size: 9, pools })
    assert.deepEqual(args?.slice(0, 3), [20, first, 9])
    return args?.[3] as Readonly<Record<'records' | 'balances' | 'payload', unknown>>
  }

  it('has the records of pools whose ETH is still awaited at the snapshot, in order', () => {
    const from = anchored([{ ether: 1 }, { ether: 1 }, { ether: 90 }, { ether: 1 }, { ether: 89 }])
    const { records, balances, payload } = proofOf(from, 1, [poolOf(4, 0), poolOf(0, 20), poolOf(1, 21), poolOf(2, 0), poolOf(3, 0)])
    assert.deepEqual(indicesOf(records), [4, 1, 3])
    assert.deepEqual(balances, from.state.balances(places(0, 1, 2, 3, 4)))
    assert.deepEqual(payload, [])
  })

  it('has the hash of the last payload with its first call, where states have it', () => {
    const from = anchored([{ ether: 96 }], [], 'gloas')
    assert.deepEqual(proofOf(from, 1, [poolOf(0, 1)]).payload, [from.state.latestBlockHash()])
    assert.deepEqual(proofOf(from, 2, [poolOf(0, 1)]).payload, [])
  })
})

describe('Calls about one pool', () => {
  const pool = { id: ID, validator: toValidatorIndex(0) }

  it('prove a validator as soon as the beacon chain has it', () => {
    const from = anchored([{ ether: 1 }, { ether: 1 }])
    const prove = (byte: string) => argsOf(from, { kind: 'prove', id: ID, publicKey: toPublicKey(`0x${byte.repeat(48)}`) })
    assert.deepEqual(prove('02'), [ID, from.timestamp, prove('02')?.[2], from.state.validator(toValidatorIndex(1))])
    assert.equal(prove('03'), undefined)
  })

  it('report an exit', () => {
    assert.equal(argsOf(anchored([{ ether: 32 }]), { kind: 'report', pool }), undefined)
    assert.equal(argsOf(anchored([{ ether: 32, exit: EPOCH + 5 }]), { kind: 'report', pool })?.[0], ID)
  })

  it('close a pool that is withdrawable and empty', () => {
    const close = (content: Content) => argsOf(anchored([content]), { kind: 'close', pool })?.[0]
    assert.equal(close({ ether: 0, exit: EPOCH + 1 }), undefined)
    assert.equal(close({ ether: 1, exit: EPOCH }), undefined)
    assert.equal(close({ ether: 0, exit: EPOCH }), ID)
    assert.equal(close({ ether: 0.999, exit: EPOCH }), ID)
  })
})

describe('Withdrawals from pools', () => {
  const askedOf = (from: AnchoredState, ether: bigint) => {
    const demand = { lacking: ether * ETHER, candidates: places(3, 0, 1, 2), shardCommitteePeriod: SHARD_COMMITTEE_PERIOD }
    const args = argsOf(from, { kind: 'withdraw', ...demand })
    return args && indicesOf(args[2])
  }
  const show = (from: AnchoredState, validator: number, request: { readonly asked: number; readonly isExit: boolean }) =>
    callWith(from, {
      kind: 'show',
      pool: { id: ID, validator: toValidatorIndex(validator) },
      asked: toEpoch(request.asked),
      isExit: request.isExit,
    })

  it('prove as many pools as it takes, in their order', () => {
    // The first candidate exits, and the last one is too young.
    const from = anchored([{ ether: 96 }, { ether: 96 }, { ether: 96, activation: EPOCH - 255 }, { ether: 96, exit: EPOCH + 9 }])
    assert.deepEqual(askedOf(from, 96n), [3, 0])
    assert.deepEqual(askedOf(from, 97n), [3, 0, 1])
    assert.deepEqual(askedOf(from, 500n), [3, 0, 1])
  })

  it('wait until a pool can give', () => {
    const young = { ether: 96, activation: EPOCH - 255 }
    assert.equal(askedOf(anchored([young, young, young, { ether: 96, activation: NEVER }]), 1n), undefined)
  })

  it('are shown by a younger state, the newest one of the validator', () => {
    const from = anchored([{ ether: 96 }, { ether: 96 }], [1, 0, 1, 0])
    assert.equal(show(from, 1, { asked: EPOCH, isExit: false }), undefined)
    const shown = show(from, 1, { asked: EPOCH - 1, isExit: false })
    assert.deepEqual([shown?.method, shown?.args[3]], ['showWithdrawal', from.state.pendingWithdrawal(2)])
    assert.equal(show(anchored([{ ether: 96 }, { ether: 96 }], [0]), 1, { asked: 1, isExit: false }), undefined)
  })

  it('are shown by the exit that was asked for', () => {
    assert.equal(show(anchored([{ ether: 96 }]), 0, { asked: 1, isExit: true }), undefined)
    assert.equal(show(anchored([{ ether: 96, exit: EPOCH + 9 }]), 0, { asked: 1, isExit: true })?.method, 'showExit')
  })
})

describe('A draw', () => {
  it('waits until the mix of its epoch is final', () => {
    const from = anchored([])
    assert.equal(argsOf(from, { kind: 'draw', places: 128, seedEpoch: toEpoch(EPOCH) }), undefined)
    const args = argsOf(from, { kind: 'draw', places: 128, seedEpoch: toEpoch(EPOCH - 1) })
    assert.deepEqual(args?.[2], from.state.randaoMix(toEpoch(EPOCH - 1)))
  })
})
