// Upkeep at high gas prices, on the real contracts and with the operator's own sender and default gas limits.
// Each turn belongs to another operator, whose key holds what `register` provides.
import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { parseEther, parseUnits, toBeHex, Wallet } from 'ethers'
import { network } from 'hardhat'
import type { Hex } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { toAddress } from '#common/parse.ts'
import { createContracts } from '#contracts/contracts.ts'
import { CHECK_IN_RESERVE, DEFAULT_OPERATOR_FUNDING } from '#contracts/transactions/funds.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import { TransactionSender } from '#contracts/transactions/sender.ts'
import { parseBlock } from '#ethereum/execution/blocks.ts'
import type { Rpc } from '#ethereum/execution/rpc.ts'
import type { TransactionSigner } from '#ethereum/ports/transaction-signer.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { ChainError } from '#rpc/errors.ts'
import { addPools, HIGH_CAPACITY } from '#test/support/clusters/crowds.ts'
import { partialMock } from '#test/support/mock.ts'
import { type Network, NO_QUEUE, startNetwork } from '#test/support/network/network.ts'
import { createUpkeep } from '#test/support/network/upkeep.ts'
import { memoryStore } from '#test/support/operator/pay.ts'
import { Backoff } from '#upkeep/backoff.ts'
import { SnapshotSelector } from '#upkeep/state/snapshots.ts'

const DAY = 86_400
/** A turn has eight blocks. The operator opens a state in the first, and sends nothing in the last. */
const CALLS_PER_TURN = 6

async function startWithPools(pools: number): Promise<Network> {
  const net = await startNetwork(await network.create(), { parameters: HIGH_CAPACITY, rules: NO_QUEUE })
  await net.launch()
  await addPools(net, { active: pools })
  return net
}

/** Returns an execution client of a chain whose base fee stays the same. */
function createRpc(net: Network, baseFeePerGas: bigint): Rpc {
  const ask = (method: string, params: readonly unknown[]) =>
    net.ethers.provider
      .send(method, [...params])
      .catch((cause: { readonly data?: Hex }) =>
        Promise.reject(new ChainError('REFUSED', String(cause), { revert: cause.data })),
      )

  return partialMock<Rpc>({
    identity: { chainId: net.chainId },
    getBlock: async () => ({ ...parseBlock(await ask('eth_getBlockByNumber', ['latest', false])), baseFeePerGas }),
    async request(method: string, params: readonly unknown[]) {
      if (method === 'eth_maxPriorityFeePerGas') return '0x0'
      if (method !== 'eth_sendRawTransaction') return ask(method, params)

      return net.ethereum.inSlot(async () => {
        await net.networkHelpers.setNextBlockBaseFeePerGas(baseFeePerGas)
        return ask(method, params)
      })
    },
  })
}

/** Returns a function that gives a newly funded operator one turn at a task, and returns the wei that it has left. */
async function createTurns(t: TestContext, net: Network, baseFee: bigint) {
  const upkeep = await createUpkeep(net)
  const deployment = { ...upkeep.contracts } as never
  const rpc = createRpc(net, baseFee)
  let lastKey = 1_000

  return async (taskId: string): Promise<bigint> => {
    const wallet = new Wallet(toBeHex(++lastKey, 32))
    const payer = toAddress(wallet.address)
    await net.networkHelpers.setBalance(payer, DEFAULT_OPERATOR_FUNDING)

    const signer: TransactionSigner = {
      address: payer,
      signTransaction: async (transaction) => (await wallet.signTransaction({ ...transaction, type: 2 })) as Hex,
    }
    const store = memoryStore()
    const budget = new GasBudget({ limits: DEFAULT_GAS_LIMITS, store, log: silentLog })
    const timing = { pollMs: 20, bumpAfterMs: Number.POSITIVE_INFINITY, bumpAfterBlocks: 8 }
    const sender = new TransactionSender({ rpc, signer, store, budget, log: silentLog, ...timing }, t.signal)
    Object.assign(upkeep.contracts, { send: createContracts({ rpc, deployment, sender }).send })

    await upkeep.turn(async (task, context) => {
      if (task.id !== taskId) return

      const lastSlot = net.beacon.slot + CALLS_PER_TURN
      await task.run({
        ...context,
        payer,
        backoff: new Backoff(),
        snapshots: new SnapshotSelector(),
        getGasPrice: async () => baseFee,
        getGasFunds: () => sender.readFunds(),
        hasSent: () => net.beacon.slot >= lastSlot,
      })
    })
    return net.ethers.provider.getBalance(payer)
  }
}

describe('Operators with the ETH that `register` provides', () => {
  it('prove 450 pools at 10 gwei, which pays the withdrawal requests', async (t) => {
    const net = await startWithPools(450)
    await net.request(parseEther('1'))
    const playTurn = await createTurns(t, net, parseUnits('10', 'gwei'))
    const lastProofAt = await net.stakingPool.lastProofAt()
    await net.wait({ seconds: 2 * DAY + 600 })

    const balances = [await playTurn('proveBalances'), await playTurn('proveBalances')]

    assert.ok((await net.stakingPool.lastProofAt()) > lastProofAt, 'the proof is complete')
    assert.equal(await net.withdrawalQueue.waitingSince(), 0n, 'no request is waiting')
    for (const balance of balances) assert.ok(balance >= CHECK_IN_RESERVE, `an operator has ${balance} wei left`)
  })

  it('ask pools for ETH at 20 gwei, although no key can pay for all 12 in one call', async (t) => {
    const net = await startWithPools(14)
    await net.request(12n * parseEther('480') + (await net.stakingPool.freeEther()))
    const playTurn = await createTurns(t, net, parseUnits('20', 'gwei'))
    await net.wait({ seconds: 2 * DAY + 600 })
    const readShortfall = async () => -(await net.stakingPool.freeEther()) - (await net.poolWithdrawals.pendingEther())

    const balances = []
    while ((await readShortfall()) > 0n && balances.length < 12) balances.push(await playTurn('withdraw'))

    assert.ok((await readShortfall()) <= 0n, 'the pools were asked for all the missing ETH')
    assert.ok(balances.length > 1, 'the batch was split')
    for (const balance of balances) assert.ok(balance >= CHECK_IN_RESERVE, `an operator has ${balance} wei left`)
  })
})
