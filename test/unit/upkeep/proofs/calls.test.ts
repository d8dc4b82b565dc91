// States of the mainnet preset take ten times as long.
import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toEpoch, toPoolId, toPublicKey, toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import type { AnchoredState } from '#ethereum/proofs/anchored-state.ts'
import { openState } from '#ethereum/proofs/provable-state.ts'
import { ssz } from '#ethereum/ssz.ts'
import type { ProofCall } from '#upkeep/ports/proofs.ts'
import { buildProvenCall } from '#upkeep/proofs/calls.ts'
import type { PoolStatus } from '#upkeep/state/validators.ts'

const EPOCH = 1_000
const NEVER = Number.POSITIVE_INFINITY
const GWEI = 10n ** 9n
const ETHER = 10n ** 18n
const ID = toPoolId(7)
const CREDENTIALS = toRoot(`0x${'00'.repeat(32)}`)
/** The first bytes of the keys whose deposits of 96 ETH are in the entry queue. */
const QUEUE = [0x33, 0x22, 0x11]
const SHARD_COMMITTEE_PERIOD = 256

type Content = {
  readonly ether: number
  readonly activation?: number
  readonly exit?: number
  readonly slashed?: boolean
}

/** A state of epoch 1,000 with these validators. The first byte of a key is its validator's index, from 1. */
function anchored(
  validators: readonly Content[],
  withdrawals: readonly number[] = [],
  fork: 'fulu' | 'gloas' = 'fulu',
): AnchoredState {
  const type = ssz[fork].BeaconState as typeof ssz.fulu.BeaconState
  const view = type.defaultViewDU()
  view.slot = EPOCH * 32 + 5
  validators.forEach(({ ether, activation = 1, exit = NEVER, slashed = false }, i) => {
    const pubkey = new Uint8Array(48).fill(i + 1)
    const epochs = {
      activationEligibilityEpoch: 0,
      activationEpoch: activation,
      exitEpoch: exit,
      withdrawableEpoch: exit,
    }
    const record = {
      pubkey,
      withdrawalCredentials: new Uint8Array(32),
      effectiveBalance: ether * 1e9,
      slashed,
      ...epochs,
    }
    view.validators.push(ssz.phase0.Validator.toViewDU(record))
    view.balances.push(ether * 1e9)
  })

  for (const [i, validatorIndex] of withdrawals.entries()) {
    const entry = { validatorIndex, amount: BigInt(i + 1), withdrawableEpoch: EPOCH + i }
    view.pendingPartialWithdrawals.push(ssz.electra.PendingPartialWithdrawal.toViewDU(entry))
  }

  for (const byte of QUEUE) {
    const deposit = {
      ...ssz.electra.PendingDeposit.defaultValue(),
      pubkey: new Uint8Array(48).fill(byte),
      amount: 96e9,
    }
    view.pendingDeposits.push(ssz.electra.PendingDeposit.toViewDU(deposit))
  }

  view.finalizedCheckpoint.epoch = EPOCH - 2
  view.commit()

  const state = openState({ fork, bytes: type.serialize(view.toValue()), slotsPerEpoch: 32 })
  const zero = toRoot(`0x${'00'.repeat(32)}`)
  const header = {
    slot: toSlot(state.slot),
    proposerIndex: toValidatorIndex(0),
    parentRoot: zero,
    stateRoot: state.root,
    bodyRoot: zero,
  }
  return { state, header, timestamp: 1_700_000_000 }
}

const toIndices = (...indices: readonly number[]) => indices.map(toValidatorIndex)
const getIndices = (records: unknown) => (records as readonly { readonly index: number }[]).map(({ index }) => index)
/** The arguments of a call. Undefined while the state does not show what the contract wants to see. */
const getArgs = (from: AnchoredState, call: ProofCall) => buildProvenCall(from, call)?.args

describe('buildProvenCall: proveBalances', () => {
  const createQueued = (id: number, byte: string) => ({
    id: toPoolId(id),
    publicKey: toPublicKey(`0x${byte.repeat(48)}`),
    amount: 96n * GWEI,
  })

  const buildProof = (from: AnchoredState, changes: Partial<Extract<ProofCall, { kind: 'proveBalances' }>>) => {
    const about = {
      snapshotId: 20,
      timestamp: from.timestamp,
      first: 1,
      size: 9,
      validators: [],
      queued: [],
      credentials: CREDENTIALS,
    }
    return buildProvenCall(from, { kind: 'proveBalances', ...about, ...changes })
  }

  const getProof = (...given: Parameters<typeof buildProof>) =>
    buildProof(...given)?.args[3] as Readonly<Record<'balances' | 'queued' | 'deposits' | 'payload', unknown>>
  const from = anchored([{ ether: 96 }, { ether: 96 }])

  it('leaves out validators that came after the snapshot', () => {
    assert.deepEqual(
      getProof(from, { validators: toIndices(1, 2, 0) }).balances,
      from.state.proveBalances(toIndices(0, 1)),
    )
  })

  it('lists queued pools in the order of the deposit queue', () => {
    const { queued, deposits } = getProof(from, { queued: [createQueued(4, '11'), createQueued(5, '33')] })
    assert.deepEqual(queued, [5, 4])
    assert.deepEqual(deposits, from.state.provePendingDeposits([0, 2]))
  })

  it('returns a report first if a pool has left the queue', () => {
    const call = buildProof(from, { queued: [createQueued(4, '11'), createQueued(5, '02')] })
    assert.ok(call?.method === 'report')

    const [id, proof] = call.args
    assert.equal(id, 5)
    assert.deepEqual(proof.record, from.state.proveValidator(toValidatorIndex(1)))
  })

  it('throws if the state has neither a pool’s deposit nor its validator', () => {
    assert.throws(() => buildProof(from, { queued: [createQueued(4, '44')] }), {
      code: 'FAILED',
      message: /neither the deposit .* of pool 4$/,
    })
  })

  it('proves the latest block hash in the first call, from Gloas on', () => {
    const gloas = anchored([{ ether: 96 }], [], 'gloas')
    assert.deepEqual(getProof(gloas, { first: 1 }).payload, [gloas.state.proveLatestBlockHash()])
    assert.deepEqual(getProof(gloas, { first: 2 }).payload, [])
    assert.deepEqual(getProof(from, { first: 1 }).payload, [])
  })
})

