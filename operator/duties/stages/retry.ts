import { getBackoff } from '#common/backoff.ts'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import { raceAbort } from '#common/time.ts'
import { createSignerTimeoutError, DutyError } from '../reasons.ts'
import { type SlotClock, sleepOrThrow } from '../time.ts'
import { type Duty, getDutyId, type Signed } from '../types.ts'

export type RetryPorts = { readonly time: SlotClock; readonly log: Log }

/**
 * Runs a step of a duty that is prepared ahead of its slot, and retries it twice per slot until that slot begins. Logs
 * the first failure. Such early failures often pass: the beacon node may not have the dependent block yet.
 * @throws DutyError of the last attempt when the slot has begun or the signal aborts.
 */
export async function retryAhead<T>(
  { time, log }: RetryPorts,
  duty: Duty,
  step: () => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step()
    } catch (failure) {
      if (!(failure instanceof DutyError) || signal.aborted || time.now() >= duty.slot) throw failure
      if (attempt === 1)
        log.warn('duty failed, retrying until its slot', {
          duty: getDutyId(duty),
          reason: getErrorMessage(failure),
        })
      await sleepOrThrow(time.clock, time.slotMs / 2, signal, () => failure)
    }
  }
}

/**
 * Codes of refusals that waiting cannot change. All others may pass, for example when the signer sees the finality, the
 * takeover or the deposit that the operator has seen, or when its disk has space again.
 */
const FINAL_REFUSALS: ReadonlySet<string> = new Set([
  'SOURCE_AFTER_TARGET',
  'DOUBLE_VOTE',
  'SURROUNDING_VOTE',
  'SURROUNDED_VOTE',
  'SOURCE_TOO_OLD',
  'TARGET_TOO_OLD',
  'DOUBLE_BLOCK',
  'SLOT_TOO_OLD',
  'PAYS_OTHERS',
  'PROTECTION_LOST',
  'BAD_VALUE',
  'FENCED',
])
/** The delay between attempts to sign, as a fraction of a slot. It starts short enough for a block, and doubles. */
const SIGN_RETRY_DELAY = { first: 1 / 48, max: 1 / 2 }

const isFinalRefusal = ({ cause }: DutyError): boolean =>
  cause instanceof OpenPoolsError && FINAL_REFUSALS.has(cause.code)

/**
 * Asks the signer until it signs, refuses for good, or the signal aborts at the duty's deadline. That is safe, because
 * the message stays the same and the signer checks each attempt. Logs the first refusal.
 * @throws The last refusal.
 */
export async function signWithRetry(
  { time, log }: RetryPorts,
  duty: Duty,
  sign: () => Promise<Signed>,
  signal: AbortSignal,
): Promise<Signed> {
  for (let retries = 0; ; retries++) {
    try {
      return await raceAbort(sign(), signal, createSignerTimeoutError)
    } catch (failure) {
      if (!(failure instanceof DutyError) || isFinalRefusal(failure) || signal.aborted) throw failure
      if (retries === 0)
        log.warn('signer refused, retrying until the deadline', {
          duty: getDutyId(duty),
          reason: getErrorMessage(failure),
        })

      const delay = getBackoff(retries, SIGN_RETRY_DELAY)
      await sleepOrThrow(time.clock, delay * time.slotMs, signal, () => failure)
    }
  }
}
