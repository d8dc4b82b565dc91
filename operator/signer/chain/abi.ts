import { parsePool } from '#client/abi/views.ts'
import type { Pool } from '#client/rules/network-state.ts'
import type { Address, Hex, PoolId, Slot } from '#common/ids.ts'
import { toAddress, toNatural, toRoot } from '#common/parse.ts'
import { ChainError } from '#rpc/errors.ts'
import {
  CLUSTER_WORDS,
  DEPLOYMENT_WORDS,
  DRAW_WORDS,
  POOL_KEYS_WORDS,
  POOL_VIEW_WORDS,
  PRODUCER_WORDS,
  SELECTORS,
  TURNOUT_WORDS,
} from './abi.generated.ts'
import type { SignerBlock, SignerDeployment } from './port.ts'

// A minimal Solidity ABI codec for the signer's few view calls, so that the process with the secrets need not load
// ethers. Selectors and field positions are generated from the compiled contracts.

const WORD_BYTES = 32
const WORD_DIGITS = 2 * WORD_BYTES
/** Limit on the length of arrays and of `bytes`: more than any cluster, key or page of results has. */
const MAX_LENGTH = 128

/** Encodes a call whose arguments are all unsigned integers. */
const encodeCall = (selector: Hex, args: readonly number[]): Hex =>
  `${selector}${args.map((value) => value.toString(16).padStart(WORD_DIGITS, '0')).join('')}`

/** Encodes a call whose only argument is a `uint256[]`: its offset, its length and its items. */
export const encodeListCall = (selector: Hex, ids: readonly number[]): Hex =>
  encodeCall(selector, [WORD_BYTES, ids.length, ...ids])

/** The view functions that `checkDraw` calls. They take and return only unsigned integers. */
const DRAW_VIEWS = new Map<string, { readonly selector: Hex; readonly words: Readonly<Record<string, number>> }>([
  ['getDraw', { selector: SELECTORS.clusters.getDraw, words: DRAW_WORDS }],
  ['turnout', { selector: SELECTORS.producers.turnout, words: TURNOUT_WORDS }],
])

/**
 * Returns the calldata of one of `DRAW_VIEWS`, and the decoder of its result.
 * @throws ChainError for other methods.
 */
export function prepareDrawView(method: string, args: readonly unknown[]) {
  const view = DRAW_VIEWS.get(method)
  if (view === undefined) throw new ChainError('REFUSED', `expected a view function about a draw, got ${method}`)
  return {
    data: encodeCall(view.selector, args.map(Number)),
    decode: (result: unknown) => decodeOrThrow(`the result of ${method}`, () => toReader(result).uints(view.words)),
  }
}

/** Reads one ABI-encoded tuple. `word` is always the index of a 32-byte word, counted from the tuple's start. */
class AbiReader {
  readonly #digits: string
  readonly #start: number

  constructor(digits: string, start = 0) {
    this.#digits = digits
    this.#start = start
  }

