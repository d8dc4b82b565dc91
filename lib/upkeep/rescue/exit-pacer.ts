import type { Call } from '#contracts/ports.ts'
import { EXIT_REQUESTS_PER_BLOCK, type TaskContext } from '../task.ts'
import type { StakedPool } from '../tasks/pools.ts'

/** A batch of requests: its slot, its size, and how many pools were not exiting before it. */
type Batch = { readonly slot: number; readonly requests: number; readonly staying: number }

/**
 * Paces the EIP-7002 requests of a rescue, which runs in every slot and has no turns. After a batch it waits two slots
 * for every three requests. Exits that operators and other rescues have caused meanwhile count too, so that all senders
 * together keep that pace. It never looks at the fee, which strangers can raise.
 */
export class ExitPacer {
  #last: Batch | undefined

  /**
   * Runs `request`, unless it is too early for another batch.
   * @param staked All pools that have a validator.
   */
  async run<Context extends TaskContext>(
    context: Context,
    staked: readonly StakedPool[],
    request: (context: Context) => Promise<void>,
  ): Promise<void> {
    const { slot } = context
    const staying = staked.filter(({ validator }) => validator.exitEpoch === Number.POSITIVE_INFINITY).length

    if (this.#last !== undefined) {
      const requests = Math.max(this.#last.requests, this.#last.staying - staying)
      if (slot < this.#last.slot + requests / EXIT_REQUESTS_PER_BLOCK) return
    }

    const send: TaskContext['send'] = async (call) => {
      const outcome = await context.send(call)
      if (outcome.status === 'included') this.#last = { slot, requests: countRequests(call), staying }
      return outcome
    }

    await request({ ...context, send })
  }
}

/** Returns the most EIP-7002 requests that a call can make. */
function countRequests(call: Call): number {
  if (call.method === 'exitAll') return call.args[0].length
  return call.method === 'withdrawFromPools' ? call.args[2].length : 0
}
