import { type Conditions, computeEffectiveRewards, computeTokenYield } from '#client/economics/assumptions.ts'
import { computeGasCost, PEER_GAS } from '#client/economics/gas.ts'

/** One step of a bond curve or a reward curve: `value` holds from the key numbered `from` on. */
type Curve = readonly (readonly [from: number, value: number])[]

const valueAt = (curve: Curve, key: number): number => curve.findLast(([from]) => from <= key)?.[1] ?? 0

export interface Peer {
  readonly name: string
  readonly whoMayJoin: string
  /** May anybody join, without proof of person or record? */
  readonly open: boolean
  /**
   * ETH that an operator earns in a year beyond a liquid staking token, before gas. Undefined if
   * the bond is too small.
   */
  readonly earn: (bond: number, rewards: number) => number | undefined
  /** The part of a validator's rewards that stakers get. Absent: it has no stakers. */
  readonly stakersPart?: number
}

interface KeyCurves {
  /** ETH that each key takes, by its number. */
  readonly bond: Curve
  /** The operator's part of a validator's rewards, by the key's number. */
  readonly share: Curve
  /** ETH of a full validator. */
  readonly validator: number
}

/** Sums of ETH are only as exact as this. */
const GWEI = 1e-9

/**
 * Lido's Community Staking Module: the bond is stETH, so only the share of rewards is more than a
 * liquid staking token gives.
 */
function earnByKeys({ bond: bonds, share, validator }: KeyCurves, bond: number, rewards: number): number | undefined {
  let earned: number | undefined
  let left = bond

  for (let key = 1; left + GWEI >= valueAt(bonds, key); key++) {
    left -= valueAt(bonds, key)
    earned = (earned ?? 0) + validator * rewards * valueAt(share, key)
  }

  return earned
}

const CSM: KeyCurves = {
  bond: [
    [1, 2.4],
    [2, 1.3],
  ],
  share: [[1, 0.035]],
  validator: 32,
}
const CSM_LARGE: KeyCurves = {
  bond: [
    [1, 32],
    [2, 30],
  ],
  share: [[1, 0.02]],
  validator: 2_048,
}
const CSM_IDENTIFIED: KeyCurves = {
  bond: [
    [1, 1.5],
    [2, 1.3],
  ],
  share: [
    [1, 0.06],
    [17, 0.035],
  ],
  validator: 32,
}
/**
 * A distributed validator network takes 1 % of the rewards, so this is what is left to four
 * members.
 */
const CSM_CLUSTER: KeyCurves = {
  bond: [
    [1, 1.5],
    [2, 0.5],
  ],
  share: [
    [1, 0.035 - 0.01],
    [65, 0.02 - 0.01],
  ],
  validator: 32,
}
const CLUSTER_MEMBERS = 4

/**
 * Rocket Pool: a validator has 4 ETH of its operator and 28 ETH of stakers. The operator gets all
 * rewards of its own ETH.
 */
const ROCKET_POOL = { bond: 4, validator: 32, commission: 0.05, voterShare: 0.09 } as const

function earnAtRocketPool(bond: number, rewards: number, share: number): number | undefined {
  const validators = Math.floor(bond / ROCKET_POOL.bond)
  if (validators === 0) return undefined

  const own = ROCKET_POOL.bond * (rewards - computeTokenYield(rewards))
  return validators * (own + (ROCKET_POOL.validator - ROCKET_POOL.bond) * rewards * share)
}

const LIDO_STAKERS = 0.9

export const PEERS: readonly Peer[] = [
  {
    name: 'Lido CSM',
    whoMayJoin: 'anybody',
    open: true,
    earn: (bond, rewards) => earnByKeys(CSM, bond, rewards),
    stakersPart: LIDO_STAKERS,
  },
  {
    name: 'Lido CSM, large validators',
    whoMayJoin: 'anybody with 32 ETH',
    open: true,
    earn: (bond, rewards) => earnByKeys(CSM_LARGE, bond, rewards),
    stakersPart: LIDO_STAKERS,
  },
  {
    name: 'Rocket Pool Saturn 1',
    whoMayJoin: 'anybody',
    open: true,
    earn: (bond, rewards) => earnAtRocketPool(bond, rewards, ROCKET_POOL.commission),
    stakersPart: 1 - ROCKET_POOL.commission - ROCKET_POOL.voterShare,
  },
  {
    name: 'solo',
    whoMayJoin: 'anybody with 32 ETH',
    open: true,
    earn: (bond, rewards) => (bond < 32 ? undefined : bond * (rewards - computeTokenYield(rewards))),
  },
  {
    name: 'Lido CSM, identified',
    whoMayJoin: 'persons with a proven record',
    open: false,
    earn: (bond, rewards) => earnByKeys(CSM_IDENTIFIED, bond, rewards),
    stakersPart: LIDO_STAKERS,
  },
  {
    name: 'Lido CSM, identified cluster',
    whoMayJoin: 'four such persons together',
    open: false,
    earn: (bond, rewards) => {
      const together = earnByKeys(CSM_CLUSTER, bond * CLUSTER_MEMBERS, rewards)
      return together === undefined ? undefined : together / CLUSTER_MEMBERS
    },
    stakersPart: LIDO_STAKERS,
  },
]

/**
 * Returns what an operator earns in a year beyond a liquid staking token, as a part of its bond.
 */
export function peerReturn({ earn }: Peer, bond: number, { rewards, gasPrice }: Conditions): number | undefined {
  const earned = earn(bond, computeEffectiveRewards(rewards))
  return earned === undefined ? undefined : (earned - computeGasCost(PEER_GAS, gasPrice)) / bond
}

/**
 * Returns what Rocket Pool pays to an operator that also stakes the average amount of RPL, as a
 * part of the bond alone.
 */
export function returnWithRpl(bond: number, { rewards, gasPrice }: Conditions): number {
  const earned =
    earnAtRocketPool(bond, computeEffectiveRewards(rewards), ROCKET_POOL.commission + ROCKET_POOL.voterShare) ?? 0
  return (earned - computeGasCost(PEER_GAS, gasPrice)) / bond
}
