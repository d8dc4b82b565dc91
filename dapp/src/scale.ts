/** The tick marks of an axis in ascending order, and the decimals needed to tell them apart. */
export type Scale = { readonly marks: readonly number[]; readonly digits: number }

const MAX_STEPS = 4

/** Returns round marks that enclose 0 and all values: steps of 1, 2 or 5 times a power of ten. */
export function computeScale(values: readonly number[]): Scale {
  const lowest = values.reduce((a, b) => Math.min(a, b), 0)
  const highest = values.reduce((a, b) => Math.max(a, b), 0)
  if (lowest === highest) return { marks: [0, 1], digits: 0 }

  const minStep = (highest - lowest) / MAX_STEPS
  const power = 10 ** Math.floor(Math.log10(minStep))
  const step = power * ([1, 2, 5].find((factor) => factor * power >= minStep) ?? 10)
  const first = Math.floor(lowest / step)
  const last = Math.ceil(highest / step)
  return {
    marks: Array.from({ length: last - first + 1 }, (_, index) => (first + index) * step),
    digits: Math.max(0, -Math.floor(Math.log10(step))),
  }
}
