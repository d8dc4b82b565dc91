import { getErrorMessage } from '#common/errors.ts'

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is already in use',
  EADDRNOTAVAIL: 'this machine has no such address',
  EACCES: 'no permission to use the port',
  ENOTFOUND: 'unknown host name',
}

/**
 * Returns why a server cannot listen. The system's error code is taken from the message, because libp2p wraps it in
 * several lines of text.
 */
export function describeListenFailure(cause: unknown): string {
  const [code = ''] = /\bE[A-Z]{4,}\b/.exec(getErrorMessage(cause)) ?? []
  return REASONS[code] ?? (code === '' ? getErrorMessage(cause) : code)
}
