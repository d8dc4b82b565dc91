// The checks of the disk and the memory.

import { closeSync, existsSync, fsyncSync, openSync, rmSync, writeSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readFreeBytes } from '#operator/app/health/disk-space.ts'
import type { Line } from './line.ts'

const SLOW_FSYNC_MS = 20
const MIN_DISK_BYTES = 2 ** 30
/** Enough for an operator, including the 1.5 GB that a balance proof adds once Heze's state has key registrations. */
const MIN_MEMORY_BYTES = 1.9e9
const FSYNC_SAMPLES = 21
const GIB = 2 ** 30

export function checkDisk(dataDir: string): Line {
  let dir = dataDir
  while (!existsSync(dir)) dir = dirname(dir)
  const free = readFreeBytes(dir)
  const ms = measureFsyncMs(join(dir, `.doctor-${process.pid}`))
  const space = free === null ? 'does not report its free space' : `${(free / GIB).toFixed(1)} GiB free`
  const finding = { what: 'disk', found: `${space}, a synced write takes ${ms.toFixed(1)} ms` }
  if (free !== null && free < MIN_DISK_BYTES)
    return { ...finding, advice: 'free up disk space: an operator signs nothing that it cannot record' }
  return ms > SLOW_FSYNC_MS
    ? { ...finding, advice: 'put the data directory on an SSD: each duty waits for it' }
    : finding
}

/** Returns the median duration of a small write with fsync, in milliseconds. */
function measureFsyncMs(file: string): number {
  const descriptor = openSync(file, 'wx', 0o600)

  try {
    const times = Array.from({ length: FSYNC_SAMPLES }, () => {
      const start = performance.now()
      writeSync(descriptor, Buffer.alloc(500))
      fsyncSync(descriptor)
      return performance.now() - start
    })
    return times.sort((a, b) => a - b)[FSYNC_SAMPLES >> 1] ?? 0
  } finally {
    closeSync(descriptor)
    rmSync(file)
  }
}

export function checkMemory(): Line {
  const free = process.availableMemory()
  const finding = { what: 'memory', found: `${(free / GIB).toFixed(1)} GiB available` }
  return free < MIN_MEMORY_BYTES
    ? {
        ...finding,
        advice: 'free up or add memory, unless the operator is already running. After Heze, it may need 1.9 GB',
      }
    : finding
}
