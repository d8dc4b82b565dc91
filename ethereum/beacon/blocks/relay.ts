import { request as askHttp, type IncomingMessage, type ServerResponse } from 'node:http'
import { request as askHttps } from 'node:https'
import { urlToHttpOptions } from 'node:url'

export type Relay = ReturnType<typeof createRelay>

const BID_PATH = '/eth/v1/builder/header/'
/** Bids that are remembered. A beacon node asks for one or two in a slot. */
const BIDS_KEPT = 8
/** A bid has a few thousand bytes. */
const MOST_BYTES = 1024 * 1024

/**
 * Stands between the beacon node and a relay, or a program such as mev-boost that speaks for
 * several. Remembers their bids, because the beacon node does not tell what a relay has signed.
 */
export function createRelay(url: string) {
  // A relay's URL has its public key in front of the host.
  const { auth: _, path = '', ...server } = urlToHttpOptions(new URL(url))
  const base = (path ?? '').replace(/\/$/, '')
  const ask = server.protocol === 'https:' ? askHttps : askHttp
  const kept: Buffer[] = []

  function keep(answer: IncomingMessage): void {
    const parts: Buffer[] = []
    let size = 0
    answer.on('data', (part: Buffer) => {
      size += part.length
      if (size <= MOST_BYTES) parts.push(part)
    })
    answer.on('end', () => {
      if (size > MOST_BYTES) return
      kept.unshift(Buffer.concat(parts))
      kept.splice(BIDS_KEPT)
    })
  }

  return {
    /** Returns the last bids as they came, as JSON or SSZ, the newest first. */
    bids: (): readonly Buffer[] => kept,
    /** Passes a request of the beacon node on to the relay, and the answer back. */
    pass(request: IncomingMessage, response: ServerResponse): void {
      const asked = request.url ?? '/'
      // The relay has to answer in a form that can be read here.
      const { host, 'accept-encoding': encoding, ...headers } = request.headers
      const passed = ask({ ...server, path: `${base}${asked}`, method: request.method, headers }, (answer) => {
        answer.on('error', () => response.destroy())
        try {
          response.writeHead(answer.statusCode ?? 502, answer.headers)
        } catch {
          // Node reads some answers that it refuses to write, such as one with the status 099.
          return void response.destroy()
        }
        if (asked.startsWith(BID_PATH) && answer.statusCode === 200) keep(answer)
        answer.pipe(response)
      })
      passed.on('error', () => (response.headersSent ? response.destroy() : response.writeHead(502).end()))
      response.on('close', () => passed.destroy())
      request.pipe(passed)
    },
  }
}
