/** The primitive under a branded type, so that a mock can say `slot: 9`. Unions of literals stay as they are. */
type Unbranded<T> = T extends object
  ? T extends number
    ? number
    : T extends bigint
      ? bigint
      : string
  : T extends `0x${string}`
    ? string
    : T

/**
 * A generic function whose result is inferred as `never` cannot be checked. Others are declared as methods, so that a
 * mock may accept narrower arguments than the real function.
 */
type MockFunction<Args extends unknown[], Result> = [Awaited<Result>] extends [never]
  ? (...args: never[]) => unknown
  : { method(...args: Args): DeepPartial<Result> }['method']

/** `T` with every member optional, at any depth and in the results of its functions. */
export type DeepPartial<T> = T extends string | number | bigint
  ? Unbranded<T>
  : T extends (...args: infer Args) => infer Result
    ? MockFunction<Args, Result>
    : T extends Promise<infer Value>
      ? Promise<DeepPartial<Value>>
      : T extends ReadonlyMap<infer Key, infer Value>
        ? ReadonlyMap<DeepPartial<Key>, DeepPartial<Value>>
        : T extends readonly (infer Item)[]
          ? readonly DeepPartial<Item>[]
          : T extends object
            ? { readonly [Key in keyof T]?: DeepPartial<T[Key]> | undefined }
            : T

/**
 * Returns a mock of `T` that has only the members that a test needs. Unlike a cast, it stops compiling when one of them
 * is renamed or removed. Pass an object literal: TypeScript looks for unknown members only in those.
 */
export function partialMock<T>(members: NoInfer<DeepPartial<T>>): T {
  return members as T
}
