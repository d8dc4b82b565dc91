import assert from 'node:assert/strict'
import { after, afterEach, beforeEach, it } from 'node:test'
import {
  BrowserProvider,
  Contract,
  ContractFactory,
  JsonRpcProvider,
  parseEther,
  type TransactionResponse,
  toQuantity,
  Wallet,
} from 'ethers'
import { artifacts, network as hardhat } from 'hardhat'
import { openTestNetwork } from 'open-pools-client/testing'
import { StakingPool__factory, WithdrawalQueue__factory, WrappedBondEther__factory } from 'open-pools-client/typechain'

const ETH = parseEther('1')
const DAY = 86_400

// Without a block number, Hardhat forks up to 128 blocks before the head, where a young network may have no bonds.
const blockNumber = await new JsonRpcProvider(process.env.OPENPOOLS_RPC_URL).getBlockNumber()
const fork = await hardhat.create({ network: 'fork', override: { forking: { blockNumber } } })
after(() => fork.close())
const openPools = await openTestNetwork(fork.provider, process.env.OPENPOOLS_REGISTRY)
const { registry, stakingPool, wrappedBondEther, withdrawalQueue, windDown } = openPools.addresses
// Only active pools raise the price. A young network may have none yet.
await openPools.activatePools()

const provider = new BrowserProvider(fork.provider, undefined, { cacheTimeout: -1 })
const setBalance = (address: string, wei: bigint) => provider.send('hardhat_setBalance', [address, toQuantity(wei)])
const [saver, otherSaver] = [Wallet.createRandom(provider), Wallet.createRandom(provider)]
for (const { address } of [saver, otherSaver]) await setBalance(address, 1_000_000n * ETH)
const { abi, bytecode } = await artifacts.readArtifact('Savings')
const deployed = await new ContractFactory(abi, bytecode, saver).deploy(registry)
const savings = new Contract(deployed.target, abi, saver)
const pool = StakingPool__factory.connect(stakingPool, saver)
const queue = WithdrawalQueue__factory.connect(withdrawalQueue, saver)
const wrapper = WrappedBondEther__factory.connect(wrappedBondEther, saver)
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

/** Returns the wei that a transaction pays to its sender, without counting its gas. */
async function measurePayment(sender: typeof saver, send: () => Promise<TransactionResponse>): Promise<bigint> {
  const before = await provider.getBalance(sender)
  const receipt = await (await send()).wait()
  return (await provider.getBalance(sender)) - before + (receipt?.fee ?? 0n)
}

it('rule 1: it finds the real wBondETH through the registry', async () => {
  assert.ok((await wrapper.balanceOf(savings)) > 0n)
})

it('rule 2: it holds exactly the wBondETH of its savers, also after a gain', async () => {
  await openPools.gain(ETH / 100n)
  await openPools.passTime(DAY)
  assert.equal(await wrapper.balanceOf(savings), await savings.sharesOf(saver))
  assert.equal(await pool.sharesOf(savings), 0n)
})

it('rule 3: worthOf reverts if the price is too old', async () => {
  await openPools.passTime(5 * DAY, { proveBalances: false })
  await assert.rejects(readWorth(), /PriceTooOld/)
})

it('rule 4: worthOf reverts during a slashing pause, although the price is recent', async () => {
  await openPools.startSlashingPause()
  await assert.rejects(readWorth(), /PriceUnreliable/)
  await openPools.endSlashingPause()
  assert.ok((await readWorth()) > 0n)
})

it('rule 5: the collateral is worth less than a withdrawal pays', async () => {
  const paid = ((await readWorth()) * BigInt(10_000 - openPools.exitFee)) / 10_000n
  assert.ok((await savings.collateralOf(saver)) < paid)
})

it('rule 6: a deposit that is refused reverts with the reason', async () => {
  const { interface: abi } = wrapper
  const readRefusal = (value: bigint) =>
    savings.save.staticCall({ value }).catch(({ data }: { data: string }) => abi.parseError(data)?.name)
  assert.equal(await readRefusal((await pool.maxDeposit()) + ETH), 'MaxDepositExceeded')
  await openPools.passTime(openPools.staleAfter + DAY, { proveBalances: false })
  assert.equal(await readRefusal(ETH), 'StalePrice')
  await openPools.startSlashingPause()
  assert.equal(await readRefusal(ETH), 'SlashingPauseActive')
})

it('rule 7: a saver who withdraws owns the request, and gets ETH less the exit fee', async () => {
  const due = ((await readWorth()) * BigInt(10_000 - openPools.exitFee)) / 10_000n
  const requestId = await savings.withdraw.staticCall()
  await savings.withdraw()
  assert.equal(await queue.ownerOf(requestId), saver.address)
  await openPools.payRequests()
  const paid = await measurePayment(saver, () => queue.claimWithdrawal(requestId))
  // The price has grown for a block, and amounts are rounded.
  assert.ok(paid >= due - 2n && paid < due + ETH / 10_000n, `expected ${due} wei, got ${paid}`)
})

it('rule 8: after a wind-down each saver gets its part of all ETH, whenever it withdraws', async () => {
  const otherSavings = new Contract(savings.target, abi, otherSaver)
  await otherSavings.save({ value: 2n * ETH })
  await openPools.declareWindDown()
  await assert.rejects(readWorth())
  const early = await measurePayment(saver, () => savings.withdraw())
  // The validators exit, and their ETH arrives.
  await setBalance(stakingPool, (await pool.totalSupply()) - (await provider.getBalance(windDown)))
  const other = await measurePayment(otherSaver, () => otherSavings.withdraw())
  const late = await measurePayment(saver, () => savings.withdraw())
  assert.ok(early > 0n && late > 0n)
  assert.ok(
    early + late > (ETH * 99n) / 100n && other > (2n * ETH * 99n) / 100n,
    `got ${early}, ${late} and ${other} wei`,
  )
  assert.equal(await measurePayment(saver, () => savings.withdraw()), 0n)
  assert.ok((await provider.getBalance(savings)) < 2n, 'only rounding stays behind')
})