describe('buildProvenCall: report', () => {
  const from = anchored([
    { ether: 32 },
    { ether: 32, exit: EPOCH + 1 },
    { ether: 1, exit: EPOCH },
    { ether: 0.999, exit: EPOCH },
    { ether: 32, exit: EPOCH + 1, slashed: true },
  ])
  /** Returns the validators for which the state shows at least so much. */
  const listProvable = (stage: PoolStatus['stage'], isSlashed = false) =>
    toIndices(0, 1, 2, 3, 4, 5).filter((validator) =>
      buildProvenCall(from, { kind: 'report', pool: { id: ID, validator }, minStatus: { stage, isSlashed } }),
    )

  it('returns a call only if the state shows at least the expected status', () => {
    assert.deepEqual(listProvable('indexed'), [0, 1, 2, 3, 4])
    assert.deepEqual(listProvable('exiting'), [1, 2, 3, 4])
    assert.deepEqual(listProvable('stopped'), [2, 3, 4])
    assert.deepEqual(listProvable('stopped', true), [4])
    assert.deepEqual(listProvable('closed'), [3])
  })
})

describe('buildProvenCall: withdrawals', () => {
  const listProvenValidators = (from: AnchoredState, ether: bigint) => {
    const demand = {
      shortfall: ether * ETHER,
      candidates: toIndices(3, 0, 1, 2),
      shardCommitteePeriod: SHARD_COMMITTEE_PERIOD,
    }
    const args = getArgs(from, { kind: 'withdraw', ...demand })
    return args && getIndices(args[2])
  }

  const buildConfirmation = (from: AnchoredState, validator: number, request: { readonly requestEpoch: number }) =>
    buildProvenCall(from, {
      kind: 'confirmWithdrawal',
      pool: { id: ID, validator: toValidatorIndex(validator) },
      requestEpoch: toEpoch(request.requestEpoch),
    })

  it('proves candidates in order until the shortfall is covered', () => {
    // The first candidate exits, and the last one is too young.
    const from = anchored([
      { ether: 96 },
      { ether: 96 },
      { ether: 96, activation: EPOCH - 255 },
      { ether: 96, exit: EPOCH + 9 },
    ])
    assert.deepEqual(listProvenValidators(from, 96n), [3, 0])
    assert.deepEqual(listProvenValidators(from, 97n), [3, 0, 1])
    assert.deepEqual(listProvenValidators(from, 500n), [3, 0, 1])
  })

  it('returns undefined while no pool can be withdrawn from', () => {
    const recent = { ether: 96, activation: EPOCH - 255 }
    assert.equal(
      listProvenValidators(anchored([recent, recent, recent, { ether: 96, activation: NEVER }]), 1n),
      undefined,
    )
  })

  it('confirms the validator’s newest pending withdrawal, from a state of a later epoch', () => {
    const from = anchored([{ ether: 96 }, { ether: 96 }], [1, 0, 1, 0])
    assert.equal(buildConfirmation(from, 1, { requestEpoch: EPOCH }), undefined)

    const confirmation = buildConfirmation(from, 1, { requestEpoch: EPOCH - 1 })
    assert.equal(confirmation?.method, 'confirmWithdrawal')
    assert.deepEqual(confirmation?.args[3], from.state.provePendingWithdrawal(2))
    assert.equal(buildConfirmation(anchored([{ ether: 96 }, { ether: 96 }], [0]), 1, { requestEpoch: 1 }), undefined)
  })
})

describe('buildProvenCall: draw', () => {
  it('returns undefined until an epoch after the seed’s is finalized', () => {
    const from = anchored([])
    assert.equal(getArgs(from, { kind: 'draw', maxCandidates: 128, seedEpoch: toEpoch(EPOCH - 2) }), undefined)

    const [proof] = getArgs(from, { kind: 'draw', maxCandidates: 128, seedEpoch: toEpoch(EPOCH - 3) }) as unknown as [
      Readonly<Record<string, unknown>>,
    ]
    assert.deepEqual(proof.randao, from.state.proveRandaoMix(toEpoch(EPOCH - 3)))
    assert.deepEqual(proof.finality, from.state.proveFinalizedEpoch())
  })
})
