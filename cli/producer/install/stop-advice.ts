import { describeStop } from '#client/operator/answers.ts'
import { readStatus } from '../status/table.ts'

/** Returns whether an error, or one of its causes, says that nothing listens at a port. */
const isRefused = (error: unknown): boolean =>
  error instanceof Error && (('code' in error && error.code === 'ECONNREFUSED') || isRefused(error.cause))

/**
 * Returns a line that says what stopping the operator at `url` would cost, or none if nothing listens there. It never
 * rejects, because the advice must not keep anybody from installing an update.
 */
export async function readStopAdvice(url: string): Promise<readonly string[]> {
  const question = 'Safe to restart the operator?'

  try {
    return [`${question} ${describeStop((await readStatus(url)).stop)}`]
  } catch (error) {
    return isRefused(error) ? [] : [`${question} Unknown. It is not responding.`]
  }
}
