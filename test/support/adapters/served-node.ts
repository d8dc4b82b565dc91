import type { ServerResponse } from 'node:http'
import { connectBeaconNode } from '#ethereum/beacon/connect.ts'
import type { BeaconNodeClient } from '#ethereum/beacon/node.ts'
import { sendJson, TestServer } from './http.ts'
import { recordingLog } from './log.ts'

/** Returns a root of 32 equal bytes. */
export const root = (byte: string): `0x${string}` => `0x${byte.repeat(32)}`

/**
 * The settings that the node serves: a customized minimal preset, Electra from genesis, Fulu at
 * epoch 3, Gloas at epoch 100, and a key that Lodestar does not know.
 */
export const SPEC = {
  PRESET_BASE: 'minimal',
  CONFIG_NAME: 'test-net',
  SLOTS_PER_EPOCH: '4',
  MAX_SEED_LOOKAHEAD: '1',
  EPOCHS_PER_SLASHINGS_VECTOR: '8',
  EPOCHS_PER_HISTORICAL_VECTOR: '64',
  SECONDS_PER_SLOT: '1',
  DEPOSIT_CHAIN_ID: '424242',
  GENESIS_FORK_VERSION: '0x10000001',
  ALTAIR_FORK_VERSION: '0x10000002',
  BELLATRIX_FORK_VERSION: '0x10000003',
  CAPELLA_FORK_VERSION: '0x10000004',
  DENEB_FORK_VERSION: '0x10000005',
  ELECTRA_FORK_VERSION: '0x10000006',
  FULU_FORK_VERSION: '0x10000007',
  ALTAIR_FORK_EPOCH: '0',
  BELLATRIX_FORK_EPOCH: '0',
  CAPELLA_FORK_EPOCH: '0',
  DENEB_FORK_EPOCH: '0',
  ELECTRA_FORK_EPOCH: '0',
  FULU_FORK_EPOCH: '3',
  GLOAS_FORK_VERSION: '0x10000008',
  GLOAS_FORK_EPOCH: '100',
  BLOB_SCHEDULE: [{ EPOCH: '5', MAX_BLOBS_PER_BLOCK: '9' }],
  SOME_CLIENTS_OWN_KEY: { nested: [true] },
}

/** The settings of a chain with mainnet's preset, as Hoodi has it, and with Heze at epoch 200. */
export const HEZE_SPEC = {
  ...SPEC,
  PRESET_BASE: 'mainnet',
  SLOTS_PER_EPOCH: '32',
  EPOCHS_PER_SLASHINGS_VECTOR: '8192',
  EPOCHS_PER_HISTORICAL_VECTOR: '65536',
  HEZE_FORK_VERSION: '0x10000009',
  HEZE_FORK_EPOCH: '200',
}

export const GENESIS = {
  genesis_time: '1700000000',
  genesis_validators_root: root('ab'),
  genesis_fork_version: '0x10000001',
}

export type Route = (response: ServerResponse, body: string, accept: string, query: string) => void

/** Serves the REST API of a beacon node from a table of routes. */
export class ServedNode {
  readonly routes = new Map<string, Route>()
  readonly server = new TestServer((request, response, body) => {
    const [path = '', query = ''] = (request.url ?? '').split('?')
    const route = this.routes.get(`${request.method} ${path}`)
    if (route === undefined) return sendJson(response, { code: 404, message: `no ${path}` }, 404)
    route(response, body, request.headers.accept ?? '', query)
  })

  /** Answers a path with this value. */
  data(path: string, value: unknown): void {
    this.routes.set(`GET ${path}`, (response) =>
      sendJson(response, { data: value, execution_optimistic: false, finalized: false }),
    )
  }

  /** Starts the server, and connects to it as an operator does. */
  async connect(spec: object = SPEC, genesis = GENESIS): Promise<BeaconNodeClient> {
    this.data('/eth/v1/config/spec', spec)
    this.data('/eth/v1/beacon/genesis', genesis)
    this.data('/eth/v1/beacon/states/head/finality_checkpoints', {
      previous_justified: { epoch: '1', root: root('01') },
      current_justified: { epoch: '2', root: root('02') },
      finalized: { epoch: '1', root: root('01') },
    })
    await this.server.start()
    return connectBeaconNode({ url: this.server.url, log: recordingLog() })
  }
}
