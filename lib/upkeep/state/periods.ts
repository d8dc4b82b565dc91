import type { Contracts } from '#contracts/ports.ts'

type InSeconds =
  | 'activationDelay'
  | 'checkInValidity'
  | 'unbondingPeriod'
  | 'balanceProofInterval'
  | 'minRequestAge'
  | 'staleAfter'
  | 'windDownAfter'
  | 'unpaidAfter'

/**
 * Returns a period in seconds. These parameters are given in epochs, but the contracts convert them with the slot
 * duration at genesis (`toSeconds`), so they keep their length if slots get shorter.
 */
export function getPeriodSeconds(
  { contracts }: { readonly contracts: Pick<Contracts, 'chain' | 'parameters'> },
  name: InSeconds,
): number {
  return contracts.parameters[name] * contracts.chain.slotsPerEpoch * contracts.chain.secondsPerSlot
}

/** Returns the age of the last balance proof, in seconds, at which operators send the next one even without pay. */
export function getMaxProofAge(
  context: { readonly contracts: Pick<Contracts, 'chain' | 'parameters'> },
  isSlashingPaused: boolean,
): number {
  // During a slashing pause no request is paid, so proofs only have to keep the price from becoming stale.
  return Math.min(
    getPeriodSeconds(context, 'staleAfter') / 2,
    isSlashingPaused ? Infinity : 2 * getPeriodSeconds(context, 'balanceProofInterval'),
  )
}
