// Upkeep at high gas prices, on the real contracts and with the operator's own sender and default gas limits.
// Each turn belongs to another operator, whose key holds what `register` provides.
import assert from 'node:assert/strict'
import { before, beforeEach, describe, it, type TestContext } from 'node:test'
import { dataLength, parseEther, parseUnits, Transaction, toBeHex, toQuantity, Wallet } from 'ethers'
import { network } from 'hardhat'
import { SNAPSHOT_GAS } from '#client/rules/gas.ts'
import { max, WEI_PER_GWEI } from '#common/amounts.ts'
import type { Hex, Milliseconds } from '#common/ids.ts'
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
import { createConditionReader } from '#operator/app/status/network-condition.ts'
import { ChainError } from '#rpc/errors.ts'
import { addPools, HIGH_CAPACITY } from '#test/support/clusters/crowds.ts'
import { createGasFunds } from '#test/support/gas-funds.ts'
import { partialMock } from '#test/support/mock.ts'
import { slash, startPause } from '#test/support/network/bad-days.ts'
import { move } from '#test/support/network/fixtures.ts'
import { type Network, NO_QUEUE, startNetwork } from '#test/support/network/network.ts'
import { createUpkeep } from '#test/support/network/upkeep.ts'
import { memoryStore } from '#test/support/operator/pay.ts'
import { Backoff } from '#upkeep/backoff.ts'
import { SnapshotSelector } from '#upkeep/state/snapshots.ts'
import { proveAllBalances } from '#upkeep/tasks/balance-proofs.ts'
import type { GasNeeds } from '#upkeep/tasks/gas-needs.ts'
import { predictSlashingsProof } from '#upkeep/tasks/slashing-pause.ts'

const DAY = 86_400
/** A turn has eight blocks. The operator opens a state in the first, and sends nothing in the last. */
const CALLS_PER_TURN = 6
/** The least that calldata costs after Glamsterdam (EIP-7976). */
const FLOOR_GAS_PER_BYTE = 64n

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

  // Hardhat's chain has Prague's costs, under which a snapshot and the mostly empty `slashings` vector are much cheaper.
  const toGlamsterdamGas = (data: string, gas: bigint): bigint =>
    data === net.accounting.interface.encodeFunctionData('takeSnapshot')
      ? SNAPSHOT_GAS
      : max(gas, 21_000n + FLOOR_GAS_PER_BYTE * BigInt(dataLength(data)))

  async function estimateGas(params: readonly unknown[]): Promise<string> {
    const [{ data }] = params as [{ readonly data: Hex }]
    return toQuantity(toGlamsterdamGas(data, BigInt(await ask('eth_estimateGas', params))))
  }

  async function include(transaction: Hex): Promise<Hex> {
    await net.networkHelpers.setNextBlockBaseFeePerGas(baseFeePerGas)
    const hash = await ask('eth_sendRawTransaction', [transaction])

    const { from, gasUsed, gasPrice } = (await net.ethers.provider.getTransactionReceipt(hash)) ?? assert.fail()
    const surcharge = (toGlamsterdamGas(Transaction.from(transaction).data, gasUsed) - gasUsed) * gasPrice
    await net.networkHelpers.setBalance(from, (await net.ethers.provider.getBalance(from)) - surcharge)
    return hash
  }

  return partialMock<Rpc>({
    identity: { chainId: net.chainId },
    getBlock: async () => ({ ...parseBlock(await ask('eth_getBlockByNumber', ['latest', false])), baseFeePerGas }),
    async request(method: string, params: readonly unknown[]) {
      if (method === 'eth_maxPriorityFeePerGas') return '0x0'
      if (method === 'eth_estimateGas') return estimateGas(params)
      if (method === 'eth_sendRawTransaction') return net.ethereum.inSlot(() => include(params[0] as Hex))
      return ask(method, params)
    },
  })
}

/**
 * Returns a function that gives a new operator one turn at a task, and returns the wei that it has left. The operator has
 * the default balance and limits, unless the function gets others.
 */
