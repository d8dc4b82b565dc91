import assert from 'node:assert/strict'
import { after, afterEach, beforeEach, it } from 'node:test'
import { BrowserProvider, Contract, ContractFactory, JsonRpcProvider, parseEther, Wallet } from 'ethers'
import { artifacts, network as hardhat } from 'hardhat'
import { openTestNetwork } from 'open-pools-client/testing'
import { StakingPool__factory, WithdrawalQueue__factory } from 'open-pools-client/typechain'

const ETH = parseEther('1')
const DAY = 86_400

// Without a block number, Hardhat forks up to 128 blocks before the head, where a young network may have no bonds.
const blockNumber = await new JsonRpcProvider(process.env.OPENPOOLS_RPC_URL).getBlockNumber()
const fork = await hardhat.create({ network: 'fork', override: { forking: { blockNumber } } })
after(() => fork.close())
const openPools = await openTestNetwork(fork.provider, process.env.OPENPOOLS_REGISTRY)
const { stakingPool, wrappedBondEther, withdrawalQueue, rateAdapter } = openPools.addresses
// Only active pools raise the price. A young network may have none yet.
await openPools.activatePools()

const provider = new BrowserProvider(fork.provider, undefined, { cacheTimeout: -1 })
const saver = Wallet.createRandom(provider)
await provider.send('hardhat_setBalance', [saver.address, `0x${(100n * ETH).toString(16)}`])
const { abi, bytecode } = await artifacts.readArtifact('Savings')
const deployed = await new ContractFactory(abi, bytecode, saver).deploy(wrappedBondEther, withdrawalQueue, rateAdapter)
const savings = new Contract(deployed.target, abi, saver)
const pool = StakingPool__factory.connect(stakingPool, saver)
const queue = WithdrawalQueue__factory.connect(withdrawalQueue, saver)
await savings.save({ value: ETH })

let snapshot: string
beforeEach(async () => {
  snapshot = await provider.send('evm_snapshot', [])
})
afterEach(() => provider.send('evm_revert', [snapshot]))

const readWorth = (): Promise<bigint> => savings.worthOf(saver)

it('savings grow with a gain', async () => {
  // Earlier gains of the forked network may still flow into the price.
  await openPools.lose(await pool.reserve())
  const before = await readWorth()
  await openPools.gain(ETH / 100n)
  await openPools.passTime(DAY)
  assert.ok((await readWorth()) > before)
})

it('savings keep their value after a loss that the bonds cover', async () => {
  const before = await readWorth()
  await openPools.lose((await openPools.cover()) / 2n)
  assert.ok((await readWorth()) >= before)
})

it('savings fall with a greater loss', async () => {
  const before = await readWorth()
  await openPools.lose((await openPools.cover()) + 5n * ETH)
  assert.ok((await readWorth()) < before)
})

it('worthOf reverts if the price is too old', async () => {
  await openPools.passTime(5 * DAY, { proveBalances: false })
  await assert.rejects(readWorth(), /PriceTooOld/)
})

it('a saver who withdraws gets ETH, less the exit fee', async () => {
  const due = ((await readWorth()) * BigInt(10_000 - openPools.exitFee)) / 10_000n
  const requestId = await savings.withdraw.staticCall()
  await savings.withdraw()
  await openPools.payRequests()
  const before = await provider.getBalance(saver)
  const receipt = await (await queue.claimWithdrawal(requestId)).wait()
  const paid = (await provider.getBalance(saver)) - before + (receipt?.fee ?? 0n)
  // The price has grown for a block, and amounts are rounded.
  assert.ok(paid >= due - 2n && paid < due + ETH / 10_000n, `expected ${due} wei, got ${paid}`)
})
