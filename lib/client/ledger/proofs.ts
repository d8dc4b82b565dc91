// The balance proofs and the wind-down: the points from which the share price is known.
import type { Log } from 'ethers'
import { compareLogs } from '#rpc/logs.ts'
import { createContradictionError } from '#rpc/missing-logs.ts'
import type { Network } from '../network.ts'
import type { LogSource } from './source.ts'
import { readProof } from './topics.ts'

/** A balance proof books its result, then pays requests, and then completes. */
export type Proof = { readonly booked: Log; readonly completed: Log }

export type Milestones = {
  /** All balance proofs, the oldest first. */
  readonly proofs: readonly Proof[]
  /** The log of the wind-down, if there was one. */
  readonly declared: Log | undefined
}

/** What the state says about them. */
type MilestoneCounts = {
  readonly historyLength: bigint
  readonly lastProvenSnapshotId: bigint
  readonly isWoundDown: boolean
}

export function readMilestoneLogs({ addresses }: Network, source: LogSource): Promise<readonly Log[]> {
  const { booked, proof, declared } = source.topics
  const address = [addresses.stakingPool, addresses.accounting, addresses.windDown]
  return source.read({ address, topics: [[booked, proof, declared]] })
}

/** @throws ChainError HISTORY_PRUNED if the logs lack a proof or the wind-down. */
export function toMilestones({ topics }: LogSource, logs: readonly Log[], state: MilestoneCounts): Milestones {
  const select = (topic: string) => logs.filter((log) => log.topics[0] === topic)
  const bookings = select(topics.booked)
  const completions = select(topics.proof)
  const [declared] = select(topics.declared)

  const proofs = completions.map((completed, index) => {
    const booked = bookings[index]
    if (booked?.transactionHash !== completed.transactionHash || compareLogs(booked, completed) > 0)
      throw createContradictionError('a proof’s booking')
    return { booked, completed }
  })

  const last = completions.at(-1)
  const isComplete =
    bookings.length === completions.length &&
    // The contract's history leaves out the proofs of a slashing pause.
    BigInt(completions.filter((log) => !readProof(log).isSlashingPaused).length) === state.historyLength &&
    (last === undefined ? 0n : BigInt(readProof(last).snapshot)) === state.lastProvenSnapshotId &&
    (declared !== undefined) === state.isWoundDown
  if (!isComplete) throw createContradictionError('the number of proofs')
  return { proofs, declared }
}
