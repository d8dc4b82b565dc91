import type { Root } from '#common/ids.ts'
import type { BeaconNode } from '../ports/beacon.ts'

/**
 * Returns whether `block` is the head of `node` or one of its ancestors. Given the head of a second node, this tells
 * whether the second node merely lags (true) or may be on another fork (false).
 * @throws BeaconError
 */
export async function isCanonical(
  node: Pick<BeaconNode, 'getHeader'>,
  block: Root,
  signal?: AbortSignal,
): Promise<boolean> {
  const header = await node.getHeader(block, signal)
  return header !== undefined && (await node.getHeader(String(header.slot), signal))?.root === block
}
