import type { TreeNode } from './flat-tree.ts'

/**
 * A Merkle multiproof: the proven nodes, and the siblings needed to compute the root, in the order in which the
 * contracts consume them.
 */
export type NodesProof = { readonly leaves: readonly Uint8Array[]; readonly siblings: readonly Uint8Array[] }

/**
 * Builds a multiproof for the nodes at these generalized indices. None of them may be an ancestor of another. For a
 * single node, `siblings` is its Merkle branch from the bottom up.
 */
export function proveNodes(tree: TreeNode, gindices: readonly bigint[]): NodesProof {
  const wanted = new Set(gindices)
  const onPaths = new Set<bigint>()
  for (const gindex of gindices) for (let at = gindex; at > 0n && !onPaths.has(at); at /= 2n) onPaths.add(at)

  const leaves: Uint8Array[] = []
  const siblings: Uint8Array[] = []

  /** Post-order traversal: the verifier needs a sibling only after it has computed the node beside it. */
  const visit = (node: TreeNode, gindex: bigint): void => {
    if (wanted.has(gindex)) {
      leaves.push(node.root)
      return
    }

    const isLeft = onPaths.has(gindex * 2n)
    const isRight = onPaths.has(gindex * 2n + 1n)
    if (isLeft) visit(node.left, gindex * 2n)
    if (isRight) visit(node.right, gindex * 2n + 1n)
    if (!isLeft) siblings.push(node.left.root)
    if (!isRight) siblings.push(node.right.root)
  }

  visit(tree, 1n)
  return { leaves, siblings }
}
