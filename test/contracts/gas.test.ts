import assert from 'node:assert/strict'
import { MaxUint256, parseEther } from 'ethers'
import { network } from 'hardhat'
import { at } from '../support/at.ts'
import { addPools, HIGH_CAPACITY, lengthenList, positionForDraw } from '../support/clusters/crowds.ts'
import { assertGasBelow } from '../support/contracts/gas-bounds.ts'
import { GasSnapshot } from '../support/contracts/gas-snapshot.ts'
import { getReceipt, type Member, type Network, NO_QUEUE, SMALL, startNetwork } from '../support/network/network.ts'
import { newProducer } from '../support/network/signing.ts'
import type { ResultOptions } from '../support/network/steps/pools.ts'
import { useSeed } from '../support/randomness.ts'

const ETH = parseEther('1')
/** The largest transaction that public pools take, bytes. */
const LARGEST = 128 * 1024
/** The most gas that a balance proof may take for each of 300 pools among a million validators. */
const MAX_GAS_PER_POOL = 13_000n
/** The indices of t members of 16. */
const THRESHOLD = Array.from({ length: 11 }, (_, index) => index)
/** The values of `IPayroll.Upkeep`, by the names of their figures. */
const UPKEEP = ['draw', 'completeDkg', 'deposit of a pool', 'report', 'endTerm', 'withdrawFromPools, 1 pool']

type Sent = Parameters<typeof getReceipt>[0]
const measureGas = async (sent: Sent) => (await getReceipt(sent)).gasUsed

