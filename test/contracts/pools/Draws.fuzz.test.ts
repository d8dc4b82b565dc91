import assert from 'node:assert/strict'
import { id as hashText } from 'ethers'
import { network } from 'hardhat'
import { at } from '#test/support/at.ts'
import { ClustersModel, EPOCH, type Refusal } from '#test/support/clusters/model.ts'
import { computeDrawSeed, permute } from '#test/support/clusters/order.ts'
import { decodeRevert } from '#test/support/network/checks.ts'
import { getEvents, type Network, NO_QUEUE, SMALL, STAGE, startNetwork } from '#test/support/network/network.ts'
import { signCheckIn } from '#test/support/network/signing.ts'
import { randomInt, useSeed } from '#test/support/randomness.ts'

/** `DRAW_RUNS=30` plays more. */
const LIVES = Number(process.env.DRAW_RUNS ?? 2)
const ACTS = 220
/** Periods of a few epochs, so that their ends fall between a request and its draw. A price is never out of date. */
const PERIODS = {
  term: 12n,
  deadline: 16n,
  attemptLength: 4n,
  activationDelay: 3n,
  checkInValidity: 20n,
  unbondingPeriod: 9n,
  staleAfter: 100_000n,
}
const PARAMETERS = { ...SMALL, ...PERIODS, maxPoolSize: 32n * 10n ** 18n, maxLeverage: 1_000_000n }
const RULES = { ...NO_QUEUE, shardCommitteePeriod: 2 }
const STAGES = [undefined, 'drawing', 'ceremony', 'serving', 'retired']

const pickAny = <T>(list: readonly T[]): T | undefined => list[randomInt(Math.max(1, list.length))]

/** The contracts and the model, side by side. */
class FuzzRun {
  readonly seen = new Set<string>()
  readonly net: Network
  readonly model: ClustersModel

  constructor(net: Network) {
    this.net = net
    this.model = new ClustersModel(net.parameters)
  }

  /** Does an act on both, and expects the same refusal. */
  async both(name: string, send: () => Promise<unknown>, play: () => Refusal): Promise<void> {
    const refusal = await send().then(
      () => undefined,
      (error) => decodeRevert(error).name,
    )
    this.model.now = this.net.ethereum.now - this.net.ethereum.genesisTime
    assert.equal(refusal, play(), name)

    this.seen.add(`${name}: ${refusal ?? 'done'}`)
  }

  register = () =>
    this.both(
      'register',
      () => this.net.register(1, { checksIn: false }),
      () => this.model.register(),
    )

  checkIn(id: number, age = 0): Promise<void> {
    const { ethereum, producers, verifier, getMember } = this.net
    const time = ethereum.now - age
    const send = () => producers.checkIn(...signCheckIn(verifier(producers), [getMember(id)], time))
    return this.both('checkIn', send, () => this.model.checkIn(id, time - ethereum.genesisTime))
  }

  async leave(id: number): Promise<void> {
    const owned = this.net.producers.connect(await this.net.as(this.net.getMember(id).owner))
    await this.both(
      'leave',
      () => owned.leaveNetwork(id),
      () => this.model.leave(id),
    )
  }

  /** Scans a few positions, so that other actions come between the steps of a draw. */
  async draw(): Promise<void> {
    const { net, model } = this
    const [oldest] = model.open
    if (oldest === undefined) return

    const seedEpoch = Math.floor(oldest.time / EPOCH) + model.number('seedDelay') + 1
    await net.toEpoch(seedEpoch + 3)

    const sent = await net.clusters.draw(await net.seedProof(), at([2, 5, 30], randomInt(3)))
    model.now = net.ethereum.now - net.ethereum.genesisTime

    const filled = new Map(
      (await getEvents(sent, net.clusters, 'DrawFilled')).map((event) => [Number(event[0]), [...event[2]].map(Number)]),
    )
    const next = await net.clusters.nextDrawId()
    if (next === BigInt(oldest.number)) this.seen.add('draw: paused')

    while ((model.open[0]?.number ?? Infinity) < next) {
      const { number, candidates } = at(model.open, 0)
      const cluster = model.draw(permute(computeDrawSeed(hashText(`mix ${seedEpoch}`), number), candidates.length))
      assert.deepEqual(filled.get(number), cluster, `draw ${number}`)

      this.seen.add(cluster === undefined ? 'draw: cancelled' : 'draw: filled')
    }
  }

