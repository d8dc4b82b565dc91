import { isUtf8 } from 'node:buffer'
import { KeyFileError } from './errors.ts'
import { describeUnreadableFile, readFileWithPath } from './file-errors.ts'

const MIN_LENGTH = 8

/**
 * Reads a password: the first line of a file, untrimmed and not normalized, because each keystore format has its own
 * rules for that. Throws `KeyFileError` BAD_PASSWORD if the file cannot be read or is not UTF-8.
 */
export function readPassword(path: string): string {
  const [line = ''] = readUtf8(path).split(/\r?\n/, 1)
  return line
}

/**
 * Reads the password of an operator's own keys. Throws `KeyFileError` BAD_PASSWORD like
 * `readPassword`, and if the password has less than 8 characters.
 */
export function readOperatorPassword(path: string): string {
  const password = readPassword(path)
  if (password.length >= MIN_LENGTH) return password
  const message = `expected a password of at least ${MIN_LENGTH} characters in the first line of ${path}, got ${password.length}`
  throw new KeyFileError('BAD_PASSWORD', message, { path })
}

function readUtf8(path: string): string {
  let bytes: Buffer
  try {
    bytes = readFileWithPath(path)
  } catch (cause) {
    throw new KeyFileError('BAD_PASSWORD', describeUnreadableFile('a password file', path, cause), { path }, { cause })
  }
  // UTF-16 without a byte order mark can be valid UTF-8. Its zero bytes give it away.
  if (isUtf8(bytes) && !bytes.includes(0)) return new TextDecoder().decode(bytes)
  const message = `expected UTF-8 text in the password file ${path}: save it again in that encoding`
  throw new KeyFileError('BAD_PASSWORD', message, { path })
}
