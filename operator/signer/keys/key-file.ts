// What a producer is told about a lost key file. The files next to it may be the only copy of its shares, so no advice
// may suggest that the directory is empty, or that starting over costs nothing.
import { KeyFileError } from '#ethereum/keys/errors.ts'
import { readIfPresent } from '../files.ts'

/** The directory of the keys within the data directory. */
export const SIGNER_DIR = 'signer'

export const LOST_FILE_ADVICE =
  'Copy it from your backup, and delete nothing. Without a backup, see "Other cases" in docs/producers.md'

/** Returns the error NO_KEYS, for a key directory that does not exist. */
export function createNoKeysError(directory: string): KeyFileError {
  const message = `there are no keys in ${directory}: create them with "openpools init". If you had keys there, delete nothing, and see "Backups" in docs/producers.md instead`
  return new KeyFileError('NO_KEYS', message, { directory })
}

/**
 * Reads a file that belongs to existing keys.
 * @throws KeyFileError BAD_FILE, with its `path`, if it is missing.
 */
export function readKeyFile(path: string): Buffer {
  const content = readIfPresent(path)
  if (content === undefined) throw new KeyFileError('BAD_FILE', `${path} is missing. ${LOST_FILE_ADVICE}`, { path })
  return content
}
