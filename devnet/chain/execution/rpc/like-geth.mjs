// Makes the client's JSON-RPC respond like geth's, for all methods that wallets and libraries use.
import { slotNumberAt } from '../slot-number.mjs'
import { createCallMethods } from './calls.mjs'
import { findBlock, getBlockWithState, load, quantity, RpcError } from './client.mjs'
import { createFeeMethods } from './fees.mjs'
import { createLogMethods } from './logs.mjs'
import { createPoolMethods } from './pool.mjs'
import { createReceiptMethods, formatTransaction } from './receipts.mjs'

const { RPCManager } = await load('rpc/index.js')

/** Wraps the client's own block and state methods, which only understand block numbers, to accept any block id. */
function createBlockMethods(service, original) {
  const withBlockAt = (name, paramIndex) => async (params) => {
    const { header } = await getBlockWithState(service, params[paramIndex])
    return original[name]([...params.slice(0, paramIndex), quantity(header.number)])
  }

  const block = (name) => async (params) => {
    const found = await findBlock(service, params[0])
    if (found === undefined) return null

    const id = name === 'eth_getBlockByHash' ? params[0] : quantity(found.header.number)
    const { totalDifficulty: _, ...json } = await original[name]([id, false])
    const slot = slotNumberAt(found.header.timestamp)
    if (slot !== undefined) json.slotNumber = quantity(slot)
    return params[1]
      ? { ...json, transactions: found.transactions.map((tx, index) => formatTransaction(tx, found, index)) }
      : json
  }

  const count = async ([blockId]) => {
    const found = await findBlock(service, blockId)
    return found ? quantity(found.transactions.length) : null
  }

  const transaction = async ([blockId, index]) => {
    const found = await findBlock(service, blockId)
    const tx = found?.transactions[Number(index)]
    return tx ? formatTransaction(tx, found, Number(index)) : null
  }

  return {
    eth_accounts: () => [],
    eth_getBalance: withBlockAt('eth_getBalance', 1),
    eth_getCode: withBlockAt('eth_getCode', 1),
    eth_getStorageAt: withBlockAt('eth_getStorageAt', 2),
    eth_getProof: withBlockAt('eth_getProof', 2),
    eth_getBlockByNumber: block('eth_getBlockByNumber'),
    eth_getBlockByHash: block('eth_getBlockByHash'),
    eth_getBlockTransactionCountByNumber: count,
    eth_getBlockTransactionCountByHash: count,
    eth_getTransactionByBlockNumberAndIndex: transaction,
    eth_getTransactionByBlockHashAndIndex: transaction,
  }
}

/** The server passes on only plain objects as errors. */
const withPlainErrors = (method) => async (params) => {
  try {
    return await method(params ?? [])
  } catch (error) {
    const { code, message, data } = typeof error.code === 'number' ? error : new RpcError(error.message)
    return Promise.reject({ code, message, data })
  }
}

const { getMethods } = RPCManager.prototype

RPCManager.prototype.getMethods = function getMethodsLikeGeth(isEngine, ...rest) {
  const original = getMethods.call(this, isEngine, ...rest)
  if (isEngine) return original

  const groups = [
    createBlockMethods,
    createCallMethods,
    createFeeMethods,
    createLogMethods,
    createPoolMethods,
    createReceiptMethods,
  ]
  const methods = groups.flatMap((group) => Object.entries(group(this._client.service, original)))
  return { ...original, ...Object.fromEntries(methods.map(([name, method]) => [name, withPlainErrors(method)])) }
}
