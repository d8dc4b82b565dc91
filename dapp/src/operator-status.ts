import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { OperatorSummary } from '#client/operator/status.ts'

/** Short, because a whole ceremony takes only seconds. */
const REFRESH_MS = 1_000
/** The deadline for a whole answer. An operator that needs longer is missing its duties. */
const TIMEOUT_MS = 5_000

/**
 * Polls the operator that serves this page, while the tab is visible. An old answer, such as a yes to restarting, would
 * mislead, so it is never returned.
 * @returns Undefined until the operator answers, and null if it does not.
 */
export function useOperatorStatus(): OperatorSummary | null | undefined {
  const status = useSignal<OperatorSummary | null | undefined>(undefined)
  useEffect(() => {
    let isReading = false

    const read = async () => {
      if (document.hidden) status.value = undefined
      if (document.hidden || isReading) return

      isReading = true
      const answer = await fetch('./status', { signal: AbortSignal.timeout(TIMEOUT_MS) })
        .then((response) => response.json() as Promise<OperatorSummary>)
        .catch(() => null)
      isReading = false
      status.value = document.hidden ? undefined : answer
    }

    const poll = () => void read()
    const timer = setInterval(poll, REFRESH_MS)
    document.addEventListener('visibilitychange', poll)
    poll()

    return () => {
      clearInterval(timer)
      document.removeEventListener('visibilitychange', poll)
    }
  }, [])
  return status.value
}
