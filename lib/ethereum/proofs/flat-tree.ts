import { hasher } from '@chainsafe/persistent-merkle-tree'

/** A node of a Merkle tree. Lodestar's nodes have this type too. Reading `left` or `right` of a leaf throws. */
export type TreeNode = { readonly root: Uint8Array; readonly left: TreeNode; readonly right: TreeNode }

export const BYTES_PER_CHUNK = 32

function digest(left: Uint8Array, right: Uint8Array): Uint8Array {
  return hasher.digest64(left, right)
}

const zeroHashes: Uint8Array[] = [new Uint8Array(BYTES_PER_CHUNK)]

/** Returns the root of a tree of zeros with 2^height leaves. */
function getZeroHash(height: number): Uint8Array {
  for (let last = zeroHashes.at(-1); last !== undefined && zeroHashes.length <= height; last = zeroHashes.at(-1))
    zeroHashes.push(digest(last, last))

  const hash = zeroHashes[height]
  if (hash === undefined) throw new RangeError(`expected a height, got ${height}`)
  return hash
}

/** Returns a node of which only the root is known. */
export function createLeaf(root: Uint8Array): TreeNode {
  const throwBelowLeaf = (): never => {
    throw new Error('expected a node of the tree, got a child of a leaf')
  }

  return {
    root,
    get left() {
      return throwBelowLeaf()
    },
    get right() {
      return throwBelowLeaf()
    },
  }
}

export function createBranch(left: TreeNode, right: TreeNode): TreeNode {
  return { root: digest(left.root, right.root), left, right }
}

function createZeroNode(height: number): TreeNode {
  if (height === 0) return createLeaf(getZeroHash(0))
  return {
    root: getZeroHash(height),
    get left() {
      return createZeroNode(height - 1)
    },
    get right() {
      return createZeroNode(height - 1)
    },
  }
}

/**
 * Creates a tree of 2^depth leaves from `chunks`, padded with zeros. Each level is one byte array and nodes are created
 * on demand, so the tree takes 64 bytes per leaf and no objects.
 */
export function createFlatTree(chunks: Uint8Array, depth: number): TreeNode {
  if (chunks.length === 0) return createZeroNode(depth)

  const levels = [chunks]

  for (let level = chunks; level.length > BYTES_PER_CHUNK && levels.length <= depth; ) {
    const height = levels.length - 1
    level = hashLevel(level, height)
    levels.push(level)
  }

  const getNode = (height: number, index: number): TreeNode => {
    const level = levels[height]
    // Above the highest stored level, only the leftmost node has data. All others are zero subtrees.
    if (level === undefined)
      return index === 0 ? createBranch(getNode(height - 1, 0), createZeroNode(height - 1)) : createZeroNode(height)

    const start = index * BYTES_PER_CHUNK
    if (start >= level.length) return createZeroNode(height)

    const root = level.subarray(start, start + BYTES_PER_CHUNK)
    if (height === 0) return createLeaf(root)
    return {
      root,
      get left() {
        return getNode(height - 1, 2 * index)
      },
      get right() {
        return getNode(height - 1, 2 * index + 1)
      },
    }
  }

  return getNode(depth, 0)
}

/** Hashes the nodes of a level in pairs. An odd last node is paired with the zero hash of that height. */
function hashLevel(level: Uint8Array, height: number): Uint8Array {
  const pairs = Math.floor(level.length / (2 * BYTES_PER_CHUNK))
  const isOdd = level.length % (2 * BYTES_PER_CHUNK) !== 0
  const parents = new Uint8Array((pairs + (isOdd ? 1 : 0)) * BYTES_PER_CHUNK)
  if (pairs > 0)
    hasher.hashInto(level.subarray(0, pairs * 2 * BYTES_PER_CHUNK), parents.subarray(0, pairs * BYTES_PER_CHUNK))
  if (isOdd) parents.set(digest(level.subarray(-BYTES_PER_CHUNK), getZeroHash(height)), pairs * BYTES_PER_CHUNK)
  return parents
}

/**
 * Creates a progressive tree (EIP-7916). The root's left child is a subtree of 1 leaf. Its right child is again such a
 * tree, starting with a subtree of 4 leaves, then 16, and so on. A zero chunk terminates it.
 */
export function createProgressiveTree(chunks: Uint8Array, depth = 0): TreeNode {
  if (chunks.length === 0) return createLeaf(getZeroHash(0))

  const subtreeBytes = BYTES_PER_CHUNK * 2 ** depth
  return createBranch(
    createFlatTree(chunks.subarray(0, subtreeBytes), depth),
    createProgressiveTree(chunks.subarray(subtreeBytes), depth + 2),
  )
}

/** Creates a progressive tree whose leaves are subtrees. */
export function createProgressiveTreeFromNodes(nodes: readonly TreeNode[], depth = 0): TreeNode {
  if (nodes.length === 0) return createLeaf(getZeroHash(0))
  return createBranch(
    createTreeFromNodes(nodes.slice(0, 2 ** depth), depth),
    createProgressiveTreeFromNodes(nodes.slice(2 ** depth), depth + 2),
  )
}

/** Returns the tree of 2^depth nodes that begins with `nodes` and goes on with zeros. */
export function createTreeFromNodes(nodes: readonly TreeNode[], depth: number): TreeNode {
  const [first] = nodes
  if (first === undefined) return createZeroNode(depth)
  if (depth === 0) return first

  const half = 2 ** (depth - 1)
  return createBranch(
    createTreeFromNodes(nodes.slice(0, half), depth - 1),
    createTreeFromNodes(nodes.slice(half), depth - 1),
  )
}
