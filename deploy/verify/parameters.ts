import { formatExactEth } from '#common/amounts.ts'
import { formatRoughDuration } from '#common/text.ts'
import { type ProtocolParameters, UNITS, type Unit } from '../parameters.ts'
import type { ChainFacts } from '../plan.ts'
import type { DeploymentConstants } from './differences.ts'

/** Returns a percentage without trailing zeros. */
const formatPercent = (value: bigint, parts: number): string => `${Number(((Number(value) / parts) * 100).toFixed(6))}%`

const epochs = (value: bigint): string => `${value} epochs`

const UNIT_FORMATS: Readonly<Record<Unit, (value: bigint, chain: ChainFacts) => string>> = {
  wei: (value) => `${formatExactEth(value)} ETH`,
  epochs,
  genesisEpochs: (value, { slotsPerEpoch, secondsPerSlot }) => {
    const seconds = value * slotsPerEpoch * secondsPerSlot
    return `${seconds} s (${formatRoughDuration(Number(seconds))}; ${epochs(value)} at genesis)`
  },
  basisPoints: (value) => formatPercent(value, 10_000),
  partsPerMillion: (value) => `${formatPercent(value, 1_000_000)} an epoch`,
  numbers: String,
}

type Formats<T> = { readonly [Name in keyof T]?: (value: T[Name]) => string }

/** Parameters that are formatted differently from the others of their unit. */
const PARAMETER_FORMATS: Formats<ProtocolParameters> = {
  cdtEmission: (value) => `${formatExactEth(value)} CDT a year`,
}

const CHAIN_FORMATS: Formats<ChainFacts> = {
  genesisTime: (value) => `${value} (${new Date(Number(value) * 1_000).toISOString()})`,
  secondsPerSlot: (value) => `${value} s`,
  slotsPerEpoch: (value) => `${value} slots`,
  epochsPerHistoricalVector: epochs,
  epochsPerSlashingsVector: epochs,
  shardCommitteePeriod: epochs,
}

/**
 * Formats a deployment's constants as table rows: the name, the value with its unit, and the expected value if it
 * differs.
 */
export function formatConstants(
  constants: DeploymentConstants,
  expected: Partial<DeploymentConstants>,
): readonly (readonly [name: string, value: string, expected: string])[] {
  const expectedValues = new Map<string, unknown>(Object.entries(expected))
  return Object.entries(constants).map(([name, value]) => {
    const expectedValue = expectedValues.get(name)
    return [
      name,
      formatValue(name, value, constants),
      expectedValue === undefined ? '' : `expected ${formatValue(name, expectedValue, constants)}`,
    ]
  })
}

function formatValue(name: string, value: unknown, chain: ChainFacts): string {
  const unit = UNITS.get(name as keyof ProtocolParameters)
  const special = { ...CHAIN_FORMATS, ...PARAMETER_FORMATS }[name as keyof DeploymentConstants] as
    | ((value: unknown) => string)
    | undefined
  if (special !== undefined) return special(value)
  return unit === undefined ? String(value) : UNIT_FORMATS[unit](value as bigint, chain)
}
