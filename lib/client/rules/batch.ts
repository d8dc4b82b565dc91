/**
 * The maximum calldata of a batch. Execution clients accept transactions of up to 131,072 bytes, including the
 * signature and the other fields. There is no RPC method that returns this limit.
 */
export const MAX_CALL_BYTES = 130_000
/**
 * The maximum gas estimate of a batch: four fifths of the 2^24 that a transaction may use (EIP-7825), which leaves a
 * margin for its gas limit. EIP-8037 exempts state gas from that cap, but it counts here, because clients estimate only
 * the sum.
 */
export const MAX_CALL_GAS = 13_400_000n

/** Work that can be sent in several calls. */
export type Batch<Call> = {
  /** The number of items that are due. */
  readonly items: number
  /** Builds the call for the first `size` items. Returns undefined if no call can be made with so few. */
  readonly buildCall: (size: number) => Call | undefined | Promise<Call | undefined>
}

/** Measures calls. */
export type Measure<Call> = {
  /** Returns the length of the calldata. */
  readonly bytes: (call: Call) => number
  /** Returns the execution client's estimate. Undefined if the call fails there. */
  readonly gas: (call: Call) => Promise<bigint | undefined>
  /** Returns the highest estimate that the call may have, which must be positive. By default `MAX_CALL_GAS`. */
  readonly maxGas?: (call: Call) => Promise<bigint>
}

/** A call, and the number of items in it. */
export type Cut<Call> = { readonly call: Call; readonly size: number }

/**
 * Returns the call for as many of the first items as fit into one transaction, by size and by gas. Returns undefined if
 * no call can be made with the items that fit.
 *
 * A call that runs out of gas in a nested call looks like any other revert, so a batch whose estimate fails is halved.
 * If it fails at every size, the size is not the cause. Then the largest failing call is returned, so that sending it
 * reports the real error.
 */
export async function cutBatch<Call>(
  { items, buildCall }: Batch<Call>,
  measure: Measure<Call>,
): Promise<Cut<Call> | undefined> {
  let firstFailing: Cut<Call> | undefined

  for (let size = items; ; ) {
    const call = await buildCall(size)
    if (call === undefined) return firstFailing
    if (size <= 1 && firstFailing === undefined) return { call, size }

    // The factor by which the call exceeds a limit. The next size is divided by it, so 2 halves the batch.
    let overrun = measure.bytes(call) / MAX_CALL_BYTES

    if (overrun <= 1) {
      const gas = await measure.gas(call)
      if (gas === undefined) firstFailing ??= { call, size }
      else if (size <= 1) return { call, size }
      overrun = gas === undefined ? 2 : Number(gas) / Number((await measure.maxGas?.(call)) ?? MAX_CALL_GAS)
    }

    if (overrun <= 1) return { call, size }
    if (size <= 1) return firstFailing
    size = Math.max(1, Math.floor(size / overrun))
  }
}
