import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  closeSync,
  existsSync,
  fstatSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  statSync,
  unlinkSync,
  writeSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { KeyFileError } from '#ethereum/keys/errors.ts'
import { readFileWithPath } from '#ethereum/keys/file-errors.ts'
import { resolveSymlink } from '#ethereum/keys/real-path.ts'

const OWNER_ONLY_FILE = 0o600
const OWNER_ONLY_DIRECTORY = 0o700
const WRITABLE_BY_ALL = 0o002
const WRITABLE_BY_GROUP = 0o020
const STICKY = 0o1000
/** Suffix of a file that is still being written. */
const TEMP_SUFFIX = '.tmp'

const sync = promisify(fsync)

/** Like `syncDirectory`, without blocking the main thread. */
async function syncDirectoryAsync(path: string): Promise<void> {
  const descriptor = openSync(path, 'r')

  try {
    await sync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

/** Fsyncs a directory, which makes created, renamed and removed files durable. */
export function syncDirectory(path: string): void {
  const descriptor = openSync(path, 'r')

  try {
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

function writeAll(descriptor: number, bytes: Uint8Array): void {
  for (let offset = 0; offset < bytes.length; ) offset += writeSync(descriptor, bytes, offset)
}

/**
 * Creates a directory and its parents, accessible to the owner only. It is on disk when the call returns, or a power
 * cut could take it away with all files that were synced in it.
 * @throws KeyFileError NO_DATA_DIR on a file system that allows no directories, such as /proc, where Node's recursive
 *   `mkdir` would loop forever.
 */
export function createPrivateDirectory(path: string): void {
  try {
    mkdirSync(path, { mode: OWNER_ONLY_DIRECTORY })
  } catch (cause) {
    if (getErrorCode(cause) === 'EEXIST' && statSync(path).isDirectory()) return
    if (getErrorCode(cause) !== 'ENOENT' || path === '') throw cause

    if (existsSync(dirname(path))) {
      throw new KeyFileError(
        'NO_DATA_DIR',
        `cannot create a directory at ${path}: its file system allows none; choose another path`,
        { path },
        { cause },
      )
    }

    createPrivateDirectory(dirname(path))
    createPrivateDirectory(path)
  }

  syncDirectory(dirname(path))
}

/**
 * Closes a data directory again if a copy has left it open to others, who could then replace the keys or roll back
 * the slashing protection records. Returns whether it was open. A shared directory such as /tmp is left alone.
 * @throws KeyFileError NO_DATA_DIR if all users can write to the directory, and it belongs to another user.
 */
export function closeToOthers(path: string): boolean {
  const mode = statSync(path, { throwIfNoEntry: false })?.mode ?? 0
  if ((mode & (WRITABLE_BY_ALL | WRITABLE_BY_GROUP)) === 0 || (mode & STICKY) !== 0) return false

  try {
    chmodSync(path, OWNER_ONLY_DIRECTORY)
    return true
  } catch (cause) {
    // A container may get its volume through a group, without owning it.
    if ((mode & WRITABLE_BY_ALL) === 0) return false

    const message = `${path} is writable by all users: chown it to this user, and run "chmod 700" on it`
    throw new KeyFileError('NO_DATA_DIR', message, { path }, { cause })
  }
}

/** Atomically writes a file that only its owner can read. It is on disk when the promise resolves. */
export async function writeDurably(target: string, content: Uint8Array | string): Promise<void> {
  const path = resolveSymlink(target)
  const temporary = `${path}.${randomBytes(6).toString('hex')}${TEMP_SUFFIX}`
  const descriptor = openSync(temporary, 'wx', OWNER_ONLY_FILE)

  try {
    writeAll(descriptor, typeof content === 'string' ? Buffer.from(content, 'utf8') : content)
    await sync(descriptor)
  } finally {
    closeSync(descriptor)
  }

  renameSync(temporary, path)
  await syncDirectoryAsync(dirname(path))
}

/**
 * Returns whether there is anything at a path. Unlike `existsSync`, it does not take a link to an unmounted disk for
 * nothing.
 * @throws The file system's error if a directory may not be searched.
 */
export const isPresent = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false }) !== undefined

/** Reads a file. Undefined if there is none. */
export function readIfPresent(path: string): Buffer | undefined {
  try {
    return readFileWithPath(path)
  } catch (error) {
    if (isNotFound(error)) return undefined
    throw error
  }
}

/** Overwrites a file with random bytes, and returns its open descriptor. Undefined if there is no such file. */
function overwrite(path: string): number | undefined {
  let descriptor: number

  try {
    descriptor = openSync(path, 'r+')
  } catch (error) {
    if (isNotFound(error)) return undefined
    throw error
  }

  try {
    writeAll(descriptor, randomBytes(fstatSync(descriptor).size))
    return descriptor
  } catch (error) {
    closeSync(descriptor)
    throw error
  }
}

/**
 * Overwrites a file and removes it, so that a stolen disk does not hold it. A missing file is fine.
 * It is gone when the call returns.
 */
export function shred(path: string): void {
  const descriptor = overwrite(path)
  if (descriptor === undefined) return

  try {
    fsyncSync(descriptor)
    ftruncateSync(descriptor)
  } finally {
    closeSync(descriptor)
  }

  unlinkSync(path)
  syncDirectory(dirname(path))
}

/** Erases the temporary files that a crash has left in a directory. */
export function shredUnfinished(directory: string): void {
  for (const file of readdirSync(directory)) if (file.endsWith(TEMP_SUFFIX)) shred(join(directory, file))
}

/** Like `shred`, but does not block the main thread while it waits for the disk. */
export async function shredAsync(path: string): Promise<void> {
  const descriptor = overwrite(path)
  if (descriptor === undefined) return

  try {
    await sync(descriptor)
    ftruncateSync(descriptor)
  } finally {
    closeSync(descriptor)
  }

  unlinkSync(path)
  await syncDirectoryAsync(dirname(path))
}

const getErrorCode = (error: unknown): unknown => (error instanceof Error && 'code' in error ? error.code : undefined)
const isNotFound = (error: unknown): boolean => getErrorCode(error) === 'ENOENT'
