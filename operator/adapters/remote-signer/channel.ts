import type { Readable } from 'node:stream'

/** The size limit of a request or response. The largest request carries all dealings of a rotation. */
const MAX_LINE_BYTES = 16 << 20
const NEWLINE = 10

/**
 * TLS with a pre-shared key and ephemeral Diffie-Hellman. It needs no certificates, and somebody who steals the key
 * cannot decrypt earlier connections.
 */
export const ENCRYPTION = {
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.2',
} as const

/** The file descriptor of the socket between a child signer and the operator that spawned it. */
export const PARENT_CHANNEL = 3

/** Calls `onLine` for each line from the socket. Destroys the socket if a line exceeds `MAX_LINE_BYTES`. */
export function onLines(socket: Readable, onLine: (line: string) => void): void {
  let pieces: Buffer[] = []
  let bufferedBytes = 0
  socket.on('data', (chunk: Buffer) => {
    let from = 0

    for (let end = chunk.indexOf(NEWLINE); end >= 0 && !socket.destroyed; end = chunk.indexOf(NEWLINE, from)) {
      const line = Buffer.concat([...pieces, chunk.subarray(from, end)]).toString('utf8')
      pieces = []
      bufferedBytes = 0
      from = end + 1
      onLine(line)
    }

    const rest = chunk.subarray(from)
    if (rest.length === 0) return
    pieces.push(rest)
    bufferedBytes += rest.length
    if (bufferedBytes > MAX_LINE_BYTES)
      socket.destroy(new Error(`a line is longer than the limit of ${MAX_LINE_BYTES} bytes`))
  })
}
