import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import type { Type } from '@chainsafe/ssz'
import { ssz } from '#ethereum/ssz.ts'
import { type Change, convert } from './changed-heze.ts'

const PASSED_HEADERS = /^(accept|content-type|eth-.*)$/

export const pickHeaders = (headers: Iterable<[string, unknown]>): Record<string, string> =>
  Object.fromEntries(
    [...headers].flatMap(([name, value]) => (PASSED_HEADERS.test(name) ? [[name, String(value)]] : [])),
  )

/** Returns the draft's type of a response, if that is a block or state of Heze. */
function findType(url: string, { ok, headers }: Response): Type<unknown> | undefined {
  if (!ok || headers.get('eth-consensus-version') !== 'heze') return undefined
  if (url.startsWith('/eth/v2/debug/beacon/states/')) return ssz.heze.BeaconState
  if (url.startsWith('/eth/v2/beacon/blocks/')) return ssz.heze.SignedBeaconBlock
  if (!url.startsWith('/eth/v4/validator/blocks/')) return undefined
  return headers.get('eth-execution-payload-included') === 'true' ? ssz.heze.BlockContents : ssz.heze.BeaconBlock
}

/**
 * Starts a proxy that serves a beacon node's blocks and states as a final Heze with `getChange()` would. Their roots stay
 * those of the draft, so it suits only changes that make them undecodable.
 */
export async function startChangedHezeNode(target: string, getChange: () => Change | undefined) {
  async function pass(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url = '/' } = request
    const disconnected = new AbortController()
    response.once('close', () => disconnected.abort())

    const answer = await fetch(target + url, {
      method,
      headers: pickHeaders(Object.entries(request.headers)),
      signal: disconnected.signal,
      ...(method === 'POST' && { body: await buffer(request) }),
    })
    response.writeHead(answer.status, pickHeaders(answer.headers)).flushHeaders()

    const type = findType(url, answer)
    const change = getChange()
    if (type !== undefined && change !== undefined) response.write(convert(await answer.bytes(), type, change))
    else for await (const chunk of answer.body ?? []) response.write(chunk)
    response.end()
  }

  const server = createServer({ keepAliveTimeout: 120_000 }, (request, response) => {
    pass(request, response).catch(() => response.destroy())
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop(): void {
      server.closeAllConnections()
      server.close()
    },
  }
}
