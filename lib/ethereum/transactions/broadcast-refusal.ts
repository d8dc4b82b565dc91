// Each client words its refusal of a signed transaction differently, and ethers converts some of them to its own errors.
// So only an error's origin identifies it. It is marked and not wrapped, because callers also check its type and code.
const refusals = new WeakSet<object>()

/** Records that a client has refused a signed transaction with this error. */
export const markBroadcastRefusal = (thrown: unknown): void => void refusals.add(Object(thrown))

/** Returns whether an error is a client's refusal of a signed transaction, as `broadcast` has thrown it. */
export const isBroadcastRefusal = (thrown: unknown): boolean => refusals.has(Object(thrown))
