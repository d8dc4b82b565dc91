/** A node of solc's abstract syntax tree. */
export type AstNode = { readonly nodeType: string; readonly src: string; readonly [key: string]: unknown }

export function isNode(value: unknown): value is AstNode {
  return typeof value === 'object' && value !== null && 'nodeType' in value && 'src' in value
}

/** Yields `node` and all its descendants, each with its ancestors, nearest first. */
export function* walk(
  node: AstNode,
  parents: readonly AstNode[] = [],
): Generator<readonly [AstNode, readonly AstNode[]]> {
  yield [node, parents]

  const below = [node, ...parents]

  for (const value of Object.values(node)) {
    for (const child of Array.isArray(value) ? value : [value]) if (isNode(child)) yield* walk(child, below)
  }
}
