import { parseEther } from 'ethers'
import { type ProtocolParameters, readParameters } from '../../deploy/parameters.ts'

/** The size of a life's network. */
export type Shape = {
  /** Processes. One of them leaves, with all its producers. */
  readonly operators: number
  readonly producersEach: number
  /** Operators that have no open port. */
  readonly hidden: number
  /** Undefined: as short as this machine allows. */
  readonly slotSeconds: number | undefined
  readonly parameters: ProtocolParameters
  /** Validators of the local chain's own. They take their part of the blocks. */
  readonly chainValidators: number
}

/** Clusters of four among seven producers. It takes minutes. */
export const smallShape = (): Shape => ({
  operators: 7,
  producersEach: 1,
  hidden: 2,
  slotSeconds: undefined,
  parameters: readParameters('devnet'),
  chainValidators: 16,
})

/**
 * Mainnet's clusters, its fewest producers and its slots. Epochs and periods stay short, since one
 * term on mainnet lasts eight weeks.
 */
export function mainnetShape(): Shape {
  const { clusterSize, minProducers } = readParameters('mainnet')
  const producersEach = 2
  return {
    operators: Number(minProducers) / producersEach + 1,
    producersEach,
    hidden: 8,
    slotSeconds: 12,
    // Bonds are staked too. Full ones would fill a third pool, which two cores cannot carry.
    parameters: { ...readParameters('devnet'), clusterSize, minProducers, bond: parseEther('1') },
    // Among fewer, both pools would nearly always be in the sync committee.
    chainValidators: 96,
  }
}

/** Returns whether the operator at a place from 0 on has an open port. The others lie between. */
export const hasOpenPort = ({ hidden }: Shape, place: number): boolean => place % 2 === 0 || place >= 2 * hidden
