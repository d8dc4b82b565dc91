import assert from 'node:assert/strict'
import type { LogDescription } from 'ethers'
import { DAY } from '#test/support/ethereum/beacon-rules.ts'
import { assertAtMost, GWEI } from '../checks.ts'
import { type Network, STAGE } from '../network.ts'
import { Ledger } from './ledger.ts'

const FAULT = { slashed: 2n, unrequestedExit: 3n, fall: 4n }
/** What a request may wait besides Ethereum's queues: the keeper's pauses, sweeps, and the exits of slashed strangers. */
const SLACK_DAYS = 75

type Price = Awaited<ReturnType<Ledger['check']>> & { readonly time: number }

/** Checks, after each call, what has to hold whatever anybody does. It knows the truth from the simulated beacon chain. */
export class Invariants {
  readonly ledger: Ledger
  /** Keys of validators that exited without a request. */
  readonly unrequestedExits = new Set<string>()
  /** By key: when a validator was slashed in a mass slashing. */
  readonly massSlashed = new Map<string, number>()
  /** How often each event came, so that a test can tell what its lives have reached. */
  readonly seen = new Map<string, number>()
  readonly #net: Network
  /** By snapshot: the wei that its balance proof has to find. */
  readonly #assets = new Map<bigint, bigint>()
  #block = 0
  #last: Price | undefined

  constructor(net: Network) {
    this.#net = net
    this.ledger = new Ledger(net)
  }

  /** Takes a snapshot, and notes what its balance proof has to find: all ETH, without gifts under way and those to closed pools. */
  async snapshot(): Promise<bigint> {
    const { beacon, addresses, ethers, pools, views } = this.#net
    const ids = Array.from({ length: Number(await pools.lastPoolId()) }, (_, i) => i + 1)
    const closed = (await views.pools(ids)).filter(({ pool }) => pool.stage === STAGE.closed)
    const unseen = [
      ...closed.map((view) => beacon.validators.get(view[2].publicKey)?.balance ?? 0),
      ...beacon.pendingDeposits.map(({ signature, amount }) => (signature === undefined ? amount : 0)),
    ]
    const gwei = unseen.reduce((sum, amount) => sum - amount, beacon.getTotalOwed(addresses.stakingPool))
    const executionRewards = await ethers.provider.getBalance(addresses.feeRecipient)
    const assets = BigInt(gwei) * GWEI + (await ethers.provider.getBalance(addresses.stakingPool)) + executionRewards
    const snapshotId = await this.#net.snapshot()
    this.#assets.set(snapshotId, assets)
    return snapshotId
  }

