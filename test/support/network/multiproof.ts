import type { Gindex, Node } from '@chainsafe/persistent-merkle-tree'

/** Leaves and siblings as hex, in the order in which `Multiproof` takes them. */
export type NodesProof = { readonly leaves: string[]; readonly siblings: string[] }

export const toHex = (bytes: Uint8Array): string => `0x${Buffer.from(bytes).toString('hex')}`

/** Proves the nodes at `gindices` together, none of them above another. */
export function proveNodes(root: Node, gindices: readonly Gindex[]): NodesProof {
  const wanted = new Set(gindices)
  const onPaths = new Set<Gindex>()
  for (const gindex of gindices) for (let at = gindex; at > 0n && !onPaths.has(at); at /= 2n) onPaths.add(at)

  const proof: NodesProof = { leaves: [], siblings: [] }

  /** A sibling is used when what is next to it is known, so it comes after all that lies below that. */
  const visit = (node: Node, gindex: Gindex): void => {
    if (wanted.has(gindex)) {
      proof.leaves.push(toHex(node.root))
      return
    }

    const children = [
      { node: node.left, gindex: gindex * 2n },
      { node: node.right, gindex: gindex * 2n + 1n },
    ]
    for (const child of children) if (onPaths.has(child.gindex)) visit(child.node, child.gindex)
    for (const child of children) if (!onPaths.has(child.gindex)) proof.siblings.push(toHex(child.node.root))
  }

  visit(root, 1n)
  return proof
}
