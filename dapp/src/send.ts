import type { Call } from '#client/actions.ts'
import { type Network, openNetwork } from '#client/network.ts'
import { computeGasLimit } from '#client/rpc/gas-limit.ts'
import { type Outcome, type SentCall, type StateBeforeSend, waitForOutcome } from '#client/rpc/inclusion.ts'
import { isLeaveOnly, pageChainId, refresh, store } from './state.ts'
import {
  type Connection,
  canBatch,
  connection,
  getWalletNode,
  readBatchOutcome,
  readChainId,
  sendBatch,
  sendTransaction,
} from './wallet.ts'
import { describeError } from './wallet-errors.ts'

const DEPLOYMENT_MISMATCH =
  'Your wallet’s node and this page’s node report different contracts, so one of them is wrong. Nothing was sent.'
const FAILURE_MESSAGES: Readonly<Record<Exclude<Outcome, 'done'>, string>> = {
  failed: 'The transaction was included, but it failed. Only the network fee was paid.',
  replaced: 'This transaction was cancelled, or replaced by another. Check your wallet before you try again.',
}
/** The code of an EOA that delegates to a contract (EIP-7702) begins with this. */
const DELEGATION_PREFIX = '0xef0100'

/** Returns whether an account with this code is a contract, and so has no key of its own. */
export const isContractCode = (code: string): boolean => code !== '0x' && !code.startsWith(DELEGATION_PREFIX)

/**
 * @throws Error unless the wallet is on the page's chain. Some wallets switch without a `chainChanged` event, and ETH
 *   sent to the same address on another chain is lost.
 */
async function assertChain(wallet: Connection): Promise<void> {
  const id = await readChainId(wallet.provider)
  if (id === pageChainId.value) return
  connection.value = { ...wallet, chainId: id }
  throw new Error('Your wallet has changed its network. Nothing was sent.')
}

const verifiedNetworks = new WeakMap<Connection['provider'], Network>()

/**
 * @throws Error unless the wallet is on the page's chain, and its node reports the same contract addresses as the
 *   page's node. Otherwise a single malicious node could direct users' ETH to any address.
 */
export async function assertSameDeployment(wallet: Connection, network: Network): Promise<void> {
  await assertChain(wallet)
  const { provider } = wallet
  if (verifiedNetworks.get(provider) === network) return
  const { addresses } = await openNetwork(getWalletNode(wallet), network.addresses.registry)
  const names = Object.keys(addresses) as (keyof Network['addresses'])[]
  if (names.some((name) => addresses[name] !== network.addresses[name])) throw new Error(DEPLOYMENT_MISMATCH)
  verifiedNetworks.set(provider, network)
}

/** What a button is doing. */
export type Step = 'proving' | 'signing' | 'sent'

/** A fixed list of calls, or calls that are each built after the previous one is included. */
export type Calls = readonly Call[] | AsyncIterable<Call>

type Progress = {
  readonly onStep: (step: Step) => void
  /** Called with the hash of each included transaction. */
  readonly onIncluded: (hash: string) => void
  /** Ends the wait for a block. */
  readonly signal: AbortSignal
}

/**
 * Sends calls, as one batch if the wallet can, waits for their inclusion, and refreshes the page's state. Each call is
 * simulated first, so a revert is reported before the wallet prompts.
 */
export async function send(calls: Calls, wallet: Connection, { onStep, onIncluded, signal }: Progress): Promise<void> {
  const network = store.network.value
  if (network === undefined) return
  const { provider } = network
  const { account } = wallet

  /** Simulates a call, and records the block and nonce from which to look for its inclusion. */
  const prepare = async (call: Call): Promise<StateBeforeSend & { readonly gasLimit: bigint }> => {
    if (isLeaveOnly.value && call.value > 0n) throw new Error('This deployment is not verified. Nothing was sent.')
    // `eth_call` returns the revert reason, whereas some clients' `eth_estimateGas` succeeds for a call that reverts.
    await provider.call({ ...call, from: account })
    await assertSameDeployment(wallet, network)
    const [head, nonce] = await Promise.all([
      provider.getBlock('latest'),
      provider.getTransactionCount(account, 'pending'),
    ])
    if (head === null) throw new Error('The node has no latest block. Nothing was sent.')
    onStep('signing')
    return { block: head.number, nonce, gasLimit: head.gasLimit }
  }
  const waitForInclusion = async (sent: Omit<SentCall, 'account'>): Promise<void> => {
    onStep('sent')
    const { outcome, hash } = await waitForOutcome(provider, { ...sent, account }, signal)
    if (hash !== undefined) onIncluded(hash)
    if (outcome !== 'done') throw new Error(FAILURE_MESSAGES[outcome])
  }

  const isStepwise = Symbol.asyncIterator in calls
  onStep(isStepwise ? 'proving' : 'signing')
  const [code, hasBatches] = await Promise.all([provider.getCode(account), canBatch(wallet)])

  // A batch becomes one transaction, and a long one could exceed the gas cap. So only a pair is batched: an approval or
  // an unwrap, and the call to another contract that needs it.
  const [first, second, ...more] = isStepwise ? [] : calls
  if (hasBatches && first !== undefined && second !== undefined && more.length === 0 && first.to !== second.to) {
    const before = await prepare(first)
    const id = await sendBatch(wallet, [first, second])
    if (id !== undefined)
      return waitForInclusion({ call: second, before, getWalletOutcome: () => readBatchOutcome(wallet, id) }).then(
        refresh,
      )
  }

  let sentCount = 0
  try {
    for await (const call of calls) {
      const before = await prepare(call)
      // A smart account wraps the call in its own, so only its wallet can estimate the gas.
      const estimate = code === '0x' && !hasBatches ? await provider.estimateGas({ ...call, from: account }) : undefined
      await assertChain(wallet)
      const hash = await sendTransaction(
        wallet,
        call,
        estimate && computeGasLimit({ estimate, blockGasLimit: before.gasLimit }),
      )
      // A Safe returns its own hash, which is in no block, and reports its status as that of a batch. The wallet of a
      // delegated account (EIP-7702) may relay the call too.
      await waitForInclusion({
        call,
        before,
        hash,
        ...(code !== '0x' ? { getWalletOutcome: () => readBatchOutcome(wallet, hash) } : {}),
      })
      sentCount++
      if (isStepwise) onStep('proving')
    }
  } catch (error) {
    if (sentCount === 0) throw error
    await refresh()
    const done = sentCount === 1 ? 'The first transaction is done' : `${sentCount} transactions are done`
    throw new Error(`${done}, but not the next. ${describeError(error).replace(/ Nothing was (sent|changed)\.$/, '')}`)
  }
  await refresh()
}
