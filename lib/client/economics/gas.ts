import { MIN_CLAIM_RATIO } from '../rules/gas.ts'
import { CHECK_INS_PER_VALIDITY, KEY_YEARS } from './assumptions.ts'
import measured from './measured-gas.json' with { type: 'json' }
import { DAYS_PER_YEAR, type ModelNetwork } from './network.ts'

/** Gas of a storage slot before and after Glamsterdam (EIP-8037, EIP-8038). */
const NEW_SLOT = { before: 22_100, after: 110_000 } as const
const CHANGED_SLOT = { before: 5_000, after: 12_100 } as const

/** Returns the gas of a call after Glamsterdam, from its gas before and its written slots. */
export const repriceForGlamsterdam = (
  gas: number,
  slots: { readonly added: number; readonly changed: number },
): number =>
  gas + slots.added * (NEW_SLOT.after - NEW_SLOT.before) + slots.changed * (CHANGED_SLOT.after - CHANGED_SLOT.before)

const POOL_CREATION_GAS =
  measured.requestPool +
  measured['draw, for a new pool'] +
  measured.completeDkg +
  measured['deposit of a pool'] +
  measured.report

/**
 * Gas after Glamsterdam. The storage slots were counted in the contracts' source, not measured. Literal numbers were measured on geth
 * (docs/gas.md), or are estimates.
 */
const GAS = {
  creation: repriceForGlamsterdam(POOL_CREATION_GAS, { added: 12, changed: 22 }),
  term: repriceForGlamsterdam(measured['a term’s draw and its end'], { added: 1, changed: 32 }),
  balanceProof: repriceForGlamsterdam(measured.snapshot + measured['proveBalances, 2 pools'], {
    added: 4,
    changed: 10,
  }),
  activePool: 20_400,
  queuedPool: 77_000, // an estimate
  withdrawal: repriceForGlamsterdam(measured['withdrawFromPools, 1 pool'], { added: 4, changed: 5 }),
  checkIn: 55_000, // for a call with one producer
  claim: repriceForGlamsterdam(measured.claimPay, { added: 0, changed: 6 }),
  registration: 2_000_000,
} as const

/** What a network has, on average over a year. */
export interface NetworkSize {
  readonly producers: number
  readonly activePools: number
  readonly queuedPools: number
  /** Pools that are made in the year. */
  readonly newPools: number
  /** ETH that the fee brings in the year. */
  readonly fee: number
}

export interface GasRow {
  readonly what: string
  readonly gas: number
  readonly timesPerYear: number
}

/**
 * Returns the days between balance proofs. The pay for a proof starts at zero one interval after the previous proof,
 * and rises to the whole upkeep fund during a second interval. Operators send the proof once the pay covers its gas,
 * and after two intervals at the latest (lib/upkeep/tasks/balance-proofs.ts).
 */
function estimateProofDays(
  { proofIntervalDays, maxUpkeep }: ModelNetwork,
  size: NetworkSize,
  gasPrice: number,
): number {
  const cost = computeGasCost(
    GAS.balanceProof + size.activePools * GAS.activePool + size.queuedPools * GAS.queuedPool,
    gasPrice,
  )

  for (let payFraction = 0.01; payFraction < 1; payFraction += 0.01) {
    const days = proofIntervalDays * (1 + payFraction)
    // The steady state of the upkeep fund: its inflow equals the pay for the proof plus the quarter that then goes to
    // the pools (Payroll.sol).
    const fund = (4 * size.fee * maxUpkeep * days) / DAYS_PER_YEAR - 3 * cost
    if (payFraction * fund >= cost) return days
  }

  return 2 * proofIntervalDays
}

/** Lists the gas that the producers of a network pay, by action. `gasPrice` (gwei) decides how often some are worth it. */
export function listGasCosts(network: ModelNetwork, size: NetworkSize, gasPrice: number): readonly GasRow[] {
  const { termDays, checkInValidityDays } = network
  const { producers, activePools, queuedPools, newPools } = size
  const proofIntervalDays = estimateProofDays(network, size, gasPrice)
  const affordableClaims =
    (size.fee * network.commission) / (Number(MIN_CLAIM_RATIO) * computeGasCost(GAS.claim, gasPrice))
  const perYear = (days: number): number => DAYS_PER_YEAR / days
  return [
    { what: 'new pool: request, draw, key, deposit, index', gas: GAS.creation, timesPerYear: newPools },
    {
      what: 'term: its draw and its end',
      gas: GAS.term,
      timesPerYear: (activePools + queuedPools) * perYear(termDays),
    },
    {
      what: 'balance proof: its snapshot and its last call',
      gas: GAS.balanceProof,
      timesPerYear: perYear(proofIntervalDays),
    },
    {
      what: 'balance proof: an active pool',
      gas: GAS.activePool,
      timesPerYear: activePools * perYear(proofIntervalDays),
    },
    {
      what: 'balance proof: a pool in the entry queue',
      gas: GAS.queuedPool,
      timesPerYear: queuedPools * perYear(proofIntervalDays),
    },
    { what: 'withdrawal from a pool', gas: GAS.withdrawal, timesPerYear: activePools },
    {
      what: 'check-in',
      gas: GAS.checkIn,
      timesPerYear: producers * perYear(checkInValidityDays / CHECK_INS_PER_VALIDITY),
    },
    {
      what: 'claim of pay',
      gas: GAS.claim,
      timesPerYear: Math.min(producers * perYear(termDays / 2), affordableClaims),
    },
    { what: 'registration', gas: GAS.registration, timesPerYear: producers / KEY_YEARS },
  ]
}

/** Returns the gas that all producers of a network pay in a year. */
export const computeYearlyGas = (network: ModelNetwork, size: NetworkSize, gasPrice: number): number =>
  listGasCosts(network, size, gasPrice).reduce((sum, { gas, timesPerYear }) => sum + gas * timesPerYear, 0)

/** The yearly gas of a node operator in a competing protocol. An estimate. */
export const PEER_GAS = 500_000

/** Returns the cost of `gas` in ETH. `gasPrice` is in gwei. */
export const computeGasCost = (gas: number, gasPrice: number): number => (gas * gasPrice) / 1e9
