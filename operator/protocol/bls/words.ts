import type { Hex } from '#common/ids.ts'

const WORD_DIGITS = 64

const getWord = (point: Hex, index: number): Hex =>
  `0x${point.slice(2 + index * WORD_DIGITS, 2 + (index + 1) * WORD_DIGITS)}`

/** Splits the 128 bytes of a G1 point (EIP-2537) into the contracts' struct `G1Point`. */
export const toG1Struct = (point: Hex) => ({
  xHi: getWord(point, 0),
  xLo: getWord(point, 1),
  yHi: getWord(point, 2),
  yLo: getWord(point, 3),
})

/** Splits the 256 bytes of a G2 point (EIP-2537) into the contracts' struct `G2Point`. */
export const toG2Struct = (point: Hex) => ({
  xc0Hi: getWord(point, 0),
  xc0Lo: getWord(point, 1),
  xc1Hi: getWord(point, 2),
  xc1Lo: getWord(point, 3),
  yc0Hi: getWord(point, 4),
  yc0Lo: getWord(point, 5),
  yc1Hi: getWord(point, 6),
  yc1Lo: getWord(point, 7),
})
