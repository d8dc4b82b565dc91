// Gives the transaction pool geth's rules and error messages. With the client's own rules, one underpriced transaction
// stops all block production, and one with a used nonce blocks its sender.
import { createBlob4844TxFromSerializedNetworkWrapper, createTxFromRLP } from '@ethereumjs/tx'
import { Account, createAddressFromString, hexToBytes } from '@ethereumjs/util'
import {
  createVmAt,
  findGasShortfall,
  getBlock,
  getBlockWithState,
  getFees,
  getMaxCost,
  getPriorityFee,
  hex,
  load,
  parseAddress,
  parseHex,
  quantity,
  RpcError,
} from './client.mjs'

const { TxPool } = await load('service/txpool.js')

const BLOB_TYPE = 3
const MAX_BYTES = 128 * 1024
/** The maximum total fee of a transaction, in wei: geth's `--rpc.txfeecap`. */
const MAX_FEE = 10n ** 18n

const getAccount = async (vm, sender) =>
  (await vm.stateManager.getAccount(createAddressFromString(`0x${sender}`))) ?? new Account()
const getPendingTxs = ({ pool }, sender) => (pool.get(sender) ?? []).map(({ tx }) => tx)

/** Returns an account's transactions with consecutive nonces, beginning at its current nonce. */
function listExecutable(pending, { nonce }, isAble = () => true) {
  const byNonce = new Map(pending.filter(isAble).map((tx) => [tx.nonce, tx]))
  const queue = []
  for (let next = nonce; byNonce.has(next); next++) queue.push(byNonce.get(next))
  return queue
}

/** Returns geth's error message if the pool must reject a transaction, given its sender's pending ones. */
function findRejection(tx, { header, account: { nonce, balance }, pending }) {
  const { fee, tip } = getFees(tx)
  const replaced = pending.find((other) => other.nonce === tx.nonce)
  const queued = listExecutable(pending, { nonce }).reduce(
    (sum, other) => (other === replaced ? sum : sum + getMaxCost(other)),
    0n,
  )
  const isRaised = (now, before) => now > before && now >= (before * 110n) / 100n
  const size = tx.serialize().length
  if (replaced !== undefined && hex(replaced.hash()) === hex(tx.hash())) return 'already known'
  if (fee * tx.gasLimit > MAX_FEE)
    return `tx fee (${(Number(fee * tx.gasLimit) / 1e18).toFixed(2)} ether) exceeds the configured cap (1.00 ether)`
  if (tx.type === 0 && tx.v < 35n) return 'only replay-protected (EIP-155) transactions allowed over RPC'
  if (size > MAX_BYTES) return `oversized data: transaction size ${size}, limit ${MAX_BYTES}`
  if (tx.gasLimit > header.gasLimit) return 'exceeds block gas limit'
  if (findGasShortfall(tx) !== undefined) return findGasShortfall(tx)
  if (tip === 0n) return 'transaction gas price below minimum: gas tip cap 0, minimum needed 1'
  if (tx.nonce < nonce) return `nonce too low: next nonce ${nonce}, tx nonce ${tx.nonce}`

  if (balance < queued + getMaxCost(tx)) {
    const costs = `${balance < getMaxCost(tx) ? '' : `queued cost ${queued}, `}tx cost ${getMaxCost(tx)}`
    return `insufficient funds for gas * price + value: balance ${balance}, ${costs}`
  }

  const isUnderpriced =
    replaced !== undefined && !(isRaised(fee, getFees(replaced).fee) && isRaised(tip, getFees(replaced).tip))
  return isUnderpriced ? 'replacement transaction underpriced' : undefined
}

TxPool.prototype.validate = async function validate(tx) {
  const sender = tx.getSenderAddress().toString().slice(2)
  const head = await getBlock(this.service)
  const account = await getAccount(await createVmAt(this.service, head), sender)
  const rejection = findRejection(tx, { header: head.header, account, pending: getPendingTxs(this, sender) })
  if (rejection !== undefined) throw new RpcError(rejection)
}

/** Returns the transactions for a block: highest priority fee first, and each sender's in nonce order. */
TxPool.prototype.txsByPriceAndNonce = async function txsByPriceAndNonce(vm, { baseFee, allowedBlobs }) {
  let queues = []
  for (const sender of [...this.pool.keys()])
    queues.push(
      listExecutable(
        getPendingTxs(this, sender),
        await getAccount(vm, sender),
        (tx) => getPriorityFee(tx, baseFee) >= 0n,
      ),
    )

  const chosen = []

  for (let blobsLeft = allowedBlobs; ; blobsLeft -= chosen.at(-1).blobs?.length ?? 0) {
    queues = queues.filter(([tx]) => tx !== undefined && (tx.blobs?.length ?? 0) <= blobsLeft)
    if (queues.length === 0) return chosen
    chosen.push(
      queues
        .reduce((best, queue) => (getPriorityFee(queue[0], baseFee) > getPriorityFee(best[0], baseFee) ? queue : best))
        .shift(),
    )
  }
}

/** Drops the transactions whose nonce is used, and those that their sender cannot pay any more. */
async function dropImpossible(txPool) {
  const vm = await createVmAt(txPool.service, await getBlock(txPool.service))

  for (const [sender, entries] of [...txPool.pool]) {
    const { nonce, balance } = await getAccount(vm, sender)
    for (const { tx, hash } of entries) if (tx.nonce < nonce || getMaxCost(tx) > balance) txPool.removeByHash(hash, tx)
  }
}

TxPool.prototype.removeNewBlockTxs = function removeNewBlockTxs() {
  // An error is harmless: leftovers are not included in blocks, and are dropped after the next one.
  if (this.pool.size > 0) dropImpossible(this).catch(() => undefined)
}

/** Nothing requests blobs from the pool, and the client's own pruning can throw. */
TxPool.prototype.pruneBlobsAndProofsCache = function pruneBlobsAndProofsCache() {
  this.blobsAndProofsByHash.clear()
}

function decode(bytes, common) {
  try {
    const tx = (bytes[0] === BLOB_TYPE ? createBlob4844TxFromSerializedNetworkWrapper : createTxFromRLP)(bytes, {
      common,
    })
    tx.getSenderAddress()
    return tx
  } catch ({ message }) {
    if (/chain ?id/i.test(message)) throw new RpcError('invalid sender: invalid chain id for signer')
    throw new RpcError(
      /maxPriorityFeePerGas/.test(message) ? 'max priority fee per gas higher than max fee per gas' : message,
    )
  }
}

export const createPoolMethods = (service) => ({
  async eth_sendRawTransaction([raw]) {
    const tx = decode(hexToBytes(parseHex(raw)), service.execution.vm.common.copy())
    await service.txPool.add(tx, true)
    return hex(tx.hash())
  },

  async eth_getTransactionCount([address, blockId]) {
    const sender = parseAddress(address).toString().slice(2)
    // Read first: a block that comes meanwhile takes its transactions out of the pool.
    const pending = blockId === 'pending' ? getPendingTxs(service.txPool, sender) : []
    const account = await getAccount(await createVmAt(service, await getBlockWithState(service, blockId)), sender)
    return quantity(account.nonce + BigInt(listExecutable(pending, account).length))
  },
})
