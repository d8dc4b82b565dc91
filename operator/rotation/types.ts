import type { Address, Epoch, Root } from '../../client/ids.ts'
import type { Producer } from '../../upkeep/core/network.ts'
import type { CeremonyPorts } from '../ceremonies/types.ts'
import type { RotationSecrets, RotationView } from '../core/ports/rotation.ts'

/** One attempt to rotate a key, as one producer sees it. */
export type RotationSetup = {
  readonly view: RotationView
  /** The next cluster, then the present one. */
  readonly members: readonly Producer[]
  /** The hash of the present cluster's public shares. */
  readonly publicSharesHash: Root
  /** `Rotations`, under whose domain results and names of absent members are signed. */
  readonly rotations: Address
  /** Last epoch before absent members are named. */
  readonly deadline: Epoch
}

export type RotationPorts = Omit<CeremonyPorts, 'secrets'> & { readonly secrets: RotationSecrets }
