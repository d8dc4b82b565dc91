import assert from 'node:assert/strict'
import { DAY } from '#test/support/ethereum/beacon-rules.ts'
import { decodeRevert } from '../checks.ts'
import { getEvents, type Network, STAGE } from '../network.ts'
import type { Invariants } from './invariants.ts'

/** The values of `IClusters.Stage`. */
const CLUSTER = { ceremony: 2n, serving: 3n, retired: 4n }

/** Does all that honest producers do, in rounds. A refusal that it does not expect fails the test. */
export class Keeper {
  /** Pools whose clusters end no ceremony. */
  readonly vetoed = new Set<number>()
  readonly #net: Network
  readonly #invariants: Invariants
  #checkedIn = 0

  constructor(net: Network, invariants: Invariants) {
    this.#net = net
    this.#invariants = invariants
  }

  /** Sends calls, and checks all invariants. Returns undefined if a contract refuses with one of these errors. */
  async act<T>(calls: () => Promise<T>, expected: readonly string[] | 'any' = []): Promise<T | undefined> {
    const result = await calls().catch((error) => {
      if (expected !== 'any' && !expected.includes(decodeRevert(error).name)) throw error
      decodeRevert(error)
      return undefined
    })
    await this.#invariants.check()
    return result
  }

  async count(): Promise<void> {
    const { sendProof, buildProofArgs, ethereum } = this.#net
    await ethereum.mine()
    await this.act(async () => sendProof(await buildProofArgs(await this.#invariants.snapshot())))
  }

  async round(): Promise<void> {
    const net = this.#net
    await this.act(net.reportAll)
    await this.count()

    if ((await net.stakingPool.freeEther()) >= (await net.stakingPool.minPoolSize())) {
      await this.act(net.requestPool, ['SlashingPauseActive', 'TooFewProducers'])
    }

    await this.#serve()

    if (net.ethereum.now > this.#checkedIn + 10 * DAY) {
      this.#checkedIn = net.ethereum.now
      await net.checkIn()
    }

    if ((await net.stakingPool.freeEther()) < 0n) await this.withdrawFromPools()
    await this.#freeBonds()
    await this.#invariants.checkWaits()
  }

  /** Asks pools for ETH, and shows that the beacon chain has taken the requests on. */
  async withdrawFromPools(): Promise<void> {
    const { withdrawFromPools, poolWithdrawals, beacon, getValidator, confirmWithdrawal, wait, reportAll } = this.#net
    const withdrawal = await this.act(
      () => getEvents(withdrawFromPools(16), poolWithdrawals, 'BeaconWithdrawalRequested'),
      ['NoShortfall', 'NoWithdrawablePool'],
    )
    if (withdrawal === undefined) return
    await wait({ epochs: 1 })

    for (const [poolId] of withdrawal) {
      const { publicKey } = await getValidator(Number(poolId))
      if (beacon.pendingPartials.some((partial) => partial.publicKey === publicKey))
        await this.act(() => confirmWithdrawal(Number(poolId)), ['NothingToConfirm'])
    }

    await this.act(reportAll)
  }

  async #pools() {
    const { views, pools } = this.#net
    return views.pools(Array.from({ length: Number(await pools.lastPoolId()) }, (_, i) => i + 1))
  }

  /** Takes each pool's next step. */
  async #serve(): Promise<void> {
    const net = this.#net
    const { term, deadline } = net.parameters

    for (const { poolId, pool, cluster } of await this.#pools()) {
      const isDue =
        cluster.stage === CLUSTER.serving && pool.deposited > 0n && cluster.termStart + term <= net.beacon.epoch
      if (isDue) await net.clusters.requestDraw(poolId)
    }

    await this.act(net.draw)

    for (const view of await this.#pools()) {
      const poolId = Number(view.poolId)
      const { stage, requested } = view.pool
      const { cluster } = view
      const epoch = BigInt(net.beacon.epoch)
      const isWilling = !this.vetoed.has(poolId)
      if (stage === STAGE.requested) {
        if (epoch > requested + deadline) await this.act(() => net.pools.expire(poolId))
        else if (isWilling) await this.#deposit(poolId, cluster.stage === CLUSTER.ceremony)
      } else if (cluster.stage === CLUSTER.ceremony && isWilling) await this.act(() => net.endTerm(poolId))
      else if (stage === STAGE.indexed && cluster.stage !== CLUSTER.serving)
        await this.act(() => net.exitPool(poolId), ['CannotExit', 'NotOverdue'])
    }
  }

  async #deposit(poolId: number, needsKey: boolean): Promise<void> {
    if (needsKey) await this.#net.completeDkg(poolId)
    await this.act(() => this.#net.deposit(poolId), ['SlashingPauseActive', 'TooLate'])
  }

  /** Each bond is free `unbondingPeriod` after its producer has left, unless the slashing pause holds. */
  async #freeBonds(): Promise<void> {
    const { producers, stakingPool, ethereum, parameters, toSeconds } = this.#net
    const taken = new Set((await producers.queryFilter(producers.filters.BondWithdrawn())).map(({ args }) => args[0]))

    for (const event of await producers.queryFilter(producers.filters.ProducerLeft())) {
      const [id] = event.args
      if (taken.has(id) || (await event.getBlock()).timestamp + toSeconds(parameters.unbondingPeriod) > ethereum.now)
        continue

      const isTaken = (await this.act(() => producers.withdrawBond(id), ['SlashingPauseActive'])) !== undefined
      assert.equal(isTaken, !(await stakingPool.isSlashingPaused()))
    }
  }
}
