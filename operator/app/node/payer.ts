import { setTimeout as sleep } from 'node:timers/promises'
import type { Deployment } from '#client/deployment/deployment.ts'
import type { Log } from '#common/log.ts'
import type { Store } from '#common/store.ts'
import { createContracts } from '#contracts/contracts.ts'
import type { Call, GasLimits, TransactionOutcome } from '#contracts/ports.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import { TransactionSender } from '#contracts/transactions/sender.ts'
import { isHeldBack } from '#ethereum/background.ts'
import type { Rpc } from '#ethereum/execution/rpc.ts'
import { suggestFees } from '#ethereum/transactions/fees.ts'
import { createDepositChain } from '#operator/adapters/chain/deposit-chain.ts'
import { ChainError } from '#rpc/errors.ts'
import { computeGasLimit } from '#rpc/gas-limit.ts'
import type { OwnKeys } from './producers.ts'

/** A pending transaction gets a higher fee after this time, or after three slots if that is longer. */
const BUMP_AFTER_MS = 10_000
/** How many blocks must leave a transaction out before its fee is raised. */
const BUMP_AFTER_BLOCKS = 8

/** How many slots `sendAs` waits before it retries a call that the gas limits have held back. */
const RETRY_SLOTS = 8

type Dependencies = {
  readonly rpc: Rpc
  readonly deployment: Deployment
  readonly store: Store
  readonly log: Log
  readonly slotMs: number
  readonly limits: GasLimits
  /** The keys whose account pays the gas. */
  readonly keys: OwnKeys
}

export type Payer = ReturnType<typeof createPayer>

/**
 * Creates the transaction sender for the one account that pays the gas of all producers of this node, so that the user
 * has only one account to fund. Most calls may come from anybody, and are sent from this account directly. `sendAs`
 * handles the others. The sender stops when the signal aborts.
 */
export function createPayer({ rpc, deployment, store, log, slotMs, limits, keys }: Dependencies, signal: AbortSignal) {
  const timing = {
    pollMs: slotMs / 2,
    bumpAfterMs: Math.max(BUMP_AFTER_MS, 3 * slotMs),
    bumpAfterBlocks: BUMP_AFTER_BLOCKS,
  }
  const budget = new GasBudget({ limits, store, log })
  const createSender = ({ signer }: OwnKeys): TransactionSender =>
    new TransactionSender({ rpc, signer: signer.transactionSigner, store, budget, log, ...timing }, signal)
  const sender = createSender(keys)
  const contracts = createContracts({ rpc, deployment, sender })

  const readHead = async () => {
    const block = await rpc.getBlock('latest', signal)
    if (block === undefined)
      throw new ChainError('BEHIND', 'the execution client has no latest block: wait for it to sync')
    return block
  }

  const trySendAs = async (producer: OwnKeys, call: Call, callSignal?: AbortSignal): Promise<TransactionOutcome> => {
    if (producer.operator === keys.operator) return contracts.send(call, callSignal)

    const [estimate, block] = await Promise.all([contracts.estimate(call, producer.operator), readHead()])
    const { maxFeePerGas } = await suggestFees(rpc, block, callSignal)
    // A call that would revert needs no gas. Otherwise fund twice the cost: fees may rise until the transfer is
    // included.
    const gas = estimate === undefined ? 0n : computeGasLimit({ estimate, blockGasLimit: block.gasLimit })
    const missing = 2n * gas * maxFeePerGas - (await contracts.getBalance(producer.operator))
    if (missing > 0n)
      await sender.send(
        {
          to: producer.operator,
          data: '0x',
          value: missing,
          label: 'gas for another producer',
          urgency: call.urgency ?? 1,
        },
        callSignal,
      )
    return createContracts({ rpc, deployment, sender: createSender(producer) }).send(call, callSignal)
  }

  return {
    address: keys.operator,
    /** The contracts, to which this account sends. */
    contracts,
    deposits: createDepositChain({ rpc, deployment, sender }),
    budget,
    /** Returns the current base fee, in wei. */
    getGasPrice: async (): Promise<bigint> => (await readHead()).baseFeePerGas,
    getGasFunds: () => sender.readFunds(signal),
    /**
     * Sends a call that the contract accepts only from the producer's own operator key. The payer first sends that
     * account the gas. Waits while the gas limits hold the call back.
     * @throws ChainError
     */
    async sendAs(producer: OwnKeys, call: Call, callSignal?: AbortSignal): Promise<TransactionOutcome> {
      for (;;) {
        try {
          return await trySendAs(producer, call, callSignal)
        } catch (error) {
          if (!isHeldBack(error)) throw error
        }

        await sleep(RETRY_SLOTS * slotMs, undefined, { signal: callSignal ?? signal })
      }
    },
  }
}
