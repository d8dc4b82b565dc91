import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import type { AttestationData, Header } from '#devnet/scenario/watch/beacon-api.ts'
import type { SignatureReader, SignedAttestation, SignedBlock } from './signatures.ts'

type SentAttestation = { readonly attester_index: string; readonly data: AttestationData }
type SentBlock = {
  readonly message: Readonly<Record<'slot' | 'proposer_index' | 'parent_root' | 'state_root', string>>
}

/** Parsers for the routes on which operators send slashable messages. */
const READERS: Readonly<Record<string, (body: unknown, reader: SignatureReader) => void>> = {
  '/eth/v2/beacon/pool/attestations': (body, reader) => {
    for (const { attester_index, data } of body as readonly SentAttestation[])
      reader.attestation(toSignedAttestation(Number(attester_index), data))
  },
  // Before Gloas the block is wrapped together with its blobs.
  '/eth/v2/beacon/blocks': (body, reader) =>
    reader.block(parseBlock((body as { readonly signed_block?: SentBlock }).signed_block ?? (body as SentBlock))),
}

/** Reads the attestations and blocks that operators send to a beacon node. Everything passes through unchanged. */
export class Tap {
  readonly #target: string
  readonly #reader: SignatureReader
  readonly #server = createServer((incoming, response) => this.#pass(incoming, response))
  /** Attestations and blocks that were sent. */
  read = 0
  /** Messages that could not be read. A run with such a message proves nothing. */
  unread = 0

  constructor(target: string, reader: SignatureReader) {
    this.#target = target
    this.#reader = reader
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  async open(): Promise<this> {
    this.#server.listen(0, '127.0.0.1')
    await once(this.#server, 'listening')
    return this
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  #pass(incoming: IncomingMessage, response: ServerResponse): void {
    const { method = 'GET', url = '/', headers } = incoming
    const read = method === 'POST' ? READERS[url.split('?')[0] ?? ''] : undefined

    if (read !== undefined && headers['content-type']?.startsWith('application/json') !== true) {
      // The operator sends it again as JSON.
      response.writeHead(415).end()
      return
    }

    const upstream = request(`${this.#target}${url}`, { method, headers }, (reply) => {
      response.writeHead(reply.statusCode ?? 502, reply.headers)
      reply.pipe(response)
      reply.on('error', () => response.destroy())
    })
    upstream.on('error', () => response.destroy())
    response.on('close', () => upstream.destroy())
    incoming.pipe(upstream)
    if (read === undefined) return
    // What is signed counts, even if the beacon node never gets it.
    json(incoming)
      .then((body) => {
        read(body, this.#reader)
        this.read++
      })
      .catch(() => {
        this.unread++
      })
  }
}

export function toSignedAttestation(
  validator: number,
  { slot, index, beacon_block_root, source, target }: AttestationData,
): SignedAttestation {
  const content = [slot, index, beacon_block_root, source.epoch, source.root, target.epoch, target.root].join()
  return { validator, source: Number(source.epoch), target: Number(target.epoch), content }
}

/** A block's state root commits to all of it. */
export function toSignedBlock({ slot, proposerIndex, parentRoot, stateRoot }: Omit<Header, 'root'>): SignedBlock {
  return { slot, validator: proposerIndex, content: `${parentRoot},${stateRoot}` }
}

function parseBlock({ message: { slot, proposer_index, parent_root, state_root } }: SentBlock): SignedBlock {
  return toSignedBlock({
    slot: Number(slot),
    proposerIndex: Number(proposer_index),
    parentRoot: parent_root,
    stateRoot: state_root,
  })
}