  hex(word: number, bytes = WORD_BYTES): Hex {
    const start = this.#start + word * WORD_DIGITS
    if (start + bytes * 2 > this.#digits.length) throw new RangeError('the result is truncated')
    return `0x${this.#digits.slice(start, start + bytes * 2)}`
  }

  uint(word: number): bigint {
    return BigInt(this.hex(word))
  }

  /** Reads several fields as unsigned integers. */
  uints<Name extends string>(words: Readonly<Record<Name, number>>): Record<Name, bigint> {
    const fields = Object.entries<number>(words).map(([name, word]) => [name, this.uint(word)])
    return Object.fromEntries(fields)
  }

  number(word: number): number {
    return toNatural(this.uint(word))
  }

  address(word: number): Address {
    return toAddress(`0x${this.hex(word).slice(-40)}`)
  }

  /** Returns a reader of the dynamic value whose offset is in this word. */
  follow(word: number): AbiReader {
    return new AbiReader(this.#digits, this.#start + this.number(word) * 2)
  }

  array<T>(word: number, readItem: (items: AbiReader, index: number) => T): readonly T[] {
    const { length, content } = this.#readLengthPrefixed(word)
    return Array.from({ length }, (_, index) => readItem(content, index))
  }

  bytes(word: number): Hex {
    const { length, content } = this.#readLengthPrefixed(word)
    return content.hex(0, length)
  }

  #readLengthPrefixed(word: number): { readonly length: number; readonly content: AbiReader } {
    const value = this.follow(word)
    const length = value.number(0)
    if (length > MAX_LENGTH) throw new RangeError(`expected at most ${MAX_LENGTH} items, got ${length}`)
    return { length, content: new AbiReader(this.#digits, value.#start + WORD_DIGITS) }
  }
}

/** Runs `decode`, and turns any error into `ChainError` MALFORMED. */
function decodeOrThrow<T>(expected: string, decode: () => T): T {
  try {
    return decode()
  } catch (cause) {
    const message = `expected ${expected} from the signer's execution client, got something else`
    throw new ChainError('MALFORMED', message, {}, { cause })
  }
}

function toReader(result: unknown): AbiReader {
  if (typeof result !== 'string' || !/^0x[0-9a-f]*$/i.test(result)) throw new TypeError('the result is not hex')
  return new AbiReader(result.slice(2).toLowerCase())
}

function parseQuantity(value: unknown): bigint {
  if (typeof value !== 'string' || !/^0x[0-9a-f]{1,64}$/i.test(value))
    throw new TypeError('the result is not a hex quantity')
  return BigInt(value)
}

/**
 * Decodes the results of `eth_chainId` and `Registry.deployment`.
 * @throws ChainError
 */
export const decodeDeployment = (chainId: unknown, result: unknown): SignerDeployment =>
  decodeOrThrow('the registry of a deployment (check --registry)', () => {
    const reader = toReader(result)
    const { addresses, chain, parameters } = DEPLOYMENT_WORDS
    return {
      chainId: parseQuantity(chainId),
      addresses: Object.fromEntries(
        Object.entries(addresses).map(([name, word]) => [name, reader.address(word)]),
      ) as SignerDeployment['addresses'],
      genesisTime: reader.number(chain.genesisTime),
      secondsPerSlot: reader.number(chain.secondsPerSlot),
      slotsPerEpoch: reader.number(chain.slotsPerEpoch),
      genesisForkVersion: reader.hex(chain.genesisForkVersion, 4),
      genesisValidatorsRoot: toRoot(reader.hex(chain.genesisValidatorsRoot)),
      attemptLength: reader.number(parameters.attemptLength),
    }
  })

/**
 * Parses a block header. A header without `slotNumber` (EIP-7843) is from a time when slots were as long as at genesis,
 * so its slot follows from its timestamp.
 * @throws ChainError
 */
export const parseBlock = (result: unknown, { genesisTime, secondsPerSlot }: SignerDeployment): SignerBlock =>
  decodeOrThrow('a block', () => {
    const header = result as Readonly<Record<string, unknown>>
    const timestamp = toNatural(parseQuantity(header.timestamp))
    const slotByTime = Math.max(0, Math.floor((timestamp - genesisTime) / secondsPerSlot))
    const slot = toNatural(header.slotNumber == null ? slotByTime : parseQuantity(header.slotNumber)) as Slot
    return { number: toNatural(parseQuantity(header.number)), hash: toRoot(header.hash), timestamp, slot }
  })

/**
 * Parses the result of `eth_getTransactionCount`.
 * @throws ChainError
 */
export const parseNonce = (result: unknown): number => decodeOrThrow('a nonce', () => toNatural(parseQuantity(result)))

/** Decodes a result that is an array of exactly `length` dynamic structs. */
function decodeStructs<T>(result: unknown, length: number, read: (struct: AbiReader, index: number) => T) {
  const structs = toReader(result).array(0, (items, index) => read(items.follow(index), index))
  if (structs.length !== length) throw new RangeError(`expected ${length} items, got ${structs.length}`)
  return structs
}

/**
 * Decodes the operator addresses in the result of `NetworkViews.producers`.
 * @throws ChainError
 */
export const decodeOperators = (result: unknown, count: number): readonly Address[] =>
  decodeOrThrow('producers', () =>
    decodeStructs(result, count, (producer) => producer.address(PRODUCER_WORDS.operator)),
  )

/**
 * Decodes the result of `NetworkViews.pools` for these ids.
 * @throws ChainError
 */
export const decodePools = (result: unknown, ids: readonly PoolId[]): readonly Pool[] =>
  decodeOrThrow('pools', () =>
    decodeStructs(result, ids.length, (view, index) => {
      const id = view.number(POOL_VIEW_WORDS.poolId)
      if (id !== ids[index]) throw new RangeError(`expected pool ${ids[index]}, got ${id}`)

      const pool = view.uints(POOL_VIEW_WORDS.pool)
      const keys = readKeys(view.follow(POOL_VIEW_WORDS.keys))
      const cluster = readCluster(view.follow(POOL_VIEW_WORDS.cluster))
      return parsePool({ pool, keys, cluster }, id)
    }),
  )

const readKeys = (keys: AbiReader) => ({
  groupKey: keys.bytes(POOL_KEYS_WORDS.groupKey),
  tweak: keys.uint(POOL_KEYS_WORDS.tweak),
  publicKey: keys.bytes(POOL_KEYS_WORDS.publicKey),
})

function readCluster(cluster: AbiReader) {
  const { members, next, publicSharesHash, ...integers } = CLUSTER_WORDS
  const readIds = (word: number): readonly bigint[] => cluster.array(word, (items, index) => items.uint(index))
  return {
    ...cluster.uints(integers),
    members: readIds(members),
    next: readIds(next),
    publicSharesHash: cluster.hex(publicSharesHash),
  }
}
