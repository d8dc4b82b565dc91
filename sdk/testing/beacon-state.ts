import { concat, getBytes, hexlify, sha256, toBeHex, ZeroHash, zeroPadBytes } from 'ethers'
import { proveNodes } from '../../lib/ethereum/proofs/multiproof.ts'

// Builds just enough of a beacon state for the contracts' proofs, in Fulu's layout. The contracts accept any layout
// that a state can prove, so it also works on a chain after Gloas.

/** Generalized indices of BeaconState's fields, as in contracts/libraries/BeaconStates.sol. */
const FIELD = {
  genesisValidatorsRoot: 65n,
  validators: 75n,
  balances: 76n,
  randaoMixes: 77n,
  slashings: 78n,
  finalized: 84n,
  deposits: 98n,
}
const VALIDATOR_REGISTRY_LIMIT = 2n ** 40n
const PENDING_DEPOSITS_LIMIT = 2n ** 27n
const BALANCES_PER_LEAF = 4n

/** The length of the mock validator registry. Every validator index that a pool can store is below it. */
export const VALIDATOR_COUNT = 2n ** 32n

type TreeNode = Parameters<typeof proveNodes>[0]

/** Leaves of a state, by their generalized indices. */
export type Leaves = ReadonlyMap<bigint, string>

/** Returns the SSZ chunk of up to four numbers of 64 bits. */
export const toChunk = (...numbers: readonly bigint[]): string =>
  zeroPadBytes(concat(numbers.map((number) => getBytes(toBeHex(number, 8)).reverse())), 32)

/** Returns hash_tree_root of a container whose fields have these roots. */
export function merkleize(chunks: readonly string[], width = 2 ** Math.ceil(Math.log2(chunks.length))): string {
  if (width === 1) return chunks[0] ?? ZeroHash
  return sha256(
    concat([merkleize(chunks.slice(0, width / 2), width / 2), merkleize(chunks.slice(width / 2), width / 2)]),
  )
}

/** Returns hash_tree_root of a compressed public key. */
export const hashPublicKey = (publicKey: string): string => sha256(zeroPadBytes(publicKey, 64))

/** Returns the leaves with these balances (gwei, by validator index), and the list's length. */
export function buildBalanceLeaves(balances: ReadonlyMap<bigint, bigint>): Leaves {
  const leaves = new Map([[FIELD.balances * 2n + 1n, toChunk(VALIDATOR_COUNT)]])
  for (const index of balances.keys()) {
    const first = index - (index % BALANCES_PER_LEAF)
    const packed = [0n, 1n, 2n, 3n].map((offset) => balances.get(first + offset) ?? 0n)
    leaves.set(getBalanceGindex(index), toChunk(...packed))
  }
  return leaves
}

// The generalized indices of leaves in the state.
const getBalanceGindex = (index: bigint): bigint =>
  (FIELD.balances * 2n * VALIDATOR_REGISTRY_LIMIT + index) / BALANCES_PER_LEAF
export const getValidatorGindex = (index: bigint): bigint => FIELD.validators * 2n * VALIDATOR_REGISTRY_LIMIT + index
export const getPendingDepositGindex = (position: bigint): bigint =>
  FIELD.deposits * 2n * PENDING_DEPOSITS_LIMIT + position
export const getRandaoMixGindex = (epoch: bigint, vectorLength: bigint): bigint =>
  FIELD.randaoMixes * vectorLength + (epoch % vectorLength)
export const SLASHINGS_GINDEX = FIELD.slashings
export const FINALIZED_EPOCH_GINDEX = FIELD.finalized * 2n

/** Returns the tree that has these leaves. Each node that is not above a leaf is zero. */
function buildTree(leaves: Leaves): TreeNode {
  const innerNodes = new Set<bigint>()
  for (const gindex of leaves.keys())
    for (let ancestor = gindex / 2n; ancestor > 0n; ancestor /= 2n) innerNodes.add(ancestor)
  const buildNode = (gindex: bigint): TreeNode => {
    // A proof never asks for the children of a leaf.
    if (!innerNodes.has(gindex)) return { root: getBytes(leaves.get(gindex) ?? ZeroHash) } as TreeNode
    const left = buildNode(gindex * 2n)
    const right = buildNode(gindex * 2n + 1n)
    return { root: getBytes(sha256(concat([left.root, right.root]))), left, right }
  }
  return buildNode(1n)
}

/** Returns the root of a block whose state has these leaves, and functions that prove them in the contracts' format. */
export function buildMockState(slot: bigint, genesisValidatorsRoot: string, leaves: Leaves) {
  const tree = buildTree(new Map([...leaves, [FIELD.genesisValidatorsRoot, genesisValidatorsRoot]]))
  const prove = (gindices: readonly bigint[]) => {
    const { leaves, siblings } = gindices.length === 0 ? { leaves: [], siblings: [] } : proveNodes(tree, gindices)
    return { leaves: [...leaves], siblings: [...siblings] }
  }
  const getBranch = (gindex: bigint) => prove([gindex]).siblings
  const header = { slot, proposerIndex: 0n, parentRoot: ZeroHash, stateRoot: hexlify(tree.root), bodyRoot: ZeroHash }
  return {
    blockRoot: merkleize([
      toChunk(slot),
      toChunk(header.proposerIndex),
      header.parentRoot,
      header.stateRoot,
      header.bodyRoot,
    ]),
    state: { header, genesisBranch: getBranch(FIELD.genesisValidatorsRoot) },
    prove,
    getBranch,
    proveValidatorBalances: (indices: readonly bigint[]) =>
      prove([...indices.map(getBalanceGindex), FIELD.balances * 2n + 1n]),
  }
}
