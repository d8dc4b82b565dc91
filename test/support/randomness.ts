import { createHash } from 'node:crypto'
import { hexlify, Wallet } from 'ethers'

/** The seed of all random values in test/support and the contracts' tests. The same seed repeats a run. */
export const SEED = process.env.TEST_SEED ?? 'open pools'
let stream = { seed: SEED, count: 0 }

/** Switches to another seed, or restarts the run's own. Returns a function that switches back. */
export function useSeed(seed: string = SEED): () => void {
  const before = stream
  stream = { seed, count: 0 }

  return () => {
    stream = before
  }
}

export function randomBytes(length: number): Buffer {
  const blocks: Buffer[] = []
  for (let filled = 0; filled < length; filled += 32)
    blocks.push(
      createHash('sha256')
        .update(`${stream.seed} ${stream.count++}`)
        .digest(),
    )
  return Buffer.concat(blocks).subarray(0, length)
}

/** An integer from `low` (0 when left out) up to, not including, `high`. */
export function randomInt(high: number): number
export function randomInt(low: number, high: number): number

export function randomInt(first: number, second?: number): number {
  const [low, high] = second === undefined ? [0, first] : [first, second]
  return low + Number(BigInt(hexlify(randomBytes(16))) % BigInt(high - low))
}

export const randomWallet = (): Wallet => new Wallet(hexlify(randomBytes(32)))

/** Uniform integers from a seed (xorshift, 64 bits): a failing run can be had again. */
export function createBigIntRandom(seed: bigint): (below: bigint) => bigint {
  let state = seed | 1n

  return (below) => {
    state ^= (state << 13n) & 0xffffffffffffffffn
    state ^= state >> 7n
    state ^= (state << 17n) & 0xffffffffffffffffn
    return below > 0n ? ((state << 64n) | ((state * 0x9e3779b97f4a7c15n) & 0xffffffffffffffffn)) % below : 0n
  }
}
