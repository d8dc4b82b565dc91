import { lstatSync, readlinkSync, realpathSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/**
 * Resolves a symbolic link, even if its target does not exist. Any other path is returned unchanged. Callers need the
 * target because SQLite keeps its write-ahead log beside it, and because a rename must not replace the link.
 * @throws The file system's error ELOOP for a cycle of links.
 */
export function resolveSymlink(path: string): string {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return path

  try {
    return realpathSync.native(path)
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error
    return resolveSymlink(resolve(realpathSync.native(dirname(path)), readlinkSync(path)))
  }
}
