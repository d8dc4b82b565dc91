import type { Interface } from 'ethers'
import type { Deployment } from '#client/deployment/deployment.ts'
import { toRoot } from '#common/parse.ts'
import { toTransactionRequest } from '#contracts/contracts.ts'
import type { TransactionSender } from '#contracts/transactions/sender.ts'
import { requestAtBlock } from '#ethereum/execution/at-block.ts'
import type { Rpc } from '#ethereum/execution/rpc.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import type { DepositChain, ParentBlock } from '#operator/ports/deposit.ts'
import { ChainError } from '#rpc/errors.ts'
import { parseHexData } from '#rpc/quantity.ts'
import type { IDepositContract } from '#typechain/contracts/interfaces/IDepositContract.ts'
import { IDepositContract__factory } from '#typechain/factories/contracts/interfaces/IDepositContract__factory.ts'

const ABI: Interface = IDepositContract__factory.createInterface()

type Dependencies = {
  readonly rpc: Rpc
  readonly deployment: Pick<Deployment, 'addresses' | 'chain'>
  readonly sender: Pick<TransactionSender, 'sendAfter'>
}

/**
 * Creates the execution client's adapter for depositing a new pool. To prevent front-running, the pool's validator key
 * is derived from the parent block's hash and the deposit contract's root (docs/bound-key.md). A signed deposit is
 * therefore valid only in one block. The adapter reads the deposit contract at a given block, and sends a call that is
 * meant for the child of that block.
 */
export function createDepositChain({ rpc, deployment, sender }: Dependencies): DepositChain {
  const callView = async <M extends 'get_deposit_root' | 'get_deposit_count', T>(
    method: M,
    block: ParentBlock,
    parse: (value: Awaited<ReturnType<IDepositContract[M]>>) => T,
    signal: AbortSignal,
  ) => {
    const call = { to: deployment.chain.depositContract, data: ABI.encodeFunctionData(method) }
    const returnData = parseHexData(
      'eth_call',
      await requestAtBlock(rpc, block, (blockTag) => rpc.request('eth_call', [call, blockTag], signal)),
    )

    try {
      return parse(ABI.decodeFunctionResult(method, returnData)[0])
    } catch (cause) {
      throw new ChainError(
        'MALFORMED',
        `${method}: expected its return value, got ${returnData.slice(0, 80)}`,
        {},
        { cause },
      )
    }
  }

  return {
    async getHead(signal) {
      const head = await rpc.getBlock('latest', signal)
      if (head === undefined)
        throw new ChainError('BEHIND', 'the execution client has no latest block: wait for it to sync')
      return head
    },
    async getDepositState(block, signal) {
      const [root, count] = await Promise.all([
        callView('get_deposit_root', block, toRoot, signal),
        callView('get_deposit_count', block, (bytes) => Buffer.from(hexToBytes(bytes)).readBigUInt64LE(), signal),
      ])
      return { root, count }
    },
    sendAfter: (parent, call, gasLimit) =>
      sender.sendAfter(parent.hash, toTransactionRequest(deployment, call), gasLimit),
  }
}
