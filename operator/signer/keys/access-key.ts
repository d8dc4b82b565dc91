import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { KeyFileError } from '#ethereum/keys/errors.ts'
import { readIfPresent, writeDurably } from '../files.ts'

/** Name of the file in the data directory. */
export const ACCESS_KEY = 'signer-access.key'

/**
 * Returns the pre-shared key with which operator processes authenticate to the signer process. Creates it on first use.
 */
export async function openAccessKey(dataDir: string): Promise<Uint8Array> {
  const path = join(dataDir, ACCESS_KEY)
  if (readIfPresent(path) === undefined) await writeDurably(path, `${randomBytes(32).toString('hex')}\n`)
  return readAccessKey(path)
}

/**
 * Reads the file.
 * @throws KeyFileError NO_KEYS or BAD_FILE
 */
export function readAccessKey(path: string): Uint8Array {
  const text = readIfPresent(path)?.toString('utf8').trim()

  if (text === undefined) {
    throw new KeyFileError(
      'NO_KEYS',
      `there is no access key at ${path}: copy ${ACCESS_KEY} from the signer's data directory`,
    )
  }

  if (!/^[0-9a-f]{64}$/.test(text))
    throw new KeyFileError(
      'BAD_FILE',
      `${path} does not hold an access key of 64 hex digits: copy ${ACCESS_KEY} from the signer again`,
      { path },
    )
  return Buffer.from(text, 'hex')
}
