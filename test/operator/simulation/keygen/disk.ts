import type { Scalar } from '../../../../operator/protocol/bls/backend.ts'
import { GROUP_ORDER } from '../../../../operator/protocol/bls/backend.ts'
import { scalarFromBigInt } from '../../../../operator/protocol/bls/scalars.ts'
import { type CeremonyState, type CeremonyStates, createCeremonyStates } from '../../../../operator/signer/ceremonies/ceremony-state.ts'
import type { Share, ShareStore } from '../../../../operator/signer/keys/share-store.ts'
import { sha } from '../crypto.ts'
import type { Disk } from '../signer.ts'

/** What survives a member's death in a ceremony: as much as its real disk keeps. */
export type CeremonyDisk = Pick<Disk, 'said'> & { readonly states: Map<string, Uint8Array>; readonly shares: Share[] }

export const newCeremonyDisk = (): CeremonyDisk => ({ said: new Map(), states: new Map(), shares: [] })

/** Returns the first state on a disk, with its secrets. */
export const stateOn = (disk: CeremonyDisk | undefined): CeremonyState =>
  JSON.parse(Buffer.from([...(disk?.states.values() ?? [])][0] ?? []).toString())

/** For a process that starts. */
export function statesOn({ states }: CeremonyDisk): CeremonyStates {
  return createCeremonyStates({
    list: () => [...states.keys()],
    load: (id) => {
      const value = states.get(id)
      return value && Buffer.from(value)
    },
    save: async (id, value) => void states.set(id, value),
    erase: async (id) => void states.delete(id),
  })
}

export const sharesOn = ({ shares }: CeremonyDisk): ShareStore => ({
  list: () => shares,
  get: () => shares.at(-1),
  add: async (share) => {
    if (!shares.some(({ info }) => info.groupKey === share.info.groupKey)) shares.push(share)
  },
  remove: () => {},
})

/** Scalars from a seed, one after the other: far above the group's order before the reduction, so uniform. */
export function seededDraw(...seed: readonly (string | number)[]): () => Scalar {
  let drawn = 0
  return () => {
    drawn += 1
    const wide = BigInt(`${sha('draw', 1, drawn, ...seed)}${sha('draw', 2, drawn, ...seed).slice(2)}`)
    return scalarFromBigInt((wide % (GROUP_ORDER - 1n)) + 1n)
  }
}
