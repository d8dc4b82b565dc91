import assert from 'node:assert/strict'
import { network } from 'hardhat'
import { type Network, NO_QUEUE, type Period, SMALL, STAGE, startNetwork } from '../support/network/network.ts'
import { createUpkeep, type Upkeep } from '../support/network/upkeep.ts'

const ETH = 10n ** 18n
const ROUTINE = ['takeSnapshot', 'proveBalances', 'claimUpkeep']
const omitRoutine = (methods: readonly string[]) => methods.filter((method) => !ROUTINE.includes(method))

let net: Network
let upkeep: Upkeep

/** Lets time pass, and then the operator works. Returns what it has sent. */
async function later(period: Period): Promise<readonly string[]> {
  await net.wait(period)
  return upkeep.settle()
}

/** Does the same in steps of some days, while producers check in. Leaves out the calls of balance proofs. */
async function live(days: number, step = 6): Promise<readonly string[]> {
  const methods: string[] = []

  for (let left = days; left > 0; left -= step) {
    await net.checkIn()
    methods.push(...(await later({ days: Math.min(step, left) })))
  }

  return omitRoutine(methods)
}

const readStage = async (poolId: number) => (await net.pools.pool(poolId)).stage

describe('The shipped upkeep, with mainnet.json behind an entry queue of 51 days', function () {
  this.timeout(600_000)

  it('carries pools from their request to their closing', async () => {
    net = await startNetwork(await network.create())
    upkeep = await createUpkeep(net)
    await net.register(32)
    await net.stake(832n * ETH)
    assert.deepEqual(await live(13), [], 'no producer is old enough')
    assert.deepEqual(await live(2), ['requestPool', 'requestPool'])

    await net.toEpoch((await net.clusters.getSeedEpoch(1)) + 2n)
    assert.deepEqual(await upkeep.settle(), [], 'the seed is not final')
    assert.deepEqual(await later({ epochs: 1 }), ['draw'])

    for (const poolId of [1, 2]) {
      await net.completeDkg(poolId)
      await net.deposit(poolId)
    }

    assert.deepEqual(await later({ days: 2.1 }), ['takeSnapshot', 'proveBalances'])
    assert.equal(
      await net.stakingPool.totalSupply(),
      960n * ETH + net.parameters.deadShares,
      'pools in the queue count as what was sent',
    )
    assert.deepEqual(await live(51), ['report', 'report'])
    assert.equal(await readStage(1), STAGE.indexed)
    assert.equal(await readStage(2), STAGE.indexed)

    assert.deepEqual(await live(3), ['requestDraw', 'requestDraw'])
    assert.deepEqual(omitRoutine(await later({ epochs: 9 })), ['draw'])

    await net.endTerm(1)
    assert.deepEqual(await live(6.9), [], 'the next cluster of pool 2 has its deadline')
    assert.deepEqual(await live(0.2), ['exitPool', 'report'])
    assert.equal(await readStage(2), STAGE.exiting)
    assert.deepEqual(await live(0.5), ['report'])
    assert.equal(await readStage(2), STAGE.stopped)

    // The exit gives 480 ETH, and pool 1 the rest.
    const requestId = await net.request(600n * ETH)
    assert.deepEqual(omitRoutine(await upkeep.settle()), ['withdrawFromPools'])
    assert.deepEqual(omitRoutine(await later({ epochs: 1 })), ['confirmWithdrawal'])
    assert.ok((await live(12)).includes('report'))
    assert.equal(await readStage(2), STAGE.closed)
    assert.equal((await net.withdrawalQueue.request(requestId)).isPaid, true)
    assert.equal(await readStage(1), STAGE.indexed)
  })
})

