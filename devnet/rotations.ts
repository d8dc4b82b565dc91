/** A pool whose key has been reshared to these producers. */
export type Rotation = {
  readonly poolId: number
  readonly members: readonly (number | bigint)[]
  /** The validator's key, as the contracts have it after the rotation. */
  readonly publicKey: string
}

/** Returns the line that both local networks print for a rotation. */
export function formatRotation({ poolId, members, publicKey }: Rotation): string {
  const ids = members.map(Number).sort((a, b) => a - b)
  return `pool ${poolId} rotates to producers ${ids.join(', ')}, with the same key ${publicKey.slice(0, 10)}…`
}
