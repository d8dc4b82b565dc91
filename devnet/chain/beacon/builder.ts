import { DOMAIN_APPLICATION_BUILDER, DOMAIN_BEACON_PROPOSER, ForkSeq } from '@lodestar/params'
import {
  computeDomain,
  computeSigningRoot,
  createIndexedSignatureSetFromComponents,
  executionPayloadToPayloadHeader,
} from '@lodestar/state-transition'
import { type bellatrix, type electra, ssz } from '@lodestar/types'
import { toHex } from '@lodestar/utils'
import { HDNodeWallet } from 'ethers'
import { ACCOUNTS, CHAIN_ID, MNEMONIC } from '../execution/constants.ts'
import type { BuiltPayload } from '../execution/engine.ts'
import { BUILDER_KEY, BUILDER_PRICE_GWEI } from './builder-key.ts'
import type { BeaconChain } from './chain.ts'
import { InvalidOperationError } from './errors.ts'
import { payloadAttributes } from './producer.ts'
import { areValid } from './signatures.ts'
import type { StoredBlock } from './store.ts'

const PRICE = BigInt(BUILDER_PRICE_GWEI) * 10n ** 9n
/** A contract may take the payment. */
const PAYMENT_GAS = 100_000
const MAX_FEE = 100n * 10n ** 9n
/** Bids and payloads that are kept. */
const KEPT = 4

function forgetOldest(map: Map<string, unknown>): void {
  const [oldest = ''] = map.keys()
  if (map.size > KEPT) map.delete(oldest)
}

type Registration = bellatrix.SignedValidatorRegistrationV1

/**
 * Builds blocks for sale, and is the relay too (builder-specs). It bids for each proposer that has
 * registered. The last transaction of its payloads pays the proposer.
 */
export class Builder {
  readonly #chain: BeaconChain
  /** The last of the accounts with ETH. */
  readonly #wallet = HDNodeWallet.fromPhrase(MNEMONIC, undefined, `m/44'/60'/0'/0/${ACCOUNTS - 1}`)
  readonly #registrations = new Map<string, Registration['message']>()
  readonly #payloads = new Map<string, BuiltPayload>()
  readonly #bids = new Map<string, Promise<electra.SignedBuilderBid>>()

  constructor(chain: BeaconChain) {
    this.#chain = chain
    chain.emitter.on('head', (block: StoredBlock) => {
      if (this.#registrations.size > 0) setImmediate(() => void this.#buildAhead(block).catch(() => undefined))
    })
  }

  get publicKey(): string {
    return toHex(BUILDER_KEY.toPublicKey().toBytes())
  }

  /** Throws `InvalidOperationError` if the validator has not signed. */
  register({ message, signature }: Registration): void {
    const root = computeSigningRoot(ssz.bellatrix.ValidatorRegistrationV1, message, this.#domain())
    const index = this.#chain.headState.epochCtx.pubkeyCache.getIndex(message.pubkey)
    const isSigned = index !== null && areValid(this.#chain.headState, [createIndexedSignatureSetFromComponents(index, root, signature)])
    if (!isSigned) throw new InvalidOperationError(`Validator ${toHex(message.pubkey)} has not signed its registration`)
    const known = this.#registrations.get(toHex(message.pubkey))
    if (known === undefined || known.timestamp < message.timestamp) this.#registrations.set(toHex(message.pubkey), message)
  }

  /**
   * Returns the bid for a slot. Undefined if the proposer has not registered, or if the head is
   * another block.
   */
  async bid(slot: number, parentHash: Uint8Array, proposer: Uint8Array): Promise<electra.SignedBuilderBid | undefined> {
    const parent = this.#chain.head
    const registration = this.#registrations.get(toHex(proposer))
    if (registration === undefined || toHex(parent.executionHash) !== toHex(parentHash) || slot <= parent.slot) return undefined
    const key = `${slot} ${parent.rootHex}`
    const bid = this.#bids.get(key) ?? this.#build(slot, parent, registration)
    this.#bids.set(key, bid)
    forgetOldest(this.#bids)
    bid.catch(() => this.#bids.delete(key))
    return await bid
  }

  /** Has the next slot's payload ready when somebody asks for it. */
  async #buildAhead(block: StoredBlock): Promise<void> {
    // The execution client hears of the head first.
    await this.#chain.serial.run(async () => undefined)
    const slot = block.slot + 1
    const state = this.#chain.states.advanced(block, slot)
    const proposer = state.validators.getReadonly(state.epochCtx.getBeaconProposer(slot)).pubkey
    await this.bid(slot, block.executionHash, proposer)
  }

  async #build(slot: number, parent: StoredBlock, registration: Registration['message']): Promise<electra.SignedBuilderBid> {
    const state = this.#chain.states.advanced(parent, slot)
    const { address } = this.#wallet
    const nonce = await this.#chain.engine.transactionCount(address)
    const payment = await this.#wallet.signTransaction({
      ...{ type: 2, chainId: CHAIN_ID, nonce, to: toHex(registration.feeRecipient), value: PRICE },
      ...{ gasLimit: PAYMENT_GAS, maxFeePerGas: MAX_FEE, maxPriorityFeePerGas: 0 },
    })
    const feeRecipient = Uint8Array.from(Buffer.from(address.slice(2), 'hex'))
    const attributes = payloadAttributes(this.#chain, state, { slot, parent, feeRecipient })
    const built = await this.#chain.engine.buildPaidPayload(parent.executionHash, attributes, payment)
    this.#payloads.set(toHex(built.payload.blockHash), built)
    forgetOldest(this.#payloads)

    const header = executionPayloadToPayloadHeader(ForkSeq.electra, built.payload) as electra.ExecutionPayloadHeader
    const pubkey = BUILDER_KEY.toPublicKey().toBytes()
    const message = { header, blobKzgCommitments: built.commitments, executionRequests: built.requests, value: PRICE, pubkey }
    return { message, signature: BUILDER_KEY.sign(computeSigningRoot(ssz.electra.BuilderBid, message, this.#domain())).toBytes() }
  }

  /** Returns the payload of a signed block. Throws `InvalidOperationError`. */
  reveal({ message, signature }: electra.SignedBlindedBeaconBlock): BuiltPayload {
    const built = this.#payloads.get(toHex(message.body.executionPayloadHeader.blockHash))
    if (built === undefined) throw new InvalidOperationError('This builder has no such payload')
    const { slot, proposerIndex } = message
    const domain = this.#chain.config.getDomain(slot, DOMAIN_BEACON_PROPOSER, slot)
    const root = computeSigningRoot(ssz.electra.BlindedBeaconBlock, message, domain)
    const isSigned = areValid(this.#chain.headState, [createIndexedSignatureSetFromComponents(proposerIndex, root, signature)])
    if (!isSigned) throw new InvalidOperationError(`Validator ${proposerIndex} has not signed the block`)
    return built
  }

  #domain(): Uint8Array {
    return computeDomain(DOMAIN_APPLICATION_BUILDER, this.#chain.config.GENESIS_FORK_VERSION, new Uint8Array(32))
  }
}
