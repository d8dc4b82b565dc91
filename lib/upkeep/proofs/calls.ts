import type { MethodArgs } from '#client/abi/typed-calls.ts'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import type { Call } from '#contracts/ports.ts'
import { type AnchoredState, FAR_FUTURE_EPOCH, getStateEpoch, toStateArgs } from '#ethereum/proofs/anchored-state.ts'
import { type ProofCall, ProofsError, type ProvenPool } from '../ports/proofs.ts'
import { computePoolStatus, isAheadOf } from '../state/validators.ts'

type ProofCallOf<Kind extends ProofCall['kind']> = Extract<ProofCall, { readonly kind: Kind }>

/**
 * Builds a call with its proof from a beacon state. Returns undefined if the state does not show yet what the contract
 * requires.
 * @throws ProofsError if it never will.
 */
export function buildProvenCall(anchored: AnchoredState, call: ProofCall): Call | undefined {
  switch (call.kind) {
    case 'draw':
      return buildDraw(anchored, call)
    case 'report':
      return buildReportIfShown(anchored, call)
    case 'exit':
      return { contract: 'poolWithdrawals', method: 'exitPool', args: toPoolArgs(anchored, call.pool) }
    case 'proveBalances':
      return buildProveBalances(anchored, call)
    case 'proveSlashings':
      return buildProveSlashings(anchored, call)
    case 'withdraw':
      return buildWithdrawFromPools(anchored, call)
    case 'confirmWithdrawal':
      return buildConfirmWithdrawal(anchored, call)
  }
}

/**
 * Builds the call that selects a cluster at random, seeded by the RANDAO mix of `seedEpoch`. The state must have
 * finalized a later epoch, so that the mix can no longer change.
 */
function buildDraw(anchored: AnchoredState, { seedEpoch, maxCandidates }: ProofCallOf<'draw'>): Call | undefined {
  const finality = anchored.state.proveFinalizedEpoch()
  if (finality.epoch <= seedEpoch) return undefined

  const proof = {
    timestamp: anchored.timestamp,
    state: toStateArgs(anchored),
    randao: anchored.state.proveRandaoMix(seedEpoch),
    finality,
  }
  return { contract: 'clusters', method: 'draw', args: [proof, maxCandidates] }
}

function buildReportIfShown(anchored: AnchoredState, { pool, minStatus }: ProofCallOf<'report'>): Call | undefined {
  if (pool.validator >= anchored.state.validatorCount) return undefined

  const { slashed, exitEpoch, withdrawableEpoch } = anchored.state.proveValidator(pool.validator).validator
  const epochs = { exitEpoch: toEpochOrInfinity(exitEpoch), withdrawableEpoch: toEpochOrInfinity(withdrawableEpoch) }
  const status = computePoolStatus(
    { ...epochs, slashed, balance: anchored.state.getBalance(pool.validator) },
    Number(getStateEpoch(anchored)),
  )
  return isAheadOf(minStatus, status) ? undefined : buildReport(anchored, pool)
}

const toEpochOrInfinity = (epoch: bigint): number =>
  epoch === FAR_FUTURE_EPOCH ? Number.POSITIVE_INFINITY : Number(epoch)

const buildReport = (anchored: AnchoredState, pool: ProvenPool): Call => ({
  contract: 'pools',
  method: 'report',
  args: toPoolArgs(anchored, pool),
})

/**
 * Builds one call of a balance proof. A pool with a known validator index is proven by its balance, and a `queued` pool
 * by its entry in `pending_deposits`. If a queued pool has become a validator, this returns the `report` that tells the
 * contracts its index instead, and the caller asks again afterwards.
 */