/** What each step costs before Glamsterdam, with the proofs of a mainnet-sized beacon state. */
describe('Gas of the contracts', () => {
  const snapshot = new GasSnapshot()
  const figures = new Map<string, bigint>()
  const figure = (name: string) => figures.get(name) ?? assert.fail(`expected a figure of ${name}`)

  const keep = (name: string, gas: bigint) => {
    figures.set(name, gas)
    snapshot.check(name, gas)
  }

  const measure = async (name: string, sent: Sent) => keep(name, await measureGas(sent))
  let resume: () => void
  let paying: Network

  // Random bytes in calldata change its price.
  beforeEach(() => {
    resume = useSeed('gas')
  })
  afterEach(() => resume())
  after(() => snapshot.save())

  it('A36 of a staker, and of a balance proof of 300 pools among a million validators', async () => {
    const rules = { ...NO_QUEUE, layout: 'fixed', strangers: 1_000_000 } as const
    const net = await startNetwork(await network.create(), { parameters: { ...SMALL, ...HIGH_CAPACITY }, rules })
    const { accounting, stranger, thief, wrappedBondEther: wrapped } = net
    await net.launch()
    await addPools(net, { active: 299 })
    await net.stake(net.parameters.maxPoolSize)
    await net.activate(await net.makePools())

    const pool = net.stakingPool.connect(stranger)
    const queue = net.withdrawalQueue.connect(stranger)
    await measure('deposit, first', pool.deposit({ value: 50n * ETH }))
    await measure('deposit, repeat', pool.deposit({ value: ETH }))
    await measure('transfer', pool.transfer(thief, ETH))
    await measure('transfer, to a known holder', pool.transfer(thief, ETH))
    await pool.approve(wrapped, MaxUint256)
    await wrapped.connect(stranger).deposit(ETH, stranger)
    await measure('wrap', wrapped.connect(stranger).deposit(ETH, stranger))
    await measure('unwrap', wrapped.connect(stranger).redeem(ETH / 2n, stranger, stranger))

    await net.wait({ seconds: 7_200 })
    await measure('snapshot', accounting.takeSnapshot())

    const counted = await net.proveBalances()
    await measure('proveBalances, 300 pools', counted)
    keep('proveBalances, for each of 300 pools', figure('proveBalances, 300 pools') / 300n)
    assert.ok(counted.data.length / 2 < LARGEST)

    await queue.requestWithdrawal(ETH)
    await measure('requestWithdrawal, repeat', queue.requestWithdrawal(2n * ETH))
    await measure('requestWithdrawal, first', queue.connect(thief).requestWithdrawal(ETH))
    await net.wait({ seconds: 7_200 })
    keep(
      'proveBalances, more for 3 requests that it pays',
      (await measureGas(net.proveBalances())) - figure('proveBalances, 300 pools'),
    )
    await measure('claimWithdrawal', queue.claimWithdrawal(1))

    await net.request(200n * ETH)
    await net.withdrawFromPools(1)
    await net.request(300n * ETH)
    await measure('withdrawFromPools, 1 pool', net.withdrawFromPools(1))
    await net.request(900n * ETH)
    await measure('withdrawFromPools, 2 pools', net.withdrawFromPools(2))
  })

  it('A36 of a pool and its terms, with 16 of 5,000 producers, in a state of Gloas', async () => {
    const net = await startNetwork(await network.create(), { rules: NO_QUEUE })
    const { clusters, members, parameters, producers } = net
    await net.launch({ pools: 1, producers: 48 })
    await measure(
      'register',
      producers.register(...newProducer(net.verifier(producers), net.stranger.address).registration, {
        value: parameters.bond,
      }),
    )
    await lengthenList(net, 5_000)

    const draw = async (found: readonly Member[]) => {
      await net.toSeed()
      await positionForDraw(net, found)
      return measureGas(clusters.draw(await net.seedProof(), 1_000))
    }

    /** Returns the gas of a term's three calls. The new cluster has no member of the old one. */
    const term = async (
      next: readonly Member[],
      result: ResultOptions = { members: THRESHOLD, dealers: THRESHOLD },
    ) => {
      await net.advance({ epochs: parameters.term })
      return {
        request: await measureGas(clusters.requestDraw(1)),
        draw: await draw(next),
        end: await measureGas(net.endTerm(1, { result })),
      }
    }

    const first = await net.getCluster(1)
    const second = members.filter((member) => !first.includes(member)).slice(0, 16)
    await term(second)

    const unpaid = await term(first)
    const usual = await term(second)
    keep('endTerm, more if all 32 sign', (await term(first, {})).end - usual.end)
    keep('requestDraw', usual.request)
    keep('draw', usual.draw)
    keep('endTerm', usual.end)
    keep('a term’s draw and its end', usual.request + usual.draw + usual.end)
    keep('endTerm, more for 16 members that were never paid', unpaid.end - usual.end)
    await measure('claimPay', net.payroll.claimPay(at(first, 0).id))

    await net.stake(parameters.maxPoolSize)
    await measure('requestPool', net.pools.requestPool())
    keep('draw, for a new pool', await draw(members.slice(0, 32)))
    await measure('completeDkg', net.completeDkg(2, { members: THRESHOLD }))
    await measure('deposit of a pool', net.deposit(2))
    await net.wait({ days: 1 })
    await measure('report', net.report(2))
    await net.wait({ days: 2 })
    await net.proveBalances()
    await net.wait({ days: 2 })
    await measure('proveBalances, 2 pools', net.proveBalances())
    paying = net
  })

  it('a term costs at most 1.25 million, and a pool of a balance proof stays within its budget', () => {
    assertGasBelow(figure('a term’s draw and its end'), 1_250_000n, 'a term')
    assertGasBelow(figure('proveBalances, for each of 300 pools'), MAX_GAS_PER_POOL + 1n, 'a pool of a balance proof')
  })

  it('A73 no work is paid much better or worse for its gas than the proof of a pool in a balance proof', async () => {
    const { payroll, stranger } = paying
    const { price, parts } = at((await payroll.queryFilter(payroll.filters.BalanceProofPaid())).slice(-1), 0).args
    const caller = await paying.as(paying.pools)

    const getParts = async (upkeep: number) => {
      // Each count of this test has taken all that was set aside before it.
      await paying.addRewards(1_000n * ETH)
      await paying.proveBalances()
      await payroll.connect(caller).rewardUpkeep(upkeep, stranger)
      return (await payroll.connect(stranger).claimUpkeep.staticCall([])) / price
    }

    const gasPerPool = (figure('proveBalances, 300 pools') - figure('proveBalances, 2 pools')) / 298n
    const work: [string, bigint, bigint][] = [
      ['a balance proof', figure('snapshot') + figure('proveBalances, 2 pools'), parts],
    ]
    let sum = 0n

    for (const [upkeep, name] of UPKEEP.entries()) {
      const paid = (await getParts(upkeep)) - sum
      sum += paid
      work.push([name, figure(name) + (name === 'draw' ? figure('requestDraw') : 0n), paid])
    }

    for (const [name, gas, paid] of work) {
      const percent = (100n * paid * gasPerPool) / gas
      assert.ok(percent >= 90n && percent <= 110n, `${name}: expected about ${gas / gasPerPool} parts, got ${paid}`)
    }
  })
})
