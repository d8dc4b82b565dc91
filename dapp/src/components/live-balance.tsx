import { useLayoutEffect, useRef } from 'preact/hooks'
import { formatFixed } from '../format.ts'
import { getChainTime, stakeValue, store } from '../state.ts'

const DIGITS = 9
/** Number of large digits after the point. */
const LARGE_DIGITS = 4
/** Fixed-point scale with which the growth, a float, is applied to a bigint. */
const PRECISION = 1_000_000_000_000

/** Returns the balance, extrapolated from the last block at the recent growth rate. */
function extrapolateBalance(): bigint {
  const seconds = Math.max(0, getChainTime() - (store.overview.value?.time ?? 0))
  return (
    stakeValue.value +
    (stakeValue.value * BigInt(Math.round(seconds * store.growth.value * PRECISION))) / BigInt(PRECISION)
  )
}

/** Shows the balance as it grows. It writes to the DOM directly, to avoid ten renders per second. */
export function LiveBalance() {
  const large = useRef<HTMLSpanElement>(null)
  const small = useRef<HTMLSpanElement>(null)
  useLayoutEffect(() => {
    const update = () => {
      const text = formatFixed(extrapolateBalance(), DIGITS)
      const cut = text.length - DIGITS + LARGE_DIGITS
      if (large.current) large.current.textContent = text.slice(0, cut)
      if (small.current) small.current.textContent = text.slice(cut)
    }

    update()

    const prefersReducedMotion = matchMedia('(prefers-reduced-motion: reduce)').matches
    const timer = setInterval(update, prefersReducedMotion ? 10_000 : 100)
    const unsubscribe = stakeValue.subscribe(update)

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
