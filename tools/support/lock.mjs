import { readlinkSync, symlinkSync, unlinkSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'

/** Returns the result of a call, or undefined if it fails with the given error code. */
function ignoring(code, call) {
  try {
    return call()
  } catch (error) {
    if (error.code === code) return undefined
    throw error
  }
}

/** EPERM means that the process exists and belongs to another user. */
const isAlive = (pid) => ignoring('EPERM', () => ignoring('ESRCH', () => process.kill(pid, 0)) ?? false) ?? true

/**
 * Takes a lock between processes. Resolves with a function that releases it. The lock is also released when the process
 * exits. If another process holds it, `wait` is called once with that process's id, and the function that `wait`
 * returns is called when the lock has been taken.
 *
 * The lock is a symbolic link to the holder's process id. It is created atomically with that id, so the lock of a
 * killed process can be recognized and removed.
 */
export async function lock(path, wait) {
  const take = () => ignoring('EEXIST', () => symlinkSync(String(process.pid), path) ?? true)
  const holder = () => ignoring('ENOENT', () => Number(readlinkSync(path)))
  const release = () => ignoring('ENOENT', () => unlinkSync(path))
  let end

  while (!take()) {
    const pid = holder()
    if (pid === undefined) continue

    if (pid === process.pid || !isAlive(pid)) {
      // One process at a time removes an old lock. Otherwise a second process could remove the new
      // lock of the first.
      const done = await lock(`${path}-of-${pid}`, wait)
      if (holder() === pid) release()
      done()
      continue
    }

    end ??= wait(pid)
    await setTimeout(200)
  }

  end?.()
  process.once('exit', release)

  return () => {
    process.off('exit', release)
    release()
  }
}
