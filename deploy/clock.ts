import { getCreateAddress, type Provider } from 'ethers'
import { isRevert } from '#rpc/revert.ts'
import { Clock__factory } from '#typechain/factories/contracts/Clock__factory.ts'

/** `SLOTNUM PUSH0 MSTORE PUSH1 32 PUSH0 RETURN`. */
export const PROBE_CODE = '0x4b5f5260205ff3'

/** Returns the address of the probe contract that the clock's constructor creates. A contract's first nonce is 1. */
export const getProbeAddress = (clock: string): string => getCreateAddress({ from: clock, nonce: 1 })

/**
 * How the `Clock` contract determines the current slot.
 * - slotNumber: by the opcode `SLOTNUM` (EIP-7843)
 * - adoptable: from the timestamp, although the chain has `SLOTNUM`
 * - time: from the timestamp, because the chain has no `SLOTNUM`
 */
export type ClockSource = 'slotNumber' | 'adoptable' | 'time'

/** Reads the clock's source. Simulates `adoptSlotNumber` to find out whether the chain has the opcode. */
export async function readClockSource(provider: Provider, address: string): Promise<ClockSource> {
  const clock = Clock__factory.connect(address, provider)
  if (await clock.usesSlotNumber()) return 'slotNumber'

  try {
    await clock.adoptSlotNumber.staticCall()
    return 'adoptable'
  } catch (error) {
    if (isRevert(error)) return 'time'
    throw error
  }
}

/** Describes the clock's source for `openpools verify`, and what is left to do. */
export function describeClockSource(source: ClockSource, address: string): string {
  if (source === 'slotNumber')
    return 'The clock reads the slot with SLOTNUM (EIP-7843), so shorter slots do not affect it.'

  const data = Clock__factory.createInterface().encodeFunctionData('adoptSlotNumber')
  const chain =
    source === 'adoptable' ? 'This chain has SLOTNUM (EIP-7843).' : 'This chain has no SLOTNUM (EIP-7843) yet.'
  const call = `Operators call adoptSlotNumber once it works. So can any account, by sending ${data} to ${address}.`
  return `${chain} Until the clock adopts it, it computes the slot from the time. ${call}`
}
