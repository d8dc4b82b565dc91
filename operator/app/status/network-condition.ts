import { toBoundedCount } from '#client/network.ts'
import { MAX_IDS } from '#client/rules/network-state.ts'
import type { Clock } from '#common/clock.ts'
import { readPackedPools } from '#contracts/packed-pools.ts'
import type { Contracts, GasFunds } from '#contracts/ports.ts'
import { getEpochAt, type SlotSchedule } from '#ethereum/spec/slots.ts'
import { ChainError } from '#rpc/errors.ts'
import { getMaxProofAge, getPeriodSeconds } from '#upkeep/state/periods.ts'
import { findGasNeeds, type GasNeeds } from '#upkeep/tasks/gas-needs.ts'
import { isLivePool } from '#upkeep/tasks/pools.ts'
import { getProofUrgency } from '#upkeep/tasks/proof-gas.ts'

/** How the whole network is doing, according to its contracts. Only findings use it, so it decides nothing. */
export type NetworkCondition = {
  readonly isWoundDown: boolean
  /** Whether the wind-down came during a slashing pause. */
  readonly areBondsBurned: boolean
  readonly isSlashingPaused: boolean
  /** Whether any pool has ever deposited. */
  readonly hasLaunched: boolean
  /** The slashed pools whose correlation penalty is still to come, with the epoch that shows it. */
  readonly slashedPools: readonly { readonly poolId: number; readonly penaltyEpoch: number }[]
  /** Set while the last balance proof is too old. */
  readonly lateProof: LateProof | undefined
}

type LateProof = {
  /** Both times are Unix milliseconds. */
  readonly lastProofAt: number
  readonly windDownFrom: number
  /** Set if this operator cannot afford to start a proof, and a moderate top-up or higher limits would help. */
  readonly gasNeeds?: GasNeeds | undefined
}

type Sources = {
  readonly contracts: Pick<Contracts, 'read' | 'chain' | 'parameters'>
  readonly spec: SlotSchedule
  readonly clock: Pick<Clock, 'now'>
  readonly getGasFunds: () => Promise<GasFunds>
}

/** On mainnet, operators send a balance proof every second day at the latest, except during a slashing pause. */
const LATE_PROOF_SECONDS = 3 * 86_400
/** A proof that is due may wait seven hours for a long shot, so it is never late before this much time has passed. */
const GRACE_SECONDS = 12 * 3_600
/** Slashings between two snapshots share a serial number, so the pools are reread while a penalty is pending. */
const REREAD_POOLS_MS = 10 * 60_000

/** Returns a function that reads the network's condition. That function throws `ChainError`. */
export function createConditionReader(sources: Sources): () => Promise<NetworkCondition> {
  const { contracts } = sources
  const readSlashedPools = createSlashedPoolsReader(sources)
  const readGasNeeds = createGasNeedsReader(sources)

  return async () => {
    const isWoundDown = await contracts.read({ contract: 'stakingPool', method: 'isWoundDown', args: [] })
    const isSlashingPaused = await contracts.read({ contract: 'stakingPool', method: 'isSlashingPaused', args: [] })
    const slashedPools = await readSlashedPools()
    const late = isWoundDown ? undefined : await readLateProof(sources, isSlashingPaused)
    return {
      isWoundDown,
      areBondsBurned: isWoundDown && (await hasLastProofPaused(contracts)),
      isSlashingPaused,
      hasLaunched: (await contracts.read({ contract: 'pools', method: 'firstDepositAt', args: [] })) > 0n,
      slashedPools,
      lateProof: late && {
        ...late,
        gasNeeds: await readGasNeeds(late, slashedPools.length > 0).catch(ignoreNodeFailure),
      },
    }
  }
}