  /** Reads all events since the last call, and checks every invariant. */
  async check(): Promise<void> {
    const events = await this.#events()
    for (const event of events) this.ledger.note(event)

    const price = { ...(await this.ledger.check()), time: this.#net.ethereum.now }

    if (this.#last !== undefined) {
      this.#checkPrice(this.#last, price, events)

      for (const [index, event] of events.entries()) {
        this.seen.set(event.name, (this.seen.get(event.name) ?? 0) + 1)
        if (event.name === 'BalanceProofCompleted') this.#checkCount(event)
        if (event.name === 'WithdrawalPaid') this.#checkPayment(event, price)
        if (event.name === 'BondPenalized') await this.#checkCharge(event, events.slice(index))
      }
    }

    this.#last = price
  }

  /** Each request is paid within a bound while somebody does the upkeep. */
  async checkWaits(): Promise<void> {
    const { accounting, beacon, ethereum } = this.#net
    const lastPausedAt = Number(await accounting.lastPausedAt())
    const limit = beacon.rules.entryQueueDays + 2 * beacon.rules.exitQueueDays + SLACK_DAYS

    for (const [id, { at, isPaid }] of this.ledger.requests) {
      const days = (ethereum.now - Math.max(at, lastPausedAt)) / DAY
      assert.ok(isPaid || days <= limit, `request ${id} has waited ${days} days`)
    }
  }

  async #events(): Promise<LogDescription[]> {
    const { ethers, stakingPool, withdrawalQueue, accounting, producers, pools, payroll, poolWithdrawals } = this.#net
    const contracts = [stakingPool, withdrawalQueue, accounting, producers, pools, payroll, poolWithdrawals]
    const toBlock = await ethers.provider.getBlockNumber()
    if (toBlock === this.#block) return []

    const logs = await ethers.provider.getLogs({ fromBlock: this.#block + 1, toBlock })
    this.#block = toBlock
    return logs.flatMap((log) => contracts.find(({ target }) => target === log.address)?.interface.parseLog(log) ?? [])
  }

  /** The price falls only by a counted loss that has used up the reserve and all bonds. It never rises faster than `maxGrowth`. */
  #checkPrice(before: Price, after: Price, events: readonly LogDescription[]): void {
    const old = before.totalAssets * after.shares
    const now = after.totalAssets * before.shares
    const isLoss = events.some(({ name, args }) => name === 'ProfitBooked' && args.profit < 0n && args.reserve === 0n)
    assert.ok(now >= old || (isLoss && after.bonds === 0n), 'the price has fallen')

    const { parameters, toSeconds } = this.#net
    // Twice as much: requests that leave shrink the total assets before the flow is set again. One part in a billion is for rounding.
    const limit = (2n * old * parameters.maxGrowth * BigInt(after.time - before.time)) / BigInt(toSeconds(1_000_000n))
    assert.ok(now <= old + limit + old / GWEI, 'the price has jumped')
  }

  /** A balance proof finds all ETH to the wei. */
  #checkCount({ args }: LogDescription): void {
    assert.equal(args.assets, this.#assets.get(args.snapshotId), `the assets of snapshot ${args.snapshotId}`)
    if (args.isSlashingPaused) this.seen.set('doubt', (this.seen.get('doubt') ?? 0) + 1)
  }

  /** Nobody gets more for a share than it is worth, and nobody who leaves after a mass slashing escapes its penalties. */
  #checkPayment({ args }: LogDescription, { totalAssets, shares, reserve, bonds }: Price): void {
    const request = this.ledger.requests.get(args.requestId) ?? assert.fail()
    if (request.paid === args.payment) assertAtMost(args.payment, (request.shares * totalAssets) / shares, 'a payment')
    assertAtMost(this.#getEarlierPenalties(request.at), reserve + (bonds * totalAssets) / shares, 'an escaped loss')
  }

  /** Returns the wei that validators which were slashed in a mass before this time lose until their correlated penalties. */
  #getEarlierPenalties(time: number): bigint {
    const { beacon } = this.#net
    const { epochsPerSlashingsVector, preset } = beacon.rules
    const keys = [...this.massSlashed].filter(([, at]) => at <= time).map(([key]) => key)
    const validators = () => keys.flatMap((key) => beacon.validators.get(key) ?? [])
    const last = Math.max(...validators().map(({ withdrawable }) => withdrawable - epochsPerSlashingsVector / 2 + 1))
    if (last <= beacon.epoch) return 0n

    const lost = () => validators().reduce((sum, validator) => sum + validator.lost, 0)
    const restore = beacon.save()
    const before = lost()
    beacon.block(last * preset.slotsPerEpoch)

    const after = lost()
    restore()
    return BigInt(after - before) * GWEI
  }

  /** A member pays only for what its pool's validator has really done, and no more than `charge`. */
  async #checkCharge({ args }: LogDescription, later: readonly LogDescription[]): Promise<void> {
    const { stakingPool, parameters, getValidator } = this.#net
    const poolId = Number(later.find(({ name }) => name === 'TermMeasured' || name === 'PoolReported')?.args.poolId)
    const { isSlashed, lost, publicKey } = await getValidator(poolId)
    const hasExited = this.unrequestedExits.has(publicKey)
    const isTrue = args.fault === FAULT.slashed ? isSlashed : hasExited || (args.fault === FAULT.fall && lost > 0)
    assert.ok(isTrue, `a member of pool ${poolId} has paid for fault ${args.fault}, which did not happen`)

    assertAtMost(
      await stakingPool.getPooledEthByShares(args.shares),
      parameters.poolPenalty + GWEI * 10n ** 4n,
      'a charge',
    )
  }
}
