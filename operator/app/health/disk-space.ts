import { rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '#common/clock.ts'

const TEST_DATA = new Uint8Array(64 * 1024)
const TEST_FILE = '.disk-space'
/** The result of a test write is cached this long, because the status may be requested many times a second. */
const CACHE_MS = 5_000

/** Returns the free bytes on the disk of a directory. Null if the file system reports none, or impossible ones. */
export function readFreeBytes(dir: string): number | null {
  try {
    const { bavail, blocks, bsize } = statfsSync(dir)
    // Some FUSE and network mounts report a size of 0. Where the reserve for root is in use, `bavail` can wrap around.
    return blocks * bsize > 0 && bavail <= blocks ? bavail * bsize : null
  } catch {
    return null
  }
}

/**
 * Returns a function that tries to write to the directory, and returns the error or undefined. Free space alone would
 * not reveal quotas or a read-only disk.
 */
export function watchDiskSpace(dir: string, clock: Clock): () => unknown {
  const file = join(dir, TEST_FILE)
  let triedAt = -Infinity
  let failure: unknown

  return () => {
    const now = clock.now()
    // If the clock was set back, the cached result is not used.
    if (now >= triedAt && now - triedAt < CACHE_MS) return failure
    triedAt = now
    failure = undefined

    try {
      writeFileSync(file, TEST_DATA)
      rmSync(file)
    } catch (error) {
      failure = error

      try {
        rmSync(file, { force: true })
      } catch {
        // On a read-only disk the file cannot be removed. The first error is the more useful one.
      }
    }

    return failure
  }
}