async function createTurns(t: TestContext, net: Network, baseFee: bigint) {
  const upkeep = await createUpkeep(net)
  const deployment = { ...upkeep.contracts } as never
  const rpc = createRpc(net, baseFee)
  let lastKey = 1_000

  return async (taskId: string, { balance = DEFAULT_OPERATOR_FUNDING, ...limits }: GasNeeds = {}): Promise<bigint> => {
    const wallet = new Wallet(toBeHex(++lastKey, 32))
    const payer = toAddress(wallet.address)
    await net.networkHelpers.setBalance(payer, balance)

    const signer: TransactionSigner = {
      address: payer,
      signTransaction: async (transaction) => (await wallet.signTransaction({ ...transaction, type: 2 })) as Hex,
    }
    const store = memoryStore()
    const budget = new GasBudget({ limits: { ...DEFAULT_GAS_LIMITS, ...limits }, store, log: silentLog })
    const timing = { pollMs: 20, bumpAfterMs: Number.POSITIVE_INFINITY, bumpAfterBlocks: 8 }
    const sender = new TransactionSender({ rpc, signer, store, budget, log: silentLog, ...timing }, t.signal)
    const { send, estimate } = createContracts({ rpc, deployment, sender })
    Object.assign(upkeep.contracts, { send, estimate })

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

describe('In a network of 10 pools, each of which holds more than all bonds,', () => {
  let net: Network
  let restore: () => Promise<void>

  before(async () => {
    net = await startWithPools(10)
    await net.proveBalances()
    restore = await net.save()
  })
  beforeEach(() => restore())

  /** Returns what `BALANCE_PROOF_LATE` names for a default key. */
  async function readAdvice(baseFee: bigint): Promise<GasNeeds> {
    const { contracts, beacon } = await (await createUpkeep(net)).work()
    const { lateProof } = await createConditionReader({
      contracts,
      spec: beacon.spec,
      clock: { now: () => (net.ethereum.now * 1_000) as Milliseconds },
      getGasFunds: async () => createGasFunds({ baseFee }),
    })()
    return lateProof?.gasNeeds ?? assert.fail('expected advice on gas')
  }

  for (const { side, excess, isDemanded } of [
    { side: 'above', excess: parseEther('0.05'), isDemanded: true },
    { side: 'below', excess: parseEther('-0.05'), isDemanded: false },
  ]) {
    it(`upkeep and the contract agree on proveSlashings if a slashed pool is 0.05 ETH ${side} the bonds`, async () => {
      await slash(net, 1)
      const bonds = await net.stakingPool.getPooledEthByShares(await net.producers.activeBondShares())
      // Another pool gets the difference, so that the next proof books no loss against the bonds.
      const difference = BigInt((await net.getValidator(1)).balance) * WEI_PER_GWEI - (bonds + excess)
      await move(net, 1, -difference)
      await move(net, 2, difference)
      const upkeep = await createUpkeep(net)
      const context = await upkeep.work()

      const isPredicted = await predictSlashingsProof(context)
      await proveAllBalances(context, { since: net.ethereum.now })

      assert.equal(isPredicted, isDemanded)
      assert.deepEqual(
        upkeep.sent.map(({ method }) => method),
        ['takeSnapshot', ...(isDemanded ? ['proveSlashings'] : []), 'proveBalances'],
      )
      assert.equal(await net.stakingPool.isSlashingPaused(), false)
    })
  }

  it('a default key pays nothing at 15 gwei after one slashing, because it cannot finish the proof', async (t) => {
    await slash(net, 1)
    await net.wait({ seconds: 2 * DAY + 600 })
    const playTurn = await createTurns(t, net, parseUnits('15', 'gwei'))

    assert.equal(await playTurn('proveBalances'), DEFAULT_OPERATOR_FUNDING)
  })

  for (const { situation, enter, gwei } of [
    { situation: 'without a slashing', enter: async () => {}, gwei: '200' },
    { situation: 'after one slashing', enter: () => slash(net, 1), gwei: '100' },
    { situation: 'during a slashing pause', enter: () => startPause(net, 1), gwei: '15' },
  ]) {
    it(`exactly the advised balance and limits buy a proof at ${gwei} gwei ${situation}`, async (t) => {
      await enter()
      await net.wait({ seconds: 4 * DAY + 600 })
      const baseFee = parseUnits(gwei, 'gwei')
      const lastProofAt = await net.stakingPool.lastProofAt()
      const playTurn = await createTurns(t, net, baseFee)

      const balance = await playTurn('proveBalances', await readAdvice(baseFee))

      assert.ok((await net.stakingPool.lastProofAt()) > lastProofAt, 'the proof is complete')
      assert.ok(balance >= CHECK_IN_RESERVE, `the operator has ${balance} wei left`)
    })
  }
})
