// Adds the opcode SLOTNUM (EIP-7843). Headers have no slot number here, so it is computed from the timestamp. If the
// opcode is enabled, the beacon node writes its slot schedule to the client's data directory.
import { existsSync, readFileSync } from 'node:fs'
import { getSlotAt } from '../slot-times.ts'
import { SLOTNUM_FILE } from './constants.ts'

const { EVM, EVMError } = await import(import.meta.resolve('@ethereumjs/evm'))

let schedule

/** Returns the slot of a time in seconds. Undefined while the chain does not have the opcode. */
export function slotNumberAt(timestamp) {
  schedule ??= existsSync(SLOTNUM_FILE) ? JSON.parse(readFileSync(SLOTNUM_FILE, 'utf8')) : undefined

  const slot = schedule && getSlotAt(schedule.times, Number(timestamp) * 1000)
  return schedule === undefined || slot < schedule.from ? undefined : slot
}

function pushSlot({ interpreter, stack }) {
  const slot = slotNumberAt(interpreter.getBlockTimestamp())
  if (slot === undefined) throw new EVMError(EVMError.errorMessages.INVALID_OPCODE)
  stack.push(BigInt(slot))
}

const SLOTNUM = { opcode: 0x4b, opcodeName: 'SLOTNUM', baseFee: 2, logicFunction: pushSlot }
const originalGetActiveOpcodes = EVM.prototype.getActiveOpcodes

EVM.prototype.getActiveOpcodes = function getActiveOpcodes() {
  this._customOpcodes = [SLOTNUM]
  return originalGetActiveOpcodes.call(this)
}
