import { describeStop } from '#client/operator/answers.ts'
import { readStatus } from '../status/table.ts'

/**
 * Returns a line that says what stopping the operator at `url` would cost, or none if nothing listens there. It never
 * rejects, because the advice must not keep anybody from installing an update.
 */
export async function readStopAdvice(url: string): Promise<readonly string[]> {
  const question = 'Safe to restart the operator?'

  try {
    return [`${question} ${describeStop((await readStatus(url)).stop)}`]
  } catch (error) {
    const isStopped = error instanceof Error && error.message.includes('ECONNREFUSED')
    return isStopped ? [] : [`${question} Unknown. It is not responding, or it is running an older release.`]
  }
}
