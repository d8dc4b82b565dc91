/**
 * Returns the element at an index.
 * @throws Error if there is none.
 */
export function at<T>(items: readonly T[], index: number): T {
  const item = items[index]
  if (item === undefined) throw new Error(`expected an item at ${index} of ${items.length}`)
  return item
}
