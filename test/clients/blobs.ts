import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { concat, type JsonRpcProvider, parseUnits, toQuantity } from 'ethers'
import { MNEMONIC } from '#devnet/chain/execution/constants.ts'
import { deriveWallet } from '#devnet/scenario/wallets.ts'
import { BUILDER_FEE_RECIPIENT, FEE_RECIPIENT } from './network.ts'

const FIELD_ELEMENTS = 4_096
/** The scenario spends from the mnemonic's first account. */
const SENDER_INDEX = 1
const GAS_PRICE = parseUnits('10', 'gwei')
/** Each blob costs the clients a part of a slot on two cores, so only some blocks get one. */
const SLOTS_BETWEEN_BLOBS = 2

/** Returns a blob of random field elements, whose first byte keeps them below the modulus. */
const createBlob = (): string => concat(Array.from({ length: FIELD_ELEMENTS }, () => concat(['0x00', randomBytes(31)])))

/**
 * Sends one transaction with a blob after another, until the signal aborts. geth computes the blob's proofs.
 * @throws Error if geth refuses one.
 */
export async function sendBlobs(provider: JsonRpcProvider, slotSeconds: number, signal: AbortSignal): Promise<void> {
  const wallet = deriveWallet(MNEMONIC, SENDER_INDEX).connect(provider)
  const { address } = wallet
  const data = createBlob()
  const { tx } = await provider.send('eth_fillTransaction', [
    { from: address, to: address, blobs: [data], maxFeePerBlobGas: toQuantity(GAS_PRICE) },
  ])
  const transaction = {
    type: 3,
    to: address,
    chainId: tx.chainId,
    gasLimit: tx.gas,
    maxFeePerGas: GAS_PRICE,
    maxPriorityFeePerGas: GAS_PRICE / 10n,
    maxFeePerBlobGas: GAS_PRICE,
    blobWrapperVersion: 1,
    blobs: [{ data, commitment: tx.commitments[0], proof: concat(tx.proofs) }],
  }

  for (let nonce = 0; !signal.aborted; await sleep(SLOTS_BETWEEN_BLOBS * slotSeconds * 1000)) {
    if ((await wallet.getNonce()) < nonce) continue
    await provider.send('eth_sendRawTransaction', [await wallet.signTransaction({ ...transaction, nonce: nonce++ })])
  }
}

/** Checks that the chain has a pool's own payload with a blob, and returns how many. */
export async function countPoolBlocksWithBlobs(provider: JsonRpcProvider): Promise<number> {
  let count = 0

  for (let number = await provider.getBlockNumber(); number > 0; number--) {
    const block = await provider.getBlock(number)
    if (block?.blobGasUsed && ![FEE_RECIPIENT, BUILDER_FEE_RECIPIENT].includes(block.miner.toLowerCase())) count++
  }

  assert.ok(count > 0, 'no block of a pool has a blob')
  return count
}
