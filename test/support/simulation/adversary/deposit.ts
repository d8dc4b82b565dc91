import type { Root } from '#common/ids.ts'
import { decodeDepositMessage, encodeDepositMessage } from '#operator/protocol/messages/deposit.ts'
import { SLOT_MS } from '../deposit/chain.ts'
import { type Intercepted, NOTHING, type Space, type Strategy, toAll } from './strategy.ts'

/** Milliseconds into a slot of Gloas at which the timers of a deposit fire. */
const TIMERS: Readonly<Record<string, number>> = { 'the deadline of the payload': 6_000, 'the end of the try': SLOT_MS }

/** Faulty members never send the transaction, whatever their strategy is. */
export const DEPOSIT_SPACE: Space = {
  forgeries: { partial: ['another root', 'no point'] },
  timers: Object.keys(TIMERS),
  nearMs: 1_000,
  traits: { signature: ['valid', 'of another block'] },
}

export const KNOWN_DEPOSIT_ATTACKS: readonly Strategy[] = [
  { rules: { partial: toAll(NOTHING) }, traits: {} },
  { rules: {}, traits: { signature: 'of another block' } },
]

/** Reads a message of the deposit channel, which is sent at the time `now`, for the adversary. */
export function interceptDeposit(bytes: Uint8Array, now: number): Intercepted {
  const message = decodeDepositMessage(bytes)
  return {
    kind: 'partial',
    getTimerTime: (timer) => now - (now % SLOT_MS) + (TIMERS[timer] ?? 0),
    forge(name) {
      if (name === 'another root') return [encodeDepositMessage({ ...message, root: `0x${'11'.repeat(32)}` as Root })]
      return [encodeDepositMessage({ ...message, signature: `0x${'11'.repeat(192)}` as typeof message.signature })]
    },
  }
}
