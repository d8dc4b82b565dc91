// States of the mainnet preset take ten times as long.
import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toEpoch, toPoolId, toPublicKey, toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import type { AnchoredState } from '#ethereum/proofs/anchored-state.ts'
import { openState } from '#ethereum/proofs/provable-state.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { ssz } from '#ethereum/ssz.ts'
import { at } from '#test/support/at.ts'
import type { ProofCall } from '#upkeep/ports/proofs.ts'
import { buildProvenCall } from '#upkeep/proofs/calls.ts'
import type { PoolStatus } from '#upkeep/state/validators.ts'

const EPOCH = 1_000
const NEVER = Number.POSITIVE_INFINITY
const GWEI = 10n ** 9n
const ETHER = 10n ** 18n
const ID = toPoolId(7)
const CREDENTIALS = toRoot(`0x${'00'.repeat(32)}`)
/** Every state has three deposits of 96 ETH in its entry queue. Each of their keys repeats one of these bytes. */
const QUEUE = [0x33, 0x22, 0x11]
const SHARD_COMMITTEE_PERIOD = 256
/** The first epoch of activation that makes a validator too young to withdraw. */
const TOO_RECENT = EPOCH - SHARD_COMMITTEE_PERIOD + 1

/** `activation` and `exit` are epochs. By default a validator has been active for long, and does not exit. */
type Validator = {
  readonly ether: number
  readonly activation?: number
  readonly exit?: number
  readonly slashed?: boolean
}
type StateOptions = {
  /** The validator index of each pending partial withdrawal. */
  readonly withdrawals?: readonly number[]
  readonly fork?: 'fulu' | 'gloas'
}

