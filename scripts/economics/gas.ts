import { KEY_YEARS, POOLS } from './assumptions.ts'
import { DAYS_A_YEAR, type Network } from './network.ts'

export interface GasRow {
  readonly what: string
  readonly gas: number
  /** How often a pool needs it in a year. */
  readonly timesAYear: number
  readonly source: string
}

/**
 * Gas that a pool needs, by action. Where a source says "measured", docs/gas.md has the figures.
 * Rotations and pay sheets are not built yet.
 */
export function gasOfPool({ rotationDays, countDays, payDays }: Network): readonly GasRow[] {
  const every = (days: number): number => DAYS_A_YEAR / days
  return [
    { what: 'rotation', gas: 2_000_000, timesAYear: every(rotationDays), source: 'estimate' },
    {
      what: 'balance in a count',
      gas: 16_000,
      timesAYear: every(countDays),
      source: 'measured: 13,000 with 300 pools. 100 share less of the proof',
    },
    { what: 'snapshot', gas: 92_000 / POOLS, timesAYear: every(countDays), source: 'measured' },
    { what: 'pay sheet', gas: 350_000, timesAYear: every(payDays), source: 'estimate' },
    { what: 'partial withdrawal', gas: 350_000, timesAYear: 4, source: 'measured with 2 pools' },
    {
      what: 'creation: draw, key, first ETH, filling',
      gas: 1_800_000,
      timesAYear: 1 / KEY_YEARS,
      source: 'measured: 1,640,000, with a key of 4 members; an estimate for 16',
    },
  ]
}

/**
 * Gas that a producer needs for itself in a year: it registers, claims its pay and one day leaves.
 * An estimate, for peers too.
 */
export const OWN_GAS = 500_000

/** Returns the price of gas in ETH. `gasPrice` is in gwei. */
export const costOf = (gas: number, gasPrice: number): number => (gas * gasPrice) / 1e9

/** Gas that a pool needs in a year. */
export const yearlyGasOf = (network: Network): number => gasOfPool(network).reduce((sum, { gas, timesAYear }) => sum + gas * timesAYear, 0)
