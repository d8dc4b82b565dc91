import { setFlagsFromString } from 'node:v8'

/**
 * Keeps the heaps of this process small, also on a machine with much memory. It needs no flag of
 * Node, so it works however the process was started. Call it before large modules are loaded.
 */
export function keepHeapSmall(): void {
  // Otherwise the room for new objects grows to 128 MB.
  setFlagsFromString('--semi-space-growth-factor=1')
  // Otherwise garbage is collected only when the heap has up to four times what is in use.
  setFlagsFromString('--heap-growing-percent=50')
}
