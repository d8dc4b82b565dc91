import type { ComponentChildren } from 'preact'
import { useErrorBoundary } from 'preact/hooks'

/** Keeps the rest of the page working if a screen throws, such as on invalid data from a node. */
export function ErrorBoundary({ children }: { readonly children: ComponentChildren }) {
  const [error, tryAgain] = useErrorBoundary()
  if (error === undefined) return children
  return (
    <section class="card empty">
      <p>
        The node returned data that this page cannot display. Your ETH is not affected. Send nothing until this works
        again.
      </p>
      <button type="button" class="main" onClick={tryAgain}>
        Try again
      </button>
    </section>
  )
}
