import type { SigningScope } from '#operator/ports/signer.ts'
import { RecordError } from '../errors.ts'
import type { SignerBlock, SignerDeployment } from './port.ts'

/** The part of the chain state from which the signer derives the current slot. */
export type Blocks = {
  readonly deployment: SignerDeployment
  readonly head: { readonly block: SignerBlock }
  readonly finalized: { readonly block: SignerBlock } | undefined
}

/**
 * Returns a lower bound of the current slot. It extrapolates from the last known head by the signer's own clock, so it
 * needs no execution client. As the slot length it takes the mean between the finalized block and the head. Slots only
 * ever get shorter (EIP-8198), so that mean can only make the result too low
 * (docs/decisions/0062-what-the-signer-checks.md).
 */
export function estimateCurrentSlot({ deployment, head: { block }, finalized }: Blocks, nowMs: number): number {
  const baseline = finalized?.block ?? block
  const secondsPerSlot =
    baseline.slot < block.slot
      ? (block.timestamp - baseline.timestamp) / (block.slot - baseline.slot)
      : deployment.secondsPerSlot
  return block.slot + Math.max(0, Math.floor((nowMs / 1_000 - block.timestamp) / Math.max(1, secondsPerSlot)))
}

/** Returns the epoch after the current one. The signer records nothing for a later epoch. */
export const getNextEpoch = (state: Blocks): number =>
  Math.floor(estimateCurrentSlot(state, Date.now()) / state.deployment.slotsPerEpoch) + 1

/** Returns the error message for an epoch that lies too far ahead. */
export const describeTooEarly = (epoch: number, maxEpoch: number): string =>
  `expected epoch ${maxEpoch} at most, got ${epoch}: check the clocks, and the signer's execution client`

/**
 * @throws RecordError TOO_EARLY for a slot or an epoch after the next epoch, or if the signer has not read the chain
 *   yet. A record from the future would stop the signer from signing until then.
 */
export function assertNotInFuture({ slot, vote }: SigningScope, state: Blocks | undefined): void {
  if (state === undefined)
    throw new RecordError('TOO_EARLY', 'the signer has not read the chain yet: check its execution client')

  const epoch = Math.max(
    Math.floor(slot / state.deployment.slotsPerEpoch),
    vote?.sourceEpoch ?? 0,
    vote?.targetEpoch ?? 0,
  )
  const maxEpoch = getNextEpoch(state)
  if (epoch > maxEpoch) throw new RecordError('TOO_EARLY', describeTooEarly(epoch, maxEpoch))
}