function buildProveBalances(
  anchored: AnchoredState,
  { snapshotId, first, size, validators, queued, credentials }: ProofCallOf<'proveBalances'>,
): Call {
  const { state } = anchored
  const entries = []

  for (const { id, publicKey, amount } of queued) {
    const validator = state.findValidatorIndex(publicKey)
    if (validator !== undefined) return buildReport(anchored, { id, validator })

    const position = state.findDepositPosition({ publicKey, withdrawalCredentials: credentials, amount })
    if (position === undefined)
      throw new ProofsError('FAILED', `the state has neither the deposit nor the validator of pool ${id}`, { id })
    entries.push({ id, position })
  }

  // From Gloas on, the first call of a balance proof must show that the payload of the state's block arrived. Otherwise
  // that block's withdrawals would have left the validators without reaching the staking contract.
  const blockHash = first === 1 ? state.proveLatestBlockHash() : undefined
  const proof = {
    state: toStateArgs(anchored),
    // For a validator that is newer than this state, the contract uses the deposited amount.
    balances: state.proveBalances(validators.filter((index) => index < state.validatorCount)),
    queued: entries.toSorted((a, b) => a.position - b.position).map(({ id }) => id),
    deposits: state.provePendingDeposits(entries.map(({ position }) => position)),
    payload: blockHash === undefined ? [] : [blockHash],
  }
  return { contract: 'accounting', method: 'proveBalances', args: [snapshotId, first, size, proof] }
}

function buildProveSlashings(anchored: AnchoredState, { snapshotId }: ProofCallOf<'proveSlashings'>): Call {
  const { leaves, branch } = anchored.state.proveSlashings()
  return { contract: 'accounting', method: 'proveSlashings', args: [snapshotId, toStateArgs(anchored), leaves, branch] }
}

/**
 * Builds the call that asks validators for the ETH that withdrawal requests lack. The contract goes through the
 * candidates in order, so the proof includes all of them up to the one at which the balances cover the shortfall.
 * Validators that are exiting or too young to exit are included, but add nothing.
 */
function buildWithdrawFromPools(
  anchored: AnchoredState,
  { shortfall, candidates, shardCommitteePeriod }: ProofCallOf<'withdraw'>,
): Call | undefined {
  const epoch = getStateEpoch(anchored)
  // The contract stops expecting a partial withdrawal soon after it is due. If the beacon chain is even later, the
  // shortfall includes ETH that is still on its way.
  const candidateIndices = new Set(candidates.map(BigInt))
  const hasLateWithdrawal = anchored.state.pendingWithdrawals.some(
    ({ validatorIndex, withdrawableEpoch }) => withdrawableEpoch <= epoch && candidateIndices.has(validatorIndex),
  )
  if (hasLateWithdrawal) return undefined

  let remaining = shortfall
  let count = 0

  for (const [position, index] of candidates.entries()) {
    if (remaining <= 0n) break

    const { activationEpoch, exitEpoch } = anchored.state.proveValidator(index).validator
    if (exitEpoch !== FAR_FUTURE_EPOCH || activationEpoch + BigInt(shardCommitteePeriod) > epoch) continue
    remaining -= anchored.state.getBalance(index) * WEI_PER_GWEI
    count = position + 1
  }

  if (count === 0) return undefined

  const selected = candidates.slice(0, count)
  const args = [
    anchored.timestamp,
    toStateArgs(anchored),
    selected.map((index) => anchored.state.proveValidator(index)),
    anchored.state.proveBalances(selected),
  ] as const
  return { contract: 'poolWithdrawals', method: 'withdrawFromPools', args }
}

/**
 * Builds the proof that the beacon chain has queued a pool's partial withdrawal, since it drops invalid requests
 * silently. The state must be from a later epoch than the request.
 */
function buildConfirmWithdrawal(
  anchored: AnchoredState,
  { pool, requestEpoch }: ProofCallOf<'confirmWithdrawal'>,
): Call | undefined {
  if (getStateEpoch(anchored) <= requestEpoch) return undefined

  // The last entry is the newest one.
  const position = anchored.state.pendingWithdrawals.findLastIndex(
    ({ validatorIndex }) => validatorIndex === BigInt(pool.validator),
  )
  if (position === -1) return undefined

  const args = [
    pool.id,
    anchored.timestamp,
    toStateArgs(anchored),
    anchored.state.provePendingWithdrawal(position),
  ] as const
  return { contract: 'poolWithdrawals', method: 'confirmWithdrawal', args }
}

/** Returns a pool's id and its `PoolProof` (contracts/types/Proofs.sol). */
const toPoolArgs = (anchored: AnchoredState, { id, validator }: ProvenPool): MethodArgs<'pools', 'report'> => [
  id,
  {
    timestamp: anchored.timestamp,
    state: toStateArgs(anchored),
    record: anchored.state.proveValidator(validator),
    balance: anchored.state.proveBalances([validator]),
  },
]
