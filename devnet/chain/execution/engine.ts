import type { electra } from '@lodestar/types'
import { fromHex, toHex } from '@lodestar/utils'
import { type JsonRpc, jsonRpc } from './json-rpc.ts'
import {
  type PayloadJson,
  payloadFromJson,
  payloadToJson,
  requestsFromJson,
  requestsToJson,
  versionedHash,
  withdrawalToJson,
} from './payload.ts'

export type ForkchoiceState = {
  readonly head: Uint8Array
  readonly safe: Uint8Array
  readonly finalized: Uint8Array
}

export type PayloadAttributes = {
  /** Unix seconds. */
  readonly timestamp: number
  readonly prevRandao: Uint8Array
  readonly feeRecipient: Uint8Array
  readonly withdrawals: electra.ExecutionPayload['withdrawals']
  readonly parentBeaconBlockRoot: Uint8Array
}

export type BuiltPayload = {
  readonly payload: electra.ExecutionPayload
  readonly requests: electra.ExecutionRequests
  /** Wei for the fee recipient. */
  readonly value: bigint
  readonly commitments: Uint8Array[]
  readonly proofs: Uint8Array[]
  readonly blobs: Uint8Array[]
}

type PayloadStatus = { readonly status: string; readonly validationError?: string | null }
type BuiltJson = {
  readonly executionPayload: PayloadJson
  readonly blockValue: string
  readonly blobsBundle: { readonly commitments: string[]; readonly proofs: string[]; readonly blobs: string[] }
  readonly executionRequests: string[]
}

/** Header fields of execution block 0 that the beacon chain's genesis needs. */
export type GenesisBlock = {
  readonly hash: string
  readonly stateRoot: string
  readonly receiptsRoot: string
  readonly logsBloom: string
  readonly gasLimit: string
  readonly timestamp: string
  readonly baseFeePerGas: string
}

/**
 * Calls the Engine API of Prague (execution-apis, engine/prague). Calls have no timeout: with one, a busy machine could
 * abandon and restart the same block forever.
 */
export class Engine {
  readonly #engine: JsonRpc
  readonly #rpc: JsonRpc

  constructor(urls: { readonly engineUrl: string; readonly executionUrl: string }) {
    this.#engine = jsonRpc(urls.engineUrl)
    this.#rpc = jsonRpc(urls.executionUrl)
  }

  async genesisBlock(): Promise<GenesisBlock> {
    return (await this.#rpc('eth_getBlockByNumber', ['0x0', false])) as GenesisBlock
  }

  /** engine_forkchoiceUpdatedV3. With attributes it starts building a payload, and returns its id. */
  async forkchoiceUpdated(state: ForkchoiceState, attributes?: PayloadAttributes): Promise<string | null> {
    const response = (await this.#engine('engine_forkchoiceUpdatedV3', [
      {
        headBlockHash: toHex(state.head),
        safeBlockHash: toHex(state.safe),
        finalizedBlockHash: toHex(state.finalized),
      },
      attributes === undefined ? null : attributesToJson(attributes),
    ])) as { payloadStatus: PayloadStatus; payloadId: string | null }
    expectValid('engine_forkchoiceUpdatedV3', response.payloadStatus)
    return response.payloadId
  }

  /** engine_getPayloadV4. The client finishes a payload once: never ask twice for one id. */
  async getPayload(payloadId: string): Promise<BuiltPayload> {
    return builtFromJson((await this.#engine('engine_getPayloadV4', [payloadId])) as BuiltJson)
  }

  /**
   * engine_newPayloadV4.
   * @throws Error if the payload is not VALID, with the client's reason.
   */
  async newPayload(
    block: Pick<electra.BeaconBlockBody, 'executionPayload' | 'executionRequests' | 'blobKzgCommitments'> & {
      readonly parentRoot: Uint8Array
    },
  ): Promise<void> {
    const status = (await this.#engine('engine_newPayloadV4', [
      payloadToJson(block.executionPayload),
      block.blobKzgCommitments.map(versionedHash),
      toHex(block.parentRoot),
      requestsToJson(block.executionRequests),
    ])) as PayloadStatus
    expectValid('engine_newPayloadV4', status)
  }
}

function attributesToJson(attributes: PayloadAttributes): object {
  return {
    timestamp: `0x${attributes.timestamp.toString(16)}`,
    prevRandao: toHex(attributes.prevRandao),
    suggestedFeeRecipient: toHex(attributes.feeRecipient),
    withdrawals: attributes.withdrawals.map(withdrawalToJson),
    parentBeaconBlockRoot: toHex(attributes.parentBeaconBlockRoot),
  }
}

function builtFromJson({ executionPayload, blockValue, blobsBundle, executionRequests }: BuiltJson): BuiltPayload {
  return {
    payload: payloadFromJson(executionPayload),
    requests: requestsFromJson(executionRequests),
    value: BigInt(blockValue),
    commitments: blobsBundle.commitments.map(fromHex),
    proofs: blobsBundle.proofs.map(fromHex),
    blobs: blobsBundle.blobs.map(fromHex),
  }
}

function expectValid(method: string, { status, validationError }: PayloadStatus): void {
  if (status !== 'VALID')
    throw new Error(`${method}: expected status VALID, received ${status}: ${validationError ?? 'no reason given'}`)
}