  /** Tries a step of a pool's life, which is mostly the next one. */
  async step(poolId: number): Promise<void> {
    const { net, model } = this
    const { stage, ether, members } = model.pool(poolId)
    const isAny = randomInt(4) === 0
    if (ether === 'setAside' && isAny)
      return this.both(
        'expire',
        () => net.pools.expire(poolId),
        () => model.expire(poolId),
      )
    if (ether === 'deposited' && (await net.pools.pool(poolId)).stage === STAGE.deposited) await this.#activate(poolId)
    if (ether === 'deposited' && isAny)
      return this.both(
        'exit',
        () => net.exitPool(poolId),
        () => model.exit(poolId),
      )

    if (stage === 'ceremony') {
      return this.both(
        'complete',
        () => (members.length === 0 ? net.completeDkg(poolId) : net.endTerm(poolId)),
        () => model.complete(poolId),
      )
    }

    if (stage === 'serving' && ether === 'setAside')
      return this.both(
        'deposit',
        () => net.deposit(poolId),
        () => model.deposit(poolId),
      )
    return this.both(
      'requestDraw',
      () => net.clusters.requestDraw(poolId),
      () => model.requestDraw(poolId),
    )
  }

  async act(): Promise<void> {
    const { net, model } = this
    const { producers } = net
    const staying = model.producers.filter(({ leftAt }) => leftAt === undefined)
    const id = 1 + randomInt(model.producers.length)
    const leaver = pickAny(model.producers.filter(({ leftAt, isGone }) => leftAt !== undefined && !isGone))?.id ?? id
    const livePools = model.pools.filter(({ stage }) => stage !== 'retired')
    const roll = randomInt(100)
    if (roll < 8) return staying.length < 11 ? this.register() : this.leave(id)
    if (roll < 11) return this.leave(id)
    if (roll < 14)
      return this.both(
        'expel',
        () => producers.expel(id),
        () => model.expel(id),
      )
    if (roll < 21)
      return this.both(
        'withdrawBond',
        () => producers.withdrawBond(leaver),
        () => model.withdrawBond(leaver),
      )
    if (roll < 24)
      return this.both(
        'compactList',
        () => producers.compactList(2),
        () => model.compactList(2),
      )
    if (roll < 34) return this.checkIn(id, randomInt(2) * randomInt(25 * EPOCH))
    if (roll < 41) {
      for (const each of staying) if (randomInt(5) > 0) await this.checkIn(each.id)
    } else if (roll < 49) await net.wait({ epochs: 1 + randomInt(7) })
    else if (roll < 64) await this.draw()
    else if (roll < 72 && livePools.length < 4)
      await this.both('requestPool', net.requestPool, () => model.requestPool())
    else if (livePools.length > 0) await this.step(pickAny(livePools)?.id ?? 0)
  }

  async compare(): Promise<void> {
    const { net, model } = this
    assert.equal(await net.producers.listLength(), BigInt(model.list.length))

    for (const { id, stage, members, next, termStart } of model.pools) {
      const found = await net.clusters.cluster(id)
      const actual = [
        STAGES[Number(found.stage)],
        [...found.members].map(Number),
        [...found.next].map(Number),
        Number(found.termStart),
      ]
      assert.deepEqual(actual, [stage, members, next, termStart], `pool ${id}`)
    }
  }

  async #activate(poolId: number): Promise<void> {
    await this.net.wait({ epochs: 18 })
    await this.net.report(poolId)
  }
}

describe('Draws in fuzz runs', () => {
  const seen = new Set<string>()

  for (let seed = 1; seed <= LIVES; seed++) {
    it(`A27 A34 nothing that anybody does after a request changes its draw, and each bond is free by its date: seed ${seed}`, async () => {
      const resume = useSeed(`draws ${seed}`)
      const net = await startNetwork(await network.create(), { parameters: PARAMETERS, rules: RULES })
      const run = new FuzzRun(net)
      await net.wait({ epochs: 30 })
      for (let i = 0; i < 9; i++) await run.register()
      await net.stake(3_000n * 10n ** 18n)

      for (let i = 1; i <= ACTS; i++) {
        await run.act()
        if (i % 55 === 0) await run.compare()
      }

      // Whatever draws are open, and whatever seats they hold.
      for (const { id, leftAt } of run.model.producers) if (leftAt === undefined) await run.leave(id)
      await net.wait({ epochs: PERIODS.unbondingPeriod })
      for (const { id, isGone } of run.model.producers) if (!isGone) await net.producers.withdrawBond(id)
      assert.equal(await net.producers.totalBondShares(), 0n)
      // Every pool has worked, so nothing proves a fault.
      assert.deepEqual(await net.producers.queryFilter(net.producers.filters.BondPenalized()), [])
      for (const outcome of run.seen) seen.add(outcome)
      resume()
    })
  }

  it('reach the cases that matter', () => {
    const expected = [
      'draw: filled',
      'draw: paused',
      'draw: cancelled',
      'checkIn: DrawIsOpen',
      'compactList: done',
      'requestDraw: done',
    ]
    assert.deepEqual(
      [...expected, 'withdrawBond: done', 'withdrawBond: BondLocked', 'expel: done'].filter(
        (outcome) => !seen.has(outcome),
      ),
      [],
    )
  })
})
