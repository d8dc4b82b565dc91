import assert from 'node:assert/strict'
import { at } from '#test/support/at.ts'
import { randomInt } from '#test/support/randomness.ts'
import { assertAtMost, ETH, GWEI } from '../checks.ts'
import { getEvents, type Network, REQUEST_FEE, STAGE } from '../network.ts'
import { Invariants } from './invariants.ts'
import { Keeper } from './keeper.ts'

export const pick = <T>(items: readonly T[]): T => at(items, randomInt(items.length))
const AMOUNTS = [ETH / 100n, ETH, 20n * ETH, 31n * ETH, 60n * ETH, 200n * ETH, 450n * ETH]

/** One fuzz run of a network. Stakers come and go, and thieves have the keys of all pools. */
export class FuzzRun {
  readonly invariants: Invariants
  readonly keeper: Keeper
  /** What has happened so far, for the message of a failure. */
  readonly history: string[] = []
  readonly #net: Network
  /** Snapshots that the thief has taken, and may count later. */
  #open: bigint[] = []

  constructor(net: Network) {
    this.#net = net
    this.invariants = new Invariants(net)
    this.keeper = new Keeper(net, this.invariants)
  }

  /** Lets days pass, and then the keeper works. */
  async pass(days: number): Promise<void> {
    this.history.push(`${days} days`)
    this.#open = []
    await this.#net.wait({ days })
    await this.keeper.round()
  }

  /** Lets somebody try something. The contracts may refuse it, but never by a panic. */
  async step(): Promise<void> {
    const moves = await this.#moves()
    const [name, move] = pick(
      Object.entries(moves).flatMap(([label, [weight, run]]) =>
        Array.from({ length: weight }, () => [label, run] as const),
      ),
    )
    this.history.push(name)
    await this.keeper.act(move, 'any')
  }

  /** Everybody leaves. All requests are paid, and all bonds come free. */
  async dissolve(): Promise<void> {
    const net = this.#net
    this.keeper.vetoed.clear()

    for (const { id, owner } of net.members) {
      if ((await net.producers.producer(id)).leftAt === 0n)
        await net.producers.connect(await net.as(owner)).leaveNetwork(id)
    }

    for (const account of [net.thief, net.staker, net.stranger])
      await this.keeper.act(() => net.request(undefined, account), ['RequestTooSmall'])

    const isOver = async () =>
      [...this.invariants.ledger.requests.values()].every(({ isPaid }) => isPaid) &&
      (await net.views.producers(net.members.map(({ id }) => id))).every(({ isBondWithdrawn: isGone }) => isGone)

    for (let rounds = 0; !(await isOver()); rounds++) {
      assert.ok(rounds < 30, 'the network does not dissolve')

      await this.pass(16)
    }

    await this.invariants.ledger.checkAccounts()
  }

  /** Nobody does upkeep any more. The end is declared, and each holder gets its part of all ETH. */
  async windDown(): Promise<void> {
    const net = this.#net
    const { windDown, withdrawalQueue, stakingPool, beacon, addresses } = net
    await this.invariants.ledger.checkAccounts()
    await net.wait({ epochs: net.parameters.windDownAfter })
    await windDown.declare()
    for (const [id, { owner, isPaid }] of this.invariants.ledger.requests)
      if (!isPaid) await withdrawalQueue.connect(await net.as(owner)).reclaimShares(id)

    const views = await net.views.pools(Array.from({ length: Number(await net.pools.lastPoolId()) }, (_, i) => i + 1))
    const deposited = views.filter(({ pool }) => pool.deposited > 0n).map(({ poolId }) => poolId)
    await net.payroll.burnUnpaid(deposited)

    for (let rounds = 0; beacon.getTotalOwed(addresses.stakingPool) > 0; rounds++) {
      assert.ok(rounds < 12, 'ETH stays on the beacon chain')

      await net.poolWithdrawals.exitAll(deposited, { value: REQUEST_FEE * 100n })
      await net.wait({ days: 25 })
    }

    const all = await net.ethers.provider.getBalance(stakingPool)
    const totalShares = await stakingPool.totalShares()

    for (const account of [net.thief, net.staker, net.stranger]) {
      const due = (all * (await stakingPool.sharesOf(account))) / totalShares
      assert.equal((await getEvents(windDown.connect(account).redeem(), windDown, 'Redeemed'))[0]?.[1], due)
    }

    assertAtMost(await net.ethers.provider.getBalance(stakingPool), 0n)
  }