/** A wind-down clears `isSlashingPaused`, but the last balance proof still shows whether the pause was on. */
async function hasLastProofPaused(contracts: Sources['contracts']): Promise<boolean> {
  const pausedAt = await contracts.read({ contract: 'accounting', method: 'lastPausedAt', args: [] })
  return pausedAt === (await contracts.read({ contract: 'stakingPool', method: 'lastProofAt', args: [] }))
}

/** The advice on gas needs more of the node than the news does, and must not withhold the news if that fails. */
function ignoreNodeFailure(error: unknown): undefined {
  if (!(error instanceof ChainError)) throw error
}

async function readLateProof({ contracts, clock }: Sources, isSlashingPaused: boolean): Promise<LateProof | undefined> {
  const lastProofAt = Number(await contracts.read({ contract: 'stakingPool', method: 'lastProofAt', args: [] })) * 1_000
  const lateAfter = Math.max(LATE_PROOF_SECONDS, getMaxProofAge({ contracts }, isSlashingPaused) + GRACE_SECONDS)
  const maxAgeMs = Math.min(lateAfter, getPeriodSeconds({ contracts }, 'staleAfter')) * 1_000
  if (clock.now() - lastProofAt <= maxAgeMs) return undefined

  const windDownFrom = await contracts.read({ contract: 'windDown', method: 'declarableFrom', args: [] })
  return { lastProofAt, windDownFrom: Number(windDownFrom) * 1_000 }
}

/**
 * Returns a function that reads what this operator lacks to send the late proof in its own turn. It has no beacon
 * node to ask for balances, so it counts `proveSlashings` whenever a slashed pool awaits its penalty.
 */
function createGasNeedsReader({ contracts, spec: { slotsPerEpoch }, clock, getGasFunds }: Sources) {
  let known = { pools: 0, readAt: Number.NEGATIVE_INFINITY }

  return async ({ lastProofAt }: LateProof, needsSlashings: boolean): Promise<GasNeeds | undefined> => {
    if (clock.now() - known.readAt >= REREAD_POOLS_MS)
      known = { pools: (await readAllPools(contracts)).filter(isLivePool).length, readAt: clock.now() }

    const urgency = getProofUrgency({ contracts }, { age: (clock.now() - lastProofAt) / 1_000, changesPause: false })
    const plan = {
      pools: known.pools,
      unprovenPools: known.pools,
      stateSlot: undefined,
      // The last turn of an epoch has the least time, so what suffices there suffices in any turn.
      headSlot: slotsPerEpoch - 1,
      slotsPerEpoch,
      urgency: urgency.proof,
      needsSlashings,
      changesPause: false,
      isWindDownNear: false,
    }
    return findGasNeeds(plan, await getGasFunds(), urgency.snapshot)
  }
}

async function readAllPools(contracts: Sources['contracts']) {
  const lastId = await contracts.read({ contract: 'pools', method: 'lastPoolId', args: [] })
  return readPackedPools(contracts, toBoundedCount(lastId, MAX_IDS))
}

/** An operator follows only its own pools, so it reads all the others only when a slashing has been reported. */
function createSlashedPoolsReader({ contracts, spec, clock }: Sources) {
  let known = { serial: 0n, readAt: 0, pools: [] as NetworkCondition['slashedPools'] }
  const listPending = () => known.pools.filter(({ penaltyEpoch }) => getEpochAt(spec, clock.now()) < penaltyEpoch)

  return async (): Promise<NetworkCondition['slashedPools']> => {
    const serial = await contracts.read({ contract: 'pools', method: 'lastSlashingSerial', args: [] })
    const mayBeIncomplete = listPending().length > 0 && clock.now() - known.readAt >= REREAD_POOLS_MS
    if (serial === known.serial && !mayBeIncomplete) return listPending()

    const all = await readAllPools(contracts)
    const pools = all.flatMap(({ id, penaltyEpoch }) => (penaltyEpoch > 0 ? { poolId: id, penaltyEpoch } : []))
    known = { serial, readAt: clock.now(), pools }
    return listPending()
  }
}