describe('The shipped upkeep', function () {
  this.timeout(300_000)

  let restore: () => Promise<void>
  const slash = async (poolId: number) => assert.ok(net.beacon.slash(await net.pools.publicKey(poolId)))

  before(async () => {
    net = await startNetwork(await network.create(), { parameters: SMALL, rules: NO_QUEUE })
    await net.launch({ pools: 4, producers: 24 })
    restore = await net.save()
  })
  beforeEach(async () => {
    await restore()
    upkeep = await createUpkeep(net)
  })

  /** Goes on until all terms are over. Nobody does upkeep. */
  const toTermEnd = () => net.advance({ epochs: net.parameters.term })

  it('sends nothing while nothing is due, and proves the balances when the pay covers the gas', async () => {
    assert.deepEqual(await later({ days: 0.9 }), [])
    assert.deepEqual(await later({ days: 0.2 }), [], 'the pay has only begun to rise')

    await net.addRewards(10n * ETH)
    assert.deepEqual(await later({ days: 1 }), ROUTINE)
    assert.deepEqual(await later({ days: 1.1 }), ROUTINE)
  })

  it('pays a request with the next regular balance proof, and makes no earlier one', async () => {
    await net.stake(20n * ETH)
    await net.wait({ days: 0.2 })

    const requestId = await net.request(10n * ETH)
    assert.deepEqual(await later({ epochs: 20 }), [])

    // Whether the pay is worth claiming depends on the claim's gas, which coverage raises.
    const sent = (await later({ days: 2 })).filter((method) => method !== 'claimUpkeep')
    assert.deepEqual(sent, ['takeSnapshot', 'proveBalances'])
    assert.equal((await net.withdrawalQueue.request(requestId)).isPaid, true)
  })

  it('lets a pool expire that has not deposited, and requests no other while finality stalls', async () => {
    await net.stake(300n * ETH)
    assert.deepEqual(await upkeep.settle(), ['requestPool'])

    net.beacon.stallFinality()
    assert.deepEqual(await live(6.9), [])
    assert.deepEqual(await live(0.2), ['expire'])

    net.beacon.stallFinality(false)
    assert.ok((await later({ epochs: 2 })).includes('requestPool'))
  })

  it('requests no pool whose draw would find too few producers', async () => {
    for (const { id } of net.members.slice(5)) net.absent.add(id)
    await net.advance({ days: 29 })
    await net.stake(300n * ETH)
    assert.deepEqual(await upkeep.settle(), [])

    await net.checkIn([net.getMember(6)])
    await net.ethereum.mine()
    assert.deepEqual(await upkeep.settle(), ['requestPool'])
  })

  it('requests no draw after Izar', async () => {
    let isAfterIzar = true
    await net.advance({ days: 57 })
    await net.checkIn()
    upkeep = await createUpkeep(net, { hasIzarBegun: () => isAfterIzar })
    assert.deepEqual(omitRoutine(await later({ epochs: 1 })), [])

    isAfterIzar = false
    assert.deepEqual(omitRoutine(await later({ epochs: 1 })), Array(4).fill('requestDraw'))
  })

  it('requests no draw before producers are back after an outage', async () => {
    await net.advance({ days: 57 }, { proofs: false })
    await net.wait({ days: 28 })
    upkeep.restart()
    assert.deepEqual(omitRoutine(await upkeep.settle()), [], 'neither a draw, nor the end of the network')

    await net.checkIn(net.members.slice(0, 4))
    assert.deepEqual(omitRoutine(await later({ epochs: 100 })), [], 'the first that are back would get all pools')

    await net.checkIn()
    assert.deepEqual(omitRoutine(await later({ epochs: 1 })), Array(4).fill('requestDraw'))
  })

  it('lets pools exit in the end if too few producers are left, and expels the absent', async () => {
    for (const { id } of net.members.slice(3)) net.absent.add(id)
    await toTermEnd()
    upkeep.restart()
    assert.deepEqual(await live(6.9), [])
    assert.deepEqual(await live(0.2), Array(4).fill('requestDraw'))

    const methods = await later({ epochs: 9 })
    assert.equal(methods.filter((method) => method === 'exitPool').length, 4)

    await live(0.5)

    const laterMethods = await live(14, 7)
    assert.equal(laterMethods.filter((method) => method === 'returnPay').length, 4, 'nobody has signed the last terms')
    assert.equal(laterMethods.filter((method) => method === 'expel').length, 21)
  })

  for (const fault of ['an outage', 'a stall of finality']) {
    it(`gives clusters three attempts after ${fault}, before it has an overdue pool exit`, async () => {
      await toTermEnd()
      await upkeep.settle()
      assert.ok((await later({ epochs: 9 })).includes('draw'))

      net.beacon.stallFinality(fault !== 'an outage')
      await net.wait({ days: 8 })
      if (fault === 'an outage') upkeep.restart()
      assert.deepEqual(omitRoutine(await upkeep.settle()), [])

      net.beacon.stallFinality(false)
      assert.deepEqual(omitRoutine(await later({ epochs: 140 })), [])
      for (const poolId of [1, 2, 3]) await net.endTerm(poolId)
      assert.deepEqual(omitRoutine(await later({ epochs: 5 })), ['exitPool', 'report'])
      assert.equal(await readStage(4), STAGE.exiting)
    })
  }

  it('reports a slashing that the bonds cover, and makes no balance proof for it', async () => {
    await net.register(121)
    await slash(2)
    assert.deepEqual(await later({ epochs: 11 }), ['requestPool', 'report'], 'the new bonds fill a pool')
  })

  it('starts the slashing pause at once after a mass slashing, proves balances seldom during it, and lifts it on time', async () => {
    await net.stake(20n * ETH)
    await net.wait({ epochs: 10 })
    net.beacon.slashStrangers(0.012)
    for (const poolId of [1, 2, 3]) await slash(poolId)

    const requestId = await net.request(10n * ETH)
    assert.deepEqual(await upkeep.settle(), [
      'report',
      'report',
      'report',
      'takeSnapshot',
      'proveSlashings',
      'proveBalances',
    ])
    assert.equal(await net.stakingPool.isSlashingPaused(), true)
    assert.deepEqual(await later({ days: 0.9 }), [], 'no count would pay the request')

    await slash(4)
    assert.deepEqual(await later({ epochs: 1 }), ['report'])

    // The slashing pause lasts until the last penalty.
    await net.toEpoch((await net.pools.pool(4)).penaltyEpoch - 20n)
    await upkeep.settle()
    assert.equal(await net.stakingPool.isSlashingPaused(), true)
    assert.deepEqual(await later({ epochs: 19 }), [])
    assert.deepEqual(await later({ epochs: 1 }), ['takeSnapshot', 'proveBalances'])
    assert.equal((await net.withdrawalQueue.request(requestId)).isPaid, true)
  })

  it('makes the clock use SLOTNUM once the chain has it', async () => {
    assert.deepEqual(await upkeep.settle(), [])

    await net.ethereum.installSlotProbe(await net.clock.probe())
    assert.deepEqual(await later({ epochs: 1 }), [], 'it looks once a day')
    assert.deepEqual(omitRoutine(await later({ days: 1 })), ['adoptSlotNumber'])
  })
})
