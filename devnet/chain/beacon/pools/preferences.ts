import { MIN_SEED_LOOKAHEAD, SLOTS_PER_EPOCH } from '@lodestar/params'
import {
  computeEpochAtSlot,
  createIndexedSignatureSetFromComponents,
  getProposerPreferencesSigningRoot,
} from '@lodestar/state-transition'
import type { gloas } from '@lodestar/types'
import { byteArrayEquals, toRootHex } from '@lodestar/utils'
import type { BeaconChain } from '../chain.ts'
import { getAttesterDependentRoot } from '../dependent-roots.ts'
import { InvalidOperationError } from '../errors.ts'
import { areValid } from '../signatures.ts'

const invalid = (reason: string): InvalidOperationError => new InvalidOperationError(reason)

/**
 * Verifies a proposer's preferences for an upcoming slot, as gossip does (gloas/p2p-interface.md).
 * @throws InvalidOperationError
 */
export function verifyPreferences(chain: BeaconChain, { message, signature }: gloas.SignedProposerPreferences): void {
  const { proposalSlot: slot, validatorIndex, dependentRoot } = message
  const now = chain.clock.slot
  const state = chain.states.advanced(chain.head, now)
  const epochs = computeEpochAtSlot(slot) - computeEpochAtSlot(now)
  if (slot <= now || epochs > MIN_SEED_LOOKAHEAD)
    throw invalid(`The preferences are for slot ${slot}, but it is slot ${now} now`)

  const proposers = epochs === 0 ? state.epochCtx.getBeaconProposers() : state.epochCtx.getBeaconProposersNextEpoch()
  const proposer = proposers?.[slot % SLOTS_PER_EPOCH]
  if (proposer !== validatorIndex)
    throw invalid(`Validator ${validatorIndex} does not propose in slot ${slot}, but ${proposer}`)

  const expected = getAttesterDependentRoot(chain, state, computeEpochAtSlot(slot))

  if (!byteArrayEquals(dependentRoot, expected)) {
    throw invalid(`The dependent root is ${toRootHex(dependentRoot)}, expected ${toRootHex(expected)}`)
  }

  const root = getProposerPreferencesSigningRoot(chain.config, message)

  if (!areValid(state, [createIndexedSignatureSetFromComponents(validatorIndex, root, signature)])) {
    throw invalid(`The signature of validator ${validatorIndex} is not valid`)
  }
}
