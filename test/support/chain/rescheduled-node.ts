import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { createParser } from 'eventsource-parser'
import { FORKS, type ForkName } from '#devnet/scenario/watch/fork-watch.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { getSlotAt } from '#ethereum/spec/slots.ts'
import { sendJson } from '../adapters/http.ts'
import { pickHeaders } from './changed-heze-node.ts'
import { openOldBranch, readData } from './old-branch.ts'

const NEVER = '18446744073709551615'
const PUBLICATION =
  /^\/eth\/v\d\/(beacon\/(?!states)|validator\/(aggregate_and_proofs|contribution_and_proofs|proposer_preferences))/

/** The epochs of the forks that a node has scheduled. */
export type ForkEpochs = Readonly<Partial<Record<ForkName, number>>>

type HeadData = Readonly<Record<string, unknown>>
type Chain = { readonly beaconUrl: string; readonly prunedBeaconUrl: string }

/**
 * Starts a proxy that gives a beacon node another fork schedule.
 * - If that lacks one of the chain's forks, the node is outdated. From that fork on it follows an old branch and refuses
 *   publications, but still calls itself healthy and names duties.
 * - If it has a fork that the chain lacks, the node calls the chain's blocks those of that fork.
 */
export async function startRescheduledNode(chain: Chain, initial: ForkEpochs) {
  const spec = await loadBeaconSpec(chain.beaconUrl)
  const served = await readData<object>(`${chain.beaconUrl}/eth/v1/config/spec`)
  const branches = new Map<number, ReturnType<typeof openOldBranch>>()
  const counts = { inventedBlocks: 0 }
  let schedule = initial

  const getSlot = (): number => getSlotAt(spec, Date.now())
  const getOwnFork = (slot: number): string =>
    FORKS.findLast((name) => (schedule[name] ?? Infinity) * spec.slotsPerEpoch <= slot) ?? 'fulu'

  /** Returns the old branch if the node is on one in this slot. */
  const getBranch = (slot: number) => {
    const missed = FORKS.find((name) => schedule[name] === undefined)
    const forkSlot = Number(spec.values[`${missed?.toUpperCase()}_FORK_EPOCH`] ?? NEVER) * spec.slotsPerEpoch
    if (slot < forkSlot) return undefined
    if (!branches.has(forkSlot)) branches.set(forkSlot, openOldBranch(chain.beaconUrl, forkSlot, spec.slotsPerEpoch))
    return branches.get(forkSlot)
  }

  /** Answers a request from the old branch. Returns false if the real node's answer will do. */
  async function answerFromBranch({ method, url = '/' }: IncomingMessage, response: ServerResponse): Promise<boolean> {
    const slot = getSlot()
    const branch = await getBranch(slot)
    if (branch === undefined) return false

    const { pathname, searchParams } = new URL(url, 'http://node')
    const [, kind, id] = /^\/eth\/v\d\/beacon\/(headers|blocks)\/(\w+)$/.exec(pathname) ?? []
    const header = id === undefined ? undefined : await branch.findHeader(id, slot)
    const send = (data: unknown) => sendJson(response, { execution_optimistic: false, finalized: false, data })
    const refuse = (code: number, message: string) => sendJson(response, { code, message }, code)
    const synced = { sync_distance: '0', is_syncing: false, is_optimistic: false, el_offline: false }

    if (method === 'POST' && PUBLICATION.test(pathname)) refuse(400, 'invalid signature')
    else if (pathname.endsWith('/head/finality_checkpoints')) send(branch.finality)
    else if (pathname.endsWith('/attestation_data')) send(branch.getAttestationData(Number(searchParams.get('slot'))))
    else if (pathname.endsWith('/syncing')) send({ ...synced, head_slot: branch.getHead(slot).header.message.slot })
    else if (kind === 'headers' && header !== undefined) send(header)
    else if (id !== undefined && (header === undefined || branch.isInvented(header.root))) refuse(404, 'no such block')
    else return false
    return true
  }

  /** Passes the real node's events on, or those of the old branch in their place. */
  async function passEvents(events: AsyncIterable<Uint8Array>, response: ServerResponse): Promise<void> {
    const write = (type: string, data: object) => response.write(`event: ${type}\ndata: ${JSON.stringify(data)}\n\n`)
    const pending: { readonly event?: string | undefined; readonly data: string }[] = []
    const parser = createParser({ onEvent: (event) => pending.push(event) })
    let announced = ''

    for await (const chunk of events) {
      parser.feed(Buffer.from(chunk).toString())

      for (const { event: type = '', data } of pending.splice(0)) {
        const json = JSON.parse(data) as HeadData
        const head = (json.data ?? json) as HeadData
        const slot = Number(head.slot ?? getSlot())
        const branch = await getBranch(slot)
        const writeHead = (fields: HeadData) =>
          write(type, type === 'head_v2' ? { version: getOwnFork(slot), data: fields } : fields)

        if (!type.startsWith('head')) {
          if (branch === undefined) write(type, json)
        } else if (branch === undefined) {
          writeHead(head)
        } else {
          const { root, header } = branch.getHead(slot)
          if (!branch.isInvented(root) || root === announced) continue
          announced = root
          counts.inventedBlocks++
          writeHead({ ...head, slot: header.message.slot, block: root })
        }
      }
    }
  }

  async function pass(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url = '/' } = request
    const disconnected = new AbortController()
    response.once('close', () => disconnected.abort())

    const body = await buffer(request)
    const epochs = FORKS.map((name) => [`${name.toUpperCase()}_FORK_EPOCH`, String(schedule[name] ?? NEVER)])
    if (url === '/eth/v1/config/spec') return sendJson(response, { data: { ...served, ...Object.fromEntries(epochs) } })
    if (await answerFromBranch(request, response)) return

    const answer = await fetch(chain.prunedBeaconUrl + url, {
      method,
      headers: pickHeaders(Object.entries(request.headers)),
      signal: disconnected.signal,
      ...(method === 'POST' && { body }),
    })
    response.writeHead(answer.status, pickHeaders(answer.headers)).flushHeaders()
    if (answer.ok && answer.body && url.startsWith('/eth/v1/events')) await passEvents(answer.body, response)
    else for await (const chunk of answer.body ?? []) response.write(chunk)
    response.end()
  }

  const server = createServer({ keepAliveTimeout: 120_000 }, (request, response) => {
    pass(request, response).catch(() => response.destroy())
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    counts,
    /** Gives the node another schedule. It keeps its connections, as behind a proxy, so nothing reveals the update. */
    update(next: ForkEpochs): void {
      schedule = next
    },
    stop(): void {
      server.closeAllConnections()
      server.close()
    },
  }
}
