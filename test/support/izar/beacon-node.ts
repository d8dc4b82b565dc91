// A beacon node in Heze that crosses into Izar. After the fork it answers as the source of Lodestar 2.2.0 does: on the
// old routes, with Izar's keys, signatures and validator records, and without sync committees.
import type { ServerResponse } from 'node:http'
import { ssz } from '@lodestar/types'
import { getBytes, toBeHex } from 'ethers'
import { sendJson, TestServer } from '../adapters/http.ts'
import { MAINNET_SPEC } from '../chain/spec-server.ts'
import type { Validator } from '../ethereum/beacon-epoch.ts'
import type { Network } from '../network/network.ts'
import type { ScriptedChain } from './scripted-chain.ts'

const FORKS = ['ALTAIR', 'BELLATRIX', 'CAPELLA', 'DENEB', 'ELECTRA', 'FULU', 'GLOAS', 'HEZE', 'IZAR']
const SLOTS_PER_EPOCH = 32
const NEVER = String(2n ** 64n - 1n)
const BYTES = { heze: { key: 48, signature: 96 }, izar: { key: 40, signature: 2_264 } }
/** Every pool attests in this slot of each epoch. */
const ATTESTATION_SLOT = 1

const fill = (bytes: number): string => `0x${'ab'.repeat(bytes)}`
/** Each slot has a block, whose root is the slot. */
const getRoot = (slot: number): string => toBeHex(Math.max(0, slot), 32)
const getCheckpoint = (epoch: number) => ({ epoch: String(epoch), root: getRoot(epoch * SLOTS_PER_EPOCH) })
const getDependentRoot = (epoch: number): string => getRoot((epoch - 1) * SLOTS_PER_EPOCH - 1)
const formatEpoch = (epoch: number): string => (Number.isFinite(epoch) ? String(epoch) : NEVER)

type Request = { readonly id: string; readonly query: URLSearchParams; readonly body: unknown }
/** The body of a response, or the status of an empty one. */
type Answer = { readonly version?: string; readonly data: unknown; readonly dependent_root?: string } | number

