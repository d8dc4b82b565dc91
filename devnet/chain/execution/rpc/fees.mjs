// Implements the fee methods. The client suggests no priority fee, and has no fee history with percentiles.
import { findBlock, getBlock, getPriorityFee, min, quantity, RpcError } from './client.mjs'
import { getTxResults } from './receipts.mjs'

/** Wei per gas. Blocks are never full here, so the suggestion is constant. */
const SUGGESTED_PRIORITY_FEE = 10n ** 9n
const MAX_BLOCKS = 1_024n

/** Returns the priority fees at the given percentiles of a block's gas, as eth_feeHistory defines them. */
async function getRewardPercentiles(service, block, percentiles) {
  const { baseFeePerGas, gasUsed } = block.header
  const paid = (await getTxResults(service, block)).map((result) => ({
    tip: getPriorityFee(result.tx, baseFeePerGas),
    gas: Number(result.gasUsed),
  }))
  paid.sort((a, b) => Number(a.tip - b.tip))
  return percentiles.map((percentile) => {
    let remainingGas = Math.floor((Number(gasUsed) * percentile) / 100)

    for (const { tip, gas } of paid) {
      remainingGas -= gas
      if (remainingGas <= 0) return quantity(tip)
    }

    return '0x0'
  })
}

export const createFeeMethods = (service) => ({
  eth_maxPriorityFeePerGas: () => quantity(SUGGESTED_PRIORITY_FEE),
  eth_gasPrice: async () => quantity((await getBlock(service)).header.baseFeePerGas + SUGGESTED_PRIORITY_FEE),

  async eth_feeHistory([count, newest, percentiles]) {
    if (
      percentiles?.some(
        (percentile, index) => !(percentile >= 0 && percentile <= 100) || percentile <= percentiles[index - 1],
      )
    )
      throw new RpcError('invalid reward percentile')

    const last = (await findBlock(service, newest))?.header
    if (last === undefined) throw new RpcError('request beyond head block')

    const length = [BigInt(count), MAX_BLOCKS, last.number + 1n].reduce(min)
    if (length === 0n) return { oldestBlock: '0x0', gasUsedRatio: null }

    const oldest = last.number + 1n - length
    const blocks = await Promise.all(
      Array.from({ length: Number(length) }, (_, index) => getBlock(service, quantity(oldest + BigInt(index)))),
    )
    const headers = blocks.map(({ header }) => header)
    return {
      oldestBlock: quantity(oldest),
      baseFeePerGas: [...headers.map((header) => header.baseFeePerGas), last.calcNextBaseFee()].map(quantity),
      gasUsedRatio: headers.map((header) => Number(header.gasUsed) / Number(header.gasLimit)),
      baseFeePerBlobGas: [
        ...headers.map((header) => header.getBlobGasPrice()),
        last.calcNextBlobGasPrice(last.common),
      ].map(quantity),
      blobGasUsedRatio: headers.map(
        (header) => Number(header.blobGasUsed) / Number(header.common.param('maxBlobGasPerBlock')),
      ),
      reward:
        percentiles?.length > 0
          ? await Promise.all(blocks.map((block) => getRewardPercentiles(service, block, percentiles)))
          : undefined,
    }
  },
})
