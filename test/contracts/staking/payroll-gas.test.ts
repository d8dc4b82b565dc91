import assert from 'node:assert/strict'
import { type ContractTransactionReceipt, parseEther, type Signer } from 'ethers'
import { at } from '../../support/at.ts'
import { INSTRUMENTED, withinGas } from '../../support/contracts/gas-bounds.ts'
import { type MoneyLife, moneyLife } from '../../support/network/money-life.ts'

const ETH = parseEther('1')
const FOREVER = 2n ** 256n - 1n

const gasOf = (receipt: ContractTransactionReceipt | undefined) => Number(receipt?.gasUsed)

/** Lets a test call as a contract does. */
async function as({ connection }: MoneyLife, contract: { readonly target: unknown }): Promise<Signer> {
  await connection.networkHelpers.impersonateAccount(String(contract.target))
  await connection.networkHelpers.setBalance(String(contract.target), ETH)
  return connection.ethers.getSigner(String(contract.target))
}

function check(used: Readonly<Record<string, number>>, bounds: Readonly<Record<string, number>>): void {
  console.log(`      ${JSON.stringify(used)}`)
  for (const [name, bound] of Object.entries(bounds)) withinGas(used[name], bound, name)
}

describe('Gas of pay and tokens', function () {
  this.timeout(600_000)

  it('wbETH and locked CDT', async () => {
    const life = await moneyLife()
    const { alice, bob, cdt, cdtStaking, money, send, stakingPool, wrapped } = life
    const minter = await as(life, life.payroll)
    const used: Record<string, number> = {}
    // The second user finds the contracts' own storage in use.
    for (const who of [alice, bob]) {
      await send(() => cdt.connect(minter).mint(who, 100n * ETH))
      await send(() => cdt.connect(who).approve(cdtStaking, FOREVER))
      await life.deposit(who, 50n * ETH)
      await send(() => stakingPool.connect(who).approve(wrapped, FOREVER))
      used.wrap = gasOf(await send(() => wrapped.connect(who).deposit(10n * ETH, who)))
      used.wrapEther = gasOf(await send(() => wrapped.connect(who).depositEth(who, { value: ETH })))
      used.unwrap = gasOf(await send(() => wrapped.connect(who).redeem(ETH, who, who)))
      used.lock = gasOf(await send(() => cdtStaking.connect(who).lock(10n * ETH)))
    }
    for (const epoch of [1, 2]) {
      money.toEpoch(epoch)
      await money.give(ETH)
      await life.count()
      used.claim = gasOf(await send(() => cdtStaking.connect(alice).claim(1)))
    }
    check(used, { wrap: 90_000, wrapEther: 82_000, unwrap: 71_000, lock: 165_000, claim: 79_000 })
  })

  it('what the payroll adds to the calls of others', async () => {
    const life = await moneyLife({ countInterval: 1n })
    const { alice, bob, money, payroll, send, stakingPool } = life
    const [counts, pools] = [await as(life, life.counts), await as(life, life.pools)]
    await life.deposit(bob, 50n * ETH)
    const used: Record<string, number> = {}
    // Without what every transaction costs.
    const added = (receipt: ContractTransactionReceipt, bytes: number) => gasOf(receipt) - 21_000 - bytes * 8
    for (const snapshotId of [1_001, 1_002, 1_003]) {
      money.toEpoch(2 * (snapshotId - 1_000))
      await send(() => stakingPool.connect(bob).transferShares(payroll, ETH))
      const count = { snapshotId, epoch: money.epoch(), prover: alice.address, proven: 10, provenBefore: 0 }
      used.book = added(await send(() => payroll.connect(counts).book(count)), 164)
      used.proved = added(await send(() => payroll.connect(counts).proved(snapshotId, alice, 3)), 100)
      used.did = added(await send(() => payroll.connect(pools).did(1, alice)), 68)
    }
    check(used, { book: 70_000, proved: 27_000, did: 20_000 })
  })

  it('A73 no work is paid better for its gas than counting, so nobody does more of it than is needed', async () => {
    const life = await moneyLife({ countInterval: 10n })
    const { alice, bob, carol, money, payroll, send, stakingPool } = life
    for (let i = 0; i < 20; i++) await life.openPool()
    await life.count()
    money.toEpoch(11)
    await money.give(100n * ETH)
    const counted = await life.prove(await life.snapshot(alice), alice)
    const { price } = at(await payroll.queryFilter(payroll.filters.CountPaid()), 0).args
    await life.openPool(life.deployer, bob)
    await send(() => stakingPool.connect(life.deployer).transfer(carol, 300n * ETH))
    await send(() => money.contractOf('withdrawalQueue', carol).getFunction('requestWithdrawal')(200n * ETH))
    const withdrawn = await life.withdrawFromPools(carol)
    const work = [
      { who: alice, gas: gasOf(life.snapshots.at(-1)) + gasOf(counted) },
      { who: bob, gas: gasOf(life.fillings.at(-1)) },
      { who: carol, gas: gasOf(withdrawn) },
    ]
    const gasOfParts = []
    for (const { who, gas } of work) gasOfParts.push(gas / Number((await payroll.upkeepOf(who, 1)).shares / price))
    console.log(`      gas of a part, for a count, a filling, a withdrawal: ${gasOfParts.map(Math.round).join(', ')}`)
    for (const gas of gasOfParts) assert.ok(INSTRUMENTED || gas > 0.9 * at(gasOfParts, 0), `${gas} beside ${gasOfParts[0]}`)
  })
})
