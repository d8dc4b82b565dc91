import { request as askHttp, type IncomingMessage, type ServerResponse } from 'node:http'
import { request as askHttps } from 'node:https'
import { urlToHttpOptions } from 'node:url'
import type { PublicKey } from '../../../client/ids.ts'
import type { Log } from '../../core/ports/log.ts'

export type Relay = ReturnType<typeof createRelay>

const BID_PATH = '/eth/v1/builder/header/'
/** Bids that are remembered. A beacon node asks for one or two in a slot. */
const BIDS_KEPT = 8
/** A bid has a few thousand bytes. */
const MOST_BYTES = 1024 * 1024
/** The status of the Builder API for a relay that has no bid. */
const NO_BID = 204

/**
 * Stands between the beacon node and a relay, or a program such as mev-boost that speaks for
 * several. Remembers their bids, because the beacon node does not tell what a relay has signed.
 * Keeps the bids of unknown relays from the beacon node, which then returns its own block at once
 * (docs/decisions/0082-no-bid-of-an-unknown-relay.md).
 */
export function createRelay(url: string, log: Log) {
  // A relay's URL has its public key in front of the host.
  const { auth: _, path = '', ...server } = urlToHttpOptions(new URL(url))
  const base = (path ?? '').replace(/\/$/, '')
  const ask = server.protocol === 'https:' ? askHttps : askHttp
  const kept: Buffer[] = []
  let known: ReadonlySet<PublicKey> | undefined

  /** Reads a bid, and remembers it. Returns undefined if no member would sign for it. */
  async function keep(answer: IncomingMessage): Promise<Buffer | undefined> {
    const parts: Buffer[] = []
    let size = 0
    for await (const part of answer as AsyncIterable<Buffer>) {
      size += part.length
      if (size > MOST_BYTES) return undefined
      parts.push(part)
    }
    if (known === undefined) return undefined
    const body = Buffer.concat(parts)
    // This module is loaded before the beacon node has named Lodestar's preset.
    const relay = (await import('./bids.ts')).relayOf(body)
    if (relay === undefined || !known.has(relay)) {
      log.warn('bid not used: choose relays that the other members know', { relay: relay ?? 'not readable' })
      return undefined
    }
    kept.unshift(body)
    kept.splice(BIDS_KEPT)
    return body
  }

  async function passBack(asked: string, answer: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!asked.startsWith(BID_PATH) || answer.statusCode !== 200) {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
      return
    }
    const bid = await keep(answer)
    if (bid === undefined) response.writeHead(NO_BID).end()
    else response.writeHead(200, answer.headers).end(bid)
  }

  return {
    /** Returns the last bids as they came, as JSON or SSZ, the newest first. */
    bids: (): readonly Buffer[] => kept,
    /** Names the relays whose bids count. Until then no bid is passed on. */
    trust(relays: ReadonlySet<PublicKey>): void {
      known = relays
    },
    /** Passes a request of the beacon node on to the relay, and the answer back. */
    pass(request: IncomingMessage, response: ServerResponse): void {
      const asked = request.url ?? '/'
      // The relay has to answer in a form that can be read here.
      const { host, 'accept-encoding': encoding, ...headers } = request.headers
      const passed = ask({ ...server, path: `${base}${asked}`, method: request.method, headers }, (answer) => {
        answer.on('error', () => response.destroy())
        // Node reads some answers that it refuses to write, such as one with the status 099.
        passBack(asked, answer, response).catch(() => response.destroy())
      })
      passed.on('error', () => (response.headersSent ? response.destroy() : response.writeHead(502).end()))
      response.on('close', () => passed.destroy())
      request.pipe(passed)
    },
  }
}