/** Returns a state of epoch 1,000, in which epoch 998 is finalized. Each byte of a validator's key is its index plus 1. */
function createState(
  validators: readonly Validator[],
  { withdrawals = [], fork = 'fulu' }: StateOptions = {},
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
const ACTIVE: Validator = { ether: 96 }

describe('buildProvenCall for a balance proof', () => {
  type Request = Extract<ProofCall, { kind: 'proveBalances' }>
  const withTwoValidators = createState([ACTIVE, ACTIVE])

  /** Returns a pool that the contract believes to be in the entry queue. Its key repeats `keyByte`. */
  const queuedPool = (id: number, keyByte: number) => ({
    id: toPoolId(id),
    publicKey: toPublicKey(bytesToHex(new Uint8Array(48).fill(keyByte))),
    amount: 96n * GWEI,
  })

  const buildCall = (anchored: AnchoredState, changes: Partial<Request>) =>
    buildProvenCall(anchored, {
      kind: 'proveBalances',
      snapshotId: 20,
      timestamp: anchored.timestamp,
      first: 1,
      size: 9,
      validators: [],
      queued: [],
      credentials: CREDENTIALS,
      ...changes,
    })

  /** Returns the last argument of `proveBalances`. */
  const buildProof = (anchored: AnchoredState, changes: Partial<Request>) =>
    buildCall(anchored, changes)?.args[3] as Readonly<Record<'balances' | 'queued' | 'deposits' | 'payload', unknown>>

  it('leaves out validator 2, which the snapshot’s state does not have yet', () => {
    const { balances } = buildProof(withTwoValidators, { validators: toIndices(1, 2, 0) })

    assert.deepEqual(balances, withTwoValidators.state.proveBalances(toIndices(0, 1)))
  })

  it('lists queued pools, and proves their deposits, in the order of the entry queue', () => {
    const lastInQueue = queuedPool(4, at(QUEUE, 2))
    const firstInQueue = queuedPool(5, at(QUEUE, 0))

    const { queued, deposits } = buildProof(withTwoValidators, { queued: [lastInQueue, firstInQueue] })

    assert.deepEqual(queued, [firstInQueue.id, lastInQueue.id])
    assert.deepEqual(deposits, withTwoValidators.state.provePendingDeposits([0, 2]))
  })

  it('returns a report instead if a queued pool has become a validator', () => {
    const validator = toValidatorIndex(1)
    const stillQueued = queuedPool(4, at(QUEUE, 2))
    const activated = queuedPool(5, validator + 1)

    const call = buildCall(withTwoValidators, { queued: [stillQueued, activated] })

    assert.ok(call?.method === 'report')
    const [poolId, proof] = call.args
    assert.equal(poolId, activated.id)
    assert.deepEqual(proof.record, withTwoValidators.state.proveValidator(validator))
  })

  it('throws if the state has neither a pool’s deposit nor its validator', () => {
    const withUnknownKey = queuedPool(4, 0x44)

    assert.throws(() => buildCall(withTwoValidators, { queued: [withUnknownKey] }), {
      code: 'FAILED',
      message: /neither the deposit .* of pool 4$/,
    })
  })

  const inGloas = createState([ACTIVE], { fork: 'gloas' })

  it('proves the latest block hash in the call that begins with pool 1, from Gloas on', () => {
    assert.deepEqual(buildProof(inGloas, { first: 1 }).payload, [inGloas.state.proveLatestBlockHash()])
  })

  it('proves no block hash in a later call', () => {
    assert.deepEqual(buildProof(inGloas, { first: 2 }).payload, [])
  })

  it('proves no block hash before Gloas', () => {
    assert.deepEqual(buildProof(withTwoValidators, { first: 1 }).payload, [])
  })
})

describe('buildProvenCall for a report of a pool’s status', () => {
  const validators: Readonly<Record<string, Validator>> = {
    active: { ether: 32 },
    exiting: { ether: 32, exit: EPOCH + 1 },
    exited: { ether: 1, exit: EPOCH },
    withdrawn: { ether: 0.999, exit: EPOCH },
    slashed: { ether: 32, exit: EPOCH + 1, slashed: true },
  }
  const anchored = createState(Object.values(validators))
  const namesByIndex = [...Object.keys(validators), 'not in the state']

  for (const { stage, isSlashed = false, provable } of [
    { stage: 'indexed', provable: ['active', 'exiting', 'exited', 'withdrawn', 'slashed'] },
    { stage: 'exiting', provable: ['exiting', 'exited', 'withdrawn', 'slashed'] },
    { stage: 'stopped', provable: ['exited', 'withdrawn', 'slashed'] },
    { stage: 'stopped', isSlashed: true, provable: ['slashed'] },
    { stage: 'closed', provable: ['withdrawn'] },
  ] satisfies (Partial<PoolStatus> & { provable: string[] })[]) {
    it(`proves "at least ${stage}${isSlashed ? ', and slashed' : ''}" only for these validators: ${provable.join(', ')}`, () => {
      const minStatus = { stage, isSlashed }

      const withCall = namesByIndex.filter((_, index) =>
        buildProvenCall(anchored, { kind: 'report', pool: { id: ID, validator: toValidatorIndex(index) }, minStatus }),
      )

      assert.deepEqual(withCall, provable)
    })
  }
})

describe('buildProvenCall for a withdrawal from pools of 96 ETH, whose candidates are the validators 3, 0, 1 and 2', () => {
  const tooYoung = { ether: 96, activation: TOO_RECENT }
  const exiting = { ether: 96, exit: EPOCH + 9 }

  const buildCall = (anchored: AnchoredState, shortfallEther: bigint) =>
    buildProvenCall(anchored, {
      kind: 'withdraw',
      shortfall: shortfallEther * ETHER,
      candidates: toIndices(3, 0, 1, 2),
      shardCommitteePeriod: SHARD_COMMITTEE_PERIOD,
    })

  // Validator 3 gives nothing, but the contract skips a candidate only if it sees its record.
  const anchored = createState([ACTIVE, ACTIVE, tooYoung, exiting])

  for (const { title, shortfallEther, proven } of [
    { title: 'proves candidates only up to the first that covers the shortfall', shortfallEther: 96n, proven: [3, 0] },
    { title: 'proves one more candidate for a shortfall above one pool', shortfallEther: 97n, proven: [3, 0, 1] },
    {
      title: 'leaves out a last candidate that is too young, even if more is needed',
      shortfallEther: 500n,
      proven: [3, 0, 1],
    },
  ]) {
    it(title, () => {
      const records = buildCall(anchored, shortfallEther)?.args[2] as readonly { readonly index: number }[]

      const provenIndices = records.map(({ index }) => index)
      assert.deepEqual(provenIndices, proven)
    })
  }

  it('returns undefined while every candidate is too young or not active', () => {
    const withoutMaturePool = createState([tooYoung, tooYoung, tooYoung, { ether: 96, activation: NEVER }])

    assert.equal(buildCall(withoutMaturePool, 1n), undefined)
  })
})

describe('buildProvenCall for the confirmation of validator 1’s withdrawal', () => {
  const buildCall = (anchored: AnchoredState, { requestEpoch }: { readonly requestEpoch: number }) =>
    buildProvenCall(anchored, {
      kind: 'confirmWithdrawal',
      pool: { id: ID, validator: toValidatorIndex(1) },
      requestEpoch: toEpoch(requestEpoch),
    })
  const withdrawals = [1, 0, 1, 0]
  const anchored = createState([ACTIVE, ACTIVE], { withdrawals })

  it('proves the newest of that validator’s pending withdrawals', () => {
    const call = buildCall(anchored, { requestEpoch: EPOCH - 1 })

    assert.equal(call?.method, 'confirmWithdrawal')
    assert.deepEqual(call?.args[3], anchored.state.provePendingWithdrawal(withdrawals.lastIndexOf(1)))
  })

  it('returns undefined while the state is still of the request’s epoch', () => {
    assert.equal(buildCall(anchored, { requestEpoch: EPOCH }), undefined)
  })

  it('returns undefined if only another validator has a pending withdrawal', () => {
    const withOthersWithdrawal = createState([ACTIVE, ACTIVE], { withdrawals: [0] })

    assert.equal(buildCall(withOthersWithdrawal, { requestEpoch: 1 }), undefined)
  })
})

describe('buildProvenCall for a draw', () => {
  const FINALIZED_EPOCH = EPOCH - 2
  const anchored = createState([])
  const buildCall = (seedEpoch: number) =>
    buildProvenCall(anchored, { kind: 'draw', maxCandidates: 128, seedEpoch: toEpoch(seedEpoch) })

  it('returns undefined until an epoch after the seed’s is finalized', () => {
    assert.equal(buildCall(FINALIZED_EPOCH), undefined)
  })

  it('proves the seed’s RANDAO mix and the finalized epoch once a later epoch is finalized', () => {
    const seedEpoch = toEpoch(FINALIZED_EPOCH - 1)

    const proof = buildCall(seedEpoch)?.args[0] as Readonly<Record<'randao' | 'finality', unknown>>

    assert.deepEqual(proof.randao, anchored.state.proveRandaoMix(seedEpoch))
    assert.deepEqual(proof.finality, anchored.state.proveFinalizedEpoch())
  })
})