/** Creates the node. It knows no state, so no balance can be proven through it. */
export function createIzarNode({ beacon, facts }: Network, chain: ScriptedChain, izarEpoch: number) {
  const getFork = (slot: number) => (slot >= izarEpoch * SLOTS_PER_EPOCH ? 'izar' : 'heze')
  const getHeadSlot = (): number => chain.getHead().slot
  const getSlot = (id: string): number => (id === 'head' ? getHeadSlot() : Number(id))
  const findPool = (index: string) => [...beacon.validators.values()].find((record) => String(record.index) === index)
  /** The epochs of the attestations that operators have published. */
  const attested: number[] = []

  const spec = {
    ...MAINNET_SPEC,
    ...Object.fromEntries(FORKS.map((name, index) => [`${name}_FORK_VERSION`, `0x0${index + 1}000000`])),
    ...Object.fromEntries(FORKS.map((name) => [`${name}_FORK_EPOCH`, name === 'IZAR' ? String(izarEpoch) : '0'])),
    PRESET_BASE: 'mainnet',
    GENESIS_FORK_VERSION: facts.genesisForkVersion,
    DEPOSIT_CHAIN_ID: '31337',
  }

  function getHeader({ id }: Request): Answer {
    const slot = getSlot(id)
    const roots = { parent_root: getRoot(slot - 1), state_root: getRoot(slot), body_root: getRoot(slot) }
    const message = { slot: String(slot), proposer_index: '0', ...roots }
    const header = { message, signature: fill(BYTES[getFork(slot)].signature) }
    return slot > getHeadSlot() ? 404 : { data: { root: getRoot(slot), canonical: true, header } }
  }

  function getBlock({ id }: Request): Answer {
    const slot = getSlot(id)
    const version = getFork(slot)
    const block = ssz.heze.SignedBeaconBlock.defaultValue()
    Object.assign(block.message, { slot, parentRoot: getBytes(getRoot(slot - 1)) })
    Object.assign(block.message.body.signedExecutionPayloadBid.message, {
      slot,
      parentBlockRoot: block.message.parentRoot,
      parentBlockHash: getBytes(chain.getBlockBefore(slot).hash ?? ''),
      blockHash: getBytes(chain.getBlockBefore(slot + 1).hash ?? ''),
    })
    const data = { ...Object(ssz.heze.SignedBeaconBlock.toJson(block)), signature: fill(BYTES[version].signature) }
    return slot > getHeadSlot() ? 404 : { version, data }
  }

  function describeValidator(record: Validator) {
    const { publicKey, withdrawalCredentials } = record
    const keys = {
      heze: { pubkey: publicKey, withdrawal_credentials: withdrawalCredentials },
      izar: {
        version: '0',
        pubkey: fill(BYTES.izar.key),
        vrf_root: fill(32),
        execution_address: `0x${withdrawalCredentials.slice(-40)}`,
        max_effective_balance: '2048000000000',
      },
    }
    const validator = {
      ...keys[getFork(getHeadSlot())],
      effective_balance: String(record.effectiveBalance),
      slashed: record.isSlashed,
      activation_eligibility_epoch: formatEpoch(record.eligible),
      activation_epoch: formatEpoch(record.active),
      exit_epoch: formatEpoch(record.exit),
      withdrawable_epoch: formatEpoch(record.withdrawable),
    }
    const status = record.exit > beacon.epoch ? 'active_ongoing' : 'exited_unslashed'
    return { index: String(record.index), balance: String(Math.floor(record.balance)), status, validator }
  }

  function getValidators({ body }: Request): Answer {
    const isBls = getFork(getHeadSlot()) === 'heze'
    const find = (id: string) => findPool(id) ?? (isBls ? beacon.validators.get(id) : undefined)
    return { data: (body as { ids: string[] }).ids.flatMap((id) => find(id) ?? []).map(describeValidator) }
  }

  /** Validators of strangers survive the fork, with new keys. */
  function getAttesterDuties({ id, body }: Request): Answer {
    const epoch = Number(id)
    const slot = epoch * SLOTS_PER_EPOCH + ATTESTATION_SLOT
    const committee = { committee_index: '0', committee_length: '128', committees_at_slot: '1' }
    const data = (body as string[])
      .filter((index) => findPool(index) === undefined || epoch < Math.min(izarEpoch, findPool(index)?.exit ?? 0))
      .map((index) => ({
        ...committee,
        pubkey: findPool(index)?.publicKey ?? fill(BYTES[getFork(slot)].key),
        validator_index: index,
        validator_committee_index: String(Number(index) % 128),
        slot: String(slot),
      }))
    return { dependent_root: getDependentRoot(epoch), data }
  }

  function getProposerDuties({ id }: Request): Answer {
    const slots = Array.from({ length: SLOTS_PER_EPOCH }, (_, offset) => Number(id) * SLOTS_PER_EPOCH + offset)
    const toDuty = (slot: number) => ({ pubkey: fill(BYTES[getFork(slot)].key), validator_index: '0', slot: `${slot}` })
    return { dependent_root: getDependentRoot(Number(id)), data: slots.map(toDuty) }
  }

  function getAttestationData({ query }: Request): Answer {
    const slot = Number(query.get('slot'))
    const epoch = Math.floor(slot / SLOTS_PER_EPOCH)
    const checkpoints = { source: getCheckpoint(epoch - 1), target: getCheckpoint(epoch) }
    return { data: { slot: String(slot), index: '0', beacon_block_root: getRoot(slot), ...checkpoints } }
  }

  function getFinality(): Answer {
    const { finalizedEpoch } = chain.getHead()
    const finalized = getCheckpoint(finalizedEpoch)
    return { data: { previous_justified: finalized, current_justified: getCheckpoint(finalizedEpoch + 1), finalized } }
  }

  /** By the path after /eth/vN/. A group in it is the request's `id`. */
  const routes: Readonly<Record<string, (request: Request) => Answer>> = {
    'config/spec': () => ({ data: spec }),
    'beacon/genesis': () => ({
      data: {
        genesis_time: String(facts.genesisTime),
        genesis_fork_version: facts.genesisForkVersion,
        genesis_validators_root: facts.genesisValidatorsRoot,
      },
    }),
    'node/version': () => ({ data: { version: 'Lodestar/v2.2.0' } }),
    'node/syncing': () => ({ data: { head_slot: String(getHeadSlot()), sync_distance: '0', is_syncing: false } }),
    'beacon/headers/(\\w+)': getHeader,
    'beacon/blocks/(\\w+)': getBlock,
    'beacon/states/head/finality_checkpoints': getFinality,
    'beacon/states/\\w+/validators': getValidators,
    'debug/beacon/states/(\\w+)': ({ id }) => (id === 'head' ? { version: getFork(getHeadSlot()), data: {} } : 404),
    'validator/duties/attester/(\\d+)': getAttesterDuties,
    'validator/duties/proposer/(\\d+)': getProposerDuties,
    'validator/duties/ptc/(\\d+)': ({ id }) => ({ dependent_root: getDependentRoot(Number(id)), data: [] }),
    'validator/duties/sync/(\\d+)': ({ id }) => (Math.max(Number(id), beacon.epoch) < izarEpoch ? { data: [] } : 400),
    'validator/attestation_data': getAttestationData,
    'validator/beacon_committee_subscriptions': () => 200,
    'validator/prepare_beacon_proposer': () => 410,
    'beacon/pool/attestations'() {
      attested.push(beacon.epoch)
      return 200
    },
  }

  function streamEvents(response: ServerResponse): void {
    const send = (event: string, data: object) => response.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`)
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()

    const stop = chain.onHead(() => {
      const { slot, finalizedEpoch } = chain.getHead()
      const epoch = Math.floor(slot / SLOTS_PER_EPOCH)
      const data = {
        slot: String(slot),
        block: getRoot(slot),
        current_epoch_dependent_root: getDependentRoot(epoch),
        next_epoch_dependent_root: getDependentRoot(epoch + 1),
      }
      // A client reads the clock at most every 10 ms, and drops finality from its future.
      setTimeout(() => {
        send('finalized_checkpoint', { epoch: String(finalizedEpoch), block: getCheckpoint(finalizedEpoch).root })
        send('head_v2', { version: getFork(slot), data })
      }, 20)
    })
    response.on('close', stop)
  }

  const server = new TestServer(({ url = '' }, response, text) => {
    const { pathname, searchParams: query } = new URL(url, 'http://node')
    if (pathname === '/eth/v1/events') return streamEvents(response)

    for (const [route, respond] of Object.entries(routes)) {
      const match = new RegExp(`^/eth/v\\d/${route}$`).exec(pathname)
      if (match === null) continue

      const answer = respond({ id: match[1] ?? '', query, body: text.match(/^[[{]/) && JSON.parse(text) })
      if (typeof answer === 'number') return sendJson(response, { code: answer, message: pathname }, answer)
      return sendJson(response, { execution_optimistic: false, finalized: false, ...answer })
    }

    sendJson(response, { code: 404, message: `no route ${pathname}` }, 404)
  })

  return { server, attested }
}
