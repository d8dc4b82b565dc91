// Helpers that the JSON-RPC methods share: loading the client's modules, parsing parameters, blocks, fees and errors.
import { createAddressFromString, hexToBytes } from '@ethereumjs/util'

/** Imports a module that the client does not export. */
export const load = (path) => import(new URL(`../src/${path}`, import.meta.resolve('@ethereumjs/client')).href)
const { getBlockByOption } = await load('rpc/helpers.js')

/** A JSON-RPC error response. geth gives most of them the code −32000. */
export class RpcError extends Error {
  constructor(message, code = -32_000, data = undefined) {
    super(message)
    this.code = code
    this.data = data
  }
}

export const invalidParams = (message) => new RpcError(message, -32_602)
export const hex = (bytes) => `0x${Buffer.from(bytes).toString('hex')}`
export const quantity = (number) => `0x${number.toString(16)}`
export const min = (a, b) => (a < b ? a : b)

/**
 * Returns a parameter in lower case. Throws unless it is hex of `length` bytes, or of any length.
 */
export function parseHex(value, length) {
  const isHex = typeof value === 'string' && /^0x[0-9a-f]*$/i.test(value) && value.length % 2 === 0
  if (isHex && (length === undefined || value.length === 2 + 2 * length)) return value.toLowerCase()
  throw invalidParams(
    `invalid argument: expected hex of ${length ?? 'whole'} bytes, got ${JSON.stringify(value)?.slice(0, 80)}`,
  )
}

/**
 * Returns a parameter as a number, or undefined if it is left out. Throws unless it is a quantity.
 */
export function parseQuantity(value) {
  if (value === undefined || value === null) return undefined
  if (typeof value === 'string' && /^0x(0|[1-9a-f][0-9a-f]{0,63})$/i.test(value)) return BigInt(value)
  throw invalidParams(
    `invalid argument: expected a hex number without leading zeros, got ${JSON.stringify(value).slice(0, 80)}`,
  )
}

export const parseAddress = (value) => createAddressFromString(parseHex(value, 20))

/**
 * Returns the block that a parameter names: by tag, number or hash, or as in EIP-1898. Undefined if
 * there is none. `pending` is the head.
 */
export async function findBlock({ chain }, blockId) {
  const name = blockId?.blockHash ?? blockId?.blockNumber ?? blockId ?? 'latest'
  if (name.length === 66) return chain.getBlock(hexToBytes(parseHex(name, 32))).catch(() => undefined)

  const head = await getBlockByOption('latest', chain)
  if (name === 'latest' || name === 'pending') return head
  if (!['earliest', 'safe', 'finalized'].includes(name) && parseQuantity(name) > head.header.number) return undefined
  return getBlockByOption(name, chain)
}

/** Returns the block that a parameter names, the head by default. Throws if there is none. */
export async function getBlock(service, blockId) {
  const block = await findBlock(service, blockId)
  if (block === undefined) throw new RpcError('header not found')
  return block
}

/** Like `getBlock`, but also throws if the block's state is older than `--state-history` allows. */
export async function getBlockWithState(service, blockId) {
  const block = await getBlock(service, blockId)
  const age = (await getBlock(service)).header.number - block.header.number
  if (age >= Number(process.env.CHAIN_STATE_HISTORY ?? Infinity))
    throw new RpcError(`historical state ${hex(block.header.stateRoot).slice(2)} is not available`)
  return block
}

/** Returns a private copy of the VM, with the state after a block. */
export async function createVmAt({ execution }, block) {
  const vm = await execution.vm.shallowCopy()
  await vm.stateManager.setStateRoot(block.header.stateRoot)
  return vm
}

/** Returns a transaction's max fee (`fee`) and max priority fee (`tip`), in wei per gas. */
export const getFees = (tx) => ({ fee: tx.maxFeePerGas ?? tx.gasPrice, tip: tx.maxPriorityFeePerGas ?? tx.gasPrice })

/** Returns the effective priority fee at a base fee, in wei per gas. It is negative if the max fee is too low. */
export const getPriorityFee = (tx, baseFee) => min(getFees(tx).tip, getFees(tx).fee - baseFee)

/** Returns the maximum that a transaction can cost its sender, in wei. */
export function getMaxCost(tx) {
  const blobGas = tx.blobVersionedHashes === undefined ? 0n : BigInt(tx.numBlobs()) * tx.common.param('blobGasPerBlob')
  return tx.value + tx.gasLimit * getFees(tx).fee + blobGas * (tx.maxFeePerBlobGas ?? 0n)
}

/** Returns an error message if the gas limit is below the intrinsic gas or the calldata floor (EIP-7623). */
export function findGasShortfall(tx) {
  const tokens = tx.data.reduce((sum, byte) => sum + (byte === 0 ? 1 : 4), 0)
  const floor = tx.common.param('txGas') + tx.common.param('totalCostFloorPerToken') * BigInt(tokens)
  if (tx.gasLimit < tx.getIntrinsicGas())
    return `intrinsic gas too low: have ${tx.gasLimit}, want ${tx.getIntrinsicGas()}`
  return tx.gasLimit < floor
    ? `insufficient gas for floor data gas cost: have ${tx.gasLimit}, want ${floor}`
    : undefined
}
