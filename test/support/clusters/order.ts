import { AbiCoder, concat, keccak256, toBeHex } from 'ethers'

const ROUNDS = 16

/** Returns the seed of a draw, from its number and the RANDAO mix of its epoch. */
export const computeDrawSeed = (mix: string, number: number | bigint): string =>
  keccak256(AbiCoder.defaultAbiCoder().encode(['bytes32', 'uint256'], [mix, number]))

/** Yields the positions of a list in the order of a draw: a Feistel network on a square, with cycle walking. */
export function* permute(seed: string, length: number): Generator<number> {
  const side = Math.ceil(Math.sqrt(length))
  const known = new Map<number, number>()

  const getShift = (round: number, half: number): number => {
    const key = round * side + half
    const shift =
      known.get(key) ?? Number(BigInt(keccak256(concat([seed, toBeHex(round, 16), toBeHex(half, 16)]))) % BigInt(side))
    known.set(key, shift)
    return shift
  }

  for (let step = 0; step < length; step++) {
    let position = step

    do {
      let left = Math.floor(position / side)
      let right = position % side
      for (let round = 0; round < ROUNDS; round++) [left, right] = [right, (left + getShift(round, right)) % side]
      position = left * side + right
    } while (position >= length)

    yield position
  }
}