  /** Returns what can be tried now, and how often compared with the rest. */
  async #moves(): Promise<Record<string, readonly [number, () => Promise<unknown>]>> {
    const net = this.#net
    const { beacon, invariants, keeper } = { ...net, invariants: this.invariants, keeper: this.keeper }
    const amount = pick(AMOUNTS)
    const member = pick(net.members)
    const [name, account] = pick([
      ['thief', net.thief] as const,
      ['thief', net.thief] as const,
      ['staker', net.staker] as const,
      ['stranger', net.stranger] as const,
    ])
    const poolId = randomInt(1, Number(await net.pools.lastPoolId()) + 1)
    const { publicKey } = await net.pools.keys(poolId)
    const validator = beacon.validators.get(publicKey)
    const ifValidator = (move: () => unknown) => async () => validator && move()
    const gift = {
      publicKey,
      withdrawalCredentials: await net.stakingPool.withdrawalCredentials(),
      amount: Number(amount / GWEI) + 7,
    }
    const [requestId = 0n, request] = [...invariants.ledger.requests].find(([, { claimable }]) => claimable > 0n) ?? []
    return {
      [`${name} stakes ${amount}`]: [8, () => net.stake(amount, account)],
      [`${name} requests ${amount}`]: [8, () => net.request(amount, account)],
      [`${name} requests all`]: [1, () => net.request(undefined, account)],
      [`claim ${requestId}`]: [
        2,
        async () => request && net.withdrawalQueue.connect(await net.as(request.owner)).claimWithdrawal(requestId),
      ],
      register: [3, () => net.register(2)],
      [`leave ${member.id}`]: [
        2,
        async () => net.producers.connect(await net.as(member.owner)).leaveNetwork(member.id),
      ],
      [`top up ${member.id}`]: [1, () => net.producers.addBond(member.id, { value: ETH / 10n })],
      [`pay ${member.id}`]: [1, () => net.payroll.claimPay(member.id)],
      'request a pool': [3, net.requestPool],
      ask: [3, () => keeper.withdrawFromPools()],
      finalize: [2, () => net.withdrawalQueue.finalize()],
      snapshot: [3, async () => this.#open.push(await invariants.snapshot())],
      'count a piece': [4, () => this.#countOpen()],
      'miss a payload': [1, async () => beacon.rules.layout === 'progressive' && this.#snapshotBehindGap()],
      [`tip ${amount}`]: [2, () => net.addRewards(amount, net.addresses.feeRecipient)],
      [`gift ${amount} to ${poolId}`]: [
        3,
        async () => publicKey !== '0x' && net.ethereum.mine().then(() => beacon.deposit(gift)),
      ],
      [`slash ${poolId}`]: [2, ifValidator(() => beacon.slash(publicKey))],
      [`exit ${poolId}`]: [2, ifValidator(() => beacon.exit(publicKey) && invariants.unrequestedExits.add(publicKey))],
      [`idle ${poolId}`]: [2, ifValidator(() => Object.assign(validator ?? {}, { isOffline: true }))],
      [`veto ${poolId}`]: [2, async () => keeper.vetoed.add(poolId)],
      'mass slashing': [2, () => this.#slashMany()],
    }
  }

  async #countOpen(): Promise<void> {
    if (this.#open.length === 0) return

    const { accounting, sendProof, buildProofArgs } = this.#net
    const snapshotId = pick(this.#open)
    await sendProof(
      await buildProofArgs(
        snapshotId,
        Number((await accounting.getSnapshot(snapshotId)).nextPoolId),
        pick([1, 3, 100]),
      ),
    )
  }

  async #snapshotBehindGap(): Promise<void> {
    await this.#net.ethereum.missPayload()
    this.#open.push(await this.invariants.snapshot())
  }

  /** Slashes three or more pools, a few epochs apart, and many strangers. The thief leaves at once, and counts before any report. */
  async #slashMany(): Promise<void> {
    const net = this.#net
    const { beacon } = net
    await net.ethereum.mine()
    await this.keeper.act(net.reportAll)

    const views = await net.views.pools(Array.from({ length: Number(await net.pools.lastPoolId()) }, (_, i) => i + 1))
    const large = views
      .filter(({ pool }) => pool.stage === STAGE.indexed)
      .map((view) => beacon.validators.get(view[2].publicKey) ?? assert.fail())
    const victims = large
      .filter(({ balance, active }) => balance > 200e9 && active <= beacon.epoch)
      .slice(0, pick([3, 4, 5]))
    if (victims.length < 3) return
    beacon.slashStrangers(pick([0.01, 0.1, 0.3]))

    for (const { publicKey } of victims) {
      beacon.slash(publicKey)
      this.invariants.massSlashed.set(publicKey, net.ethereum.now)
      await net.wait({ epochs: 1 })
    }

    const amount = pick(AMOUNTS)
    const hasEnough = amount <= (await net.stakingPool.balanceOf(net.thief))
    await this.keeper.act(() => net.request(hasEnough ? amount : undefined, net.thief), ['RequestTooSmall'])
    await this.keeper.count()
    await this.keeper.act(net.reportAll)
    await this.keeper.count()
    if (randomInt(2) === 0) return

    // It counts again after each single penalty.
    const penalties = victims.map(({ withdrawable }) => withdrawable - beacon.rules.epochsPerSlashingsVector / 2 + 1)
    if (Math.min(...penalties) > beacon.epoch + 20 * 225) return
    this.#open = []

    for (const epoch of penalties) {
      await net.toEpoch(epoch)
      await this.keeper.count()
    }

    await this.keeper.round()
  }
}
