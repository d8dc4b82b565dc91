// Switches forwarding off for the duties of odd slots. Each two slots are then a pair of runs on the same connections.
import { Forwarding } from '#operator/duties/forwarding.ts'

export const hasForwarding = (slot: number): boolean => slot % 2 === 0

const { sendCopy, noteOriginal } = Forwarding.prototype

Forwarding.prototype.sendCopy = function sendInEvenSlots(duty, ...rest) {
  if (hasForwarding(duty.slot)) sendCopy.call(this, duty, ...rest)
}

Forwarding.prototype.noteOriginal = function noteInEvenSlots(duty, ...rest) {
  if (hasForwarding(duty.slot)) noteOriginal.call(this, duty, ...rest)
}
