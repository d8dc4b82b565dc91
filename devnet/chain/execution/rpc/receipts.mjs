// Serves receipts from storage. The client would execute a whole block again for each receipt. A transaction's gas is
// the difference between two cumulative values.
import { setTimeout as sleep } from 'node:timers/promises'
import { createContractAddress, hexToBytes } from '@ethereumjs/util'
import { findBlock, getPriorityFee, hex, load, parseHex, quantity, RpcError } from './client.mjs'

const { toJSONRPCTx } = await load('rpc/helpers.js')

/** The client makes a block its head shortly before it stores the receipts, so reading them is retried. */
const MAX_ATTEMPTS = 200
const RETRY_DELAY_MS = 10

async function waitForReceipts({ execution }, block, withBlooms) {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const receipts = await execution.receiptsManager.getReceipts(block.hash(), withBlooms)
    if (receipts.length === block.transactions.length) return receipts
    await sleep(RETRY_DELAY_MS)
  }

  throw new RpcError(`receipts of block ${block.header.number} not found`)
}

/** Returns the receipt, location, gas used and logs of each transaction of a block. */
export async function getTxResults(service, block, withBlooms = false) {
  const receipts = await waitForReceipts(service, block, withBlooms)
  const ofBlock = { blockHash: hex(block.hash()), blockNumber: quantity(block.header.number) }
  let logIndex = 0
  return receipts.map((receipt, index) => {
    const tx = block.transactions[index]
    const location = { ...ofBlock, transactionHash: hex(tx.hash()), transactionIndex: quantity(index) }
    const logs = receipt.logs.map(([address, topics, data]) => ({
      ...location,
      blockTimestamp: quantity(block.header.timestamp),
      removed: false,
      logIndex: quantity(logIndex++),
      address: hex(address),
      topics: topics.map(hex),
      data: hex(data),
    }))
    return {
      tx,
      receipt,
      location,
      logs,
      gasUsed: receipt.cumulativeBlockGasUsed - (receipts[index - 1]?.cumulativeBlockGasUsed ?? 0n),
    }
  })
}

const getEffectiveGasPrice = (tx, { header }) =>
  quantity(header.baseFeePerGas + getPriorityFee(tx, header.baseFeePerGas))

function formatReceipt({ tx, receipt, location, logs, gasUsed }, block) {
  const blobs = tx.blobVersionedHashes && {
    blobGasUsed: quantity(BigInt(tx.numBlobs()) * tx.common.param('blobGasPerBlob')),
    blobGasPrice: quantity(block.header.getBlobGasPrice()),
  }
  return {
    ...location,
    ...blobs,
    from: tx.getSenderAddress().toString(),
    to: tx.to?.toString() ?? null,
    contractAddress: tx.to === undefined ? createContractAddress(tx.getSenderAddress(), tx.nonce).toString() : null,
    cumulativeGasUsed: quantity(receipt.cumulativeBlockGasUsed),
    effectiveGasPrice: getEffectiveGasPrice(tx, block),
    gasUsed: quantity(gasUsed),
    logs,
    logsBloom: hex(receipt.bitvector),
    status: quantity(receipt.status),
    type: quantity(tx.type),
  }
}

/** Formats a transaction for JSON-RPC. Without `block` it is a pending one. */
export const formatTransaction = (tx, block, index) => ({
  ...toJSONRPCTx(tx, block, index),
  authorizationList: tx.authorizationList && tx.toJSON().authorizationList.map(withQuantities),
  blockTimestamp: block ? quantity(block.header.timestamp) : null,
  ...(block && { gasPrice: getEffectiveGasPrice(tx, block) }),
})

const withQuantities = ({ address, ...numbers }) => ({
  address,
  ...Object.fromEntries(
    Object.entries(numbers).map(([name, value]) => [name, quantity(BigInt(value === '0x' ? 0 : value))]),
  ),
})

/** Returns the canonical block that includes a transaction, and the transaction's index in it. */
async function locateTransaction(service, hash) {
  const [blockHash, index] =
    (await service.execution.receiptsManager.getIndex('txhash', hexToBytes(parseHex(hash, 32)))) ?? []
  const blockByHash = blockHash && (await findBlock(service, hex(blockHash)))
  const block = blockByHash && (await findBlock(service, quantity(blockByHash.header.number)))
  return block && hex(block.hash()) === hex(blockHash) ? { block, index } : undefined
}

export const createReceiptMethods = (service) => ({
  async eth_getTransactionReceipt([hash]) {
    const { block, index } = (await locateTransaction(service, hash)) ?? {}
    return block ? formatReceipt((await getTxResults(service, block, true))[index], block) : null
  },

  async eth_getBlockReceipts([blockId]) {
    const block = await findBlock(service, blockId)
    return block ? (await getTxResults(service, block, true)).map((result) => formatReceipt(result, block)) : null
  },

  async eth_getTransactionByHash([hash]) {
    const [waiting] = service.txPool.getByHash([hexToBytes(parseHex(hash, 32))])
    const { block, index } = (await locateTransaction(service, hash)) ?? {}
    if (block) return formatTransaction(block.transactions[index], block, index)
    return waiting ? formatTransaction(waiting) : null
  },
})
