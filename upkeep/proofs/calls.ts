import { WEI_PER_GWEI } from '../../client/amounts.ts'
import { type AnchoredState, epochOf, FAR_FUTURE_EPOCH, stateArgs } from '../../ethereum/proofs/anchored-state.ts'
import { FIRST_DEPOSIT } from '../core/network.ts'
import type { Call } from '../core/ports/chain.ts'
import type { CountedPool, ProofCall, ProvenPool } from '../core/ports/proofs.ts'

type Of<Kind extends ProofCall['kind']> = Extract<ProofCall, { readonly kind: Kind }>

/**
 * Returns the call with its proof. Undefined while the state does not show what the contract wants
 * to see.
 */
export function callWith(from: AnchoredState, call: ProofCall): Call | undefined {
  switch (call.kind) {
    case 'draw':
      return draw(from, call)
    case 'prove':
      return prove(from, call)
    case 'fill':
      return { contract: 'pools', method: 'fill', args: recordArgs(from, call.pool) }
    case 'report':
      return report(from, call)
    case 'idle':
    case 'stuck':
      return exit(from, call)
    case 'close':
      return close(from, call)
    case 'count':
      return count(from, call)
    case 'withdraw':
      return withdraw(from, call)
    case 'show':
      return show(from, call)
  }
}

/** The mix can change until its epoch is over. */
function draw(from: AnchoredState, { seedEpoch, places }: Of<'draw'>): Call | undefined {
  if (epochOf(from) <= seedEpoch) return undefined
  const args = [from.timestamp, stateArgs(from), from.state.randaoMix(seedEpoch), places]
  return { contract: 'clusters', method: 'draw', args }
}

function prove(from: AnchoredState, { id, publicKey }: Of<'prove'>): Call | undefined {
  const validator = from.state.indexOf(publicKey)
  if (validator === undefined) return undefined
  return { contract: 'pools', method: 'prove', args: recordArgs(from, { id, validator }) }
}

function report(from: AnchoredState, { pool }: Of<'report'>): Call | undefined {
  if (from.state.validator(pool.validator).validator.exitEpoch === FAR_FUTURE_EPOCH) return undefined
  return { contract: 'pools', method: 'report', args: recordArgs(from, pool) }
}

/**
 * Returns the call that makes a pool exit. The contract compares two proofs of an idle pool's
 * balance. For a stuck pool, it checks what ETH is still to come.
 */
function exit(from: AnchoredState, { kind, pool }: Of<'idle' | 'stuck'>): Call {
  const args = [pool.id, from.timestamp, stateArgs(from), from.state.balances([pool.validator])]
  return { contract: 'poolWithdrawals', method: kind === 'idle' ? 'exitIdle' : 'exitStuck', args }
}

/** The validator has less than 1 ETH, and may have given the rest back. */
function close(from: AnchoredState, { pool }: Of<'close'>): Call | undefined {
  const { withdrawableEpoch } = from.state.validator(pool.validator).validator
  if (withdrawableEpoch > epochOf(from) || from.state.balanceOf(pool.validator) >= FIRST_DEPOSIT) return undefined
  return { contract: 'counts', method: 'close', args: [...recordArgs(from, pool), from.state.balances([pool.validator])] }
}

function count(from: AnchoredState, { snapshotId, first, size, pools }: Of<'count'>): Call {
  const { state } = from
  // The contract asks for the record of a pool whose ETH it has not seen arrive, unless these
  // balances show the arrival.
  const isAwaited = ({ validator, sent, arrived }: CountedPool): boolean =>
    (arrived === 0 || arrived > snapshotId) && 16n * state.balanceOf(validator) < 15n * sent
  const blockHash = first === 1 ? state.latestBlockHash() : undefined
  const proof = {
    state: stateArgs(from),
    balances: state.balances(pools.map(({ validator }) => validator)),
    records: pools.filter(isAwaited).map(({ validator }) => state.validator(validator)),
    payload: blockHash === undefined ? [] : [blockHash],
  }
  return { contract: 'counts', method: 'count', args: [snapshotId, first, size, proof] }
}

/** Asks as many pools as it takes. */
function withdraw(from: AnchoredState, { lacking, candidates, shardCommitteePeriod }: Of<'withdraw'>): Call | undefined {
  const epoch = epochOf(from)
  let left = lacking
  let last = 0
  for (const [place, index] of candidates.entries()) {
    if (left <= 0n) break
    const { activationEpoch, exitEpoch } = from.state.validator(index).validator
    if (exitEpoch !== FAR_FUTURE_EPOCH || activationEpoch + BigInt(shardCommitteePeriod) > epoch) continue
    left -= from.state.balanceOf(index) * WEI_PER_GWEI
    last = place + 1
  }
  if (last === 0) return undefined
  const asked = candidates.slice(0, last)
  const args = [from.timestamp, stateArgs(from), asked.map((index) => from.state.validator(index)), from.state.balances(asked)]
  return { contract: 'poolWithdrawals', method: 'withdrawFromPools', args }
}

/** The state has to be younger than the request. */
function show(from: AnchoredState, { pool, asked, isExit }: Of<'show'>): Call | undefined {
  if (epochOf(from) <= asked) return undefined
  if (isExit) {
    const { exitEpoch } = from.state.validator(pool.validator).validator
    return exitEpoch === FAR_FUTURE_EPOCH ? undefined : { contract: 'poolWithdrawals', method: 'showExit', args: recordArgs(from, pool) }
  }
  // The last entry is the newest one.
  const position = from.state.pendingWithdrawals.findLastIndex(({ validatorIndex }) => validatorIndex === BigInt(pool.validator))
  if (position === -1) return undefined
  const args = [pool.id, from.timestamp, stateArgs(from), from.state.pendingWithdrawal(position)]
  return { contract: 'poolWithdrawals', method: 'showWithdrawal', args }
}

/** Returns a pool's record as all calls take it that are about one pool. */
const recordArgs = (from: AnchoredState, { id, validator }: ProvenPool): readonly unknown[] => [
  id,
  from.timestamp,
  stateArgs(from),
  from.state.validator(validator),
]
