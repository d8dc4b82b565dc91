import { effect } from '@preact/signals'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { formatFixed } from '../format.ts'
import { estimateRecentGrowth, stakeValue } from '../state.ts'

/** The decimals to try in turn. With large text on a phone, the last ones would break onto a line of their own. */
const DIGITS = [9, 4, 2]
/** Number of large digits after the point. */
const LARGE_DIGITS = 4
/** Fixed-point scale with which the growth, a float, is applied to a bigint. */
const PRECISION = 1_000_000_000_000

/** Returns the balance, extrapolated from the last block at the recent growth rate. */
function extrapolateBalance(): bigint {
  return (
    stakeValue.value + (stakeValue.value * BigInt(Math.round(estimateRecentGrowth() * PRECISION))) / BigInt(PRECISION)
  )
}

function isOneLine(large: HTMLElement, small: HTMLElement): boolean {
  const [first, ...rest] = [...large.getClientRects(), ...(small.textContent ? small.getClientRects() : [])]
  return first === undefined || rest.every(({ top }) => top < first.bottom - first.height / 4)
}

/** Shows the balance as it grows. It writes to the DOM directly, to avoid ten renders per second. */
export function LiveBalance() {
  const large = useRef<HTMLSpanElement>(null)
  const small = useRef<HTMLSpanElement>(null)
  useLayoutEffect(() => {
    const update = () => {
      const balance = extrapolateBalance()
      if (large.current === null || small.current === null) return

      for (const digits of DIGITS) {
        const text = formatFixed(balance, digits)
        const cut = text.length - Math.max(0, digits - LARGE_DIGITS)
        large.current.textContent = text.slice(0, cut)
        small.current.textContent = text.slice(cut)
        if (isOneLine(large.current, small.current)) return
      }
    }

    const prefersReducedMotion = matchMedia('(prefers-reduced-motion: reduce)').matches
    const timer = setInterval(update, prefersReducedMotion ? 10_000 : 100)
    const unsubscribe = effect(update)

    return () => {
      clearInterval(timer)
      unsubscribe()
    }
  }, [])
  return (
    <p class="growing" translate={false}>
      <span ref={large} />
      <span class="faint" ref={small} /> <span class="unit">ETH</span>
    </p>
  )
}
