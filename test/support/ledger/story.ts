// Random histories on the real contracts, with the rows that they must have. Those come from the steps' own arguments
// and from the contracts' state at each block, and never from a log.
import assert from 'node:assert/strict'
import type { ContractTransactionResponse } from 'ethers'
import type { AccountEvent, PlainStakeType, ProducerEvent } from '#client/ledger/rows.ts'
import { at } from '../at.ts'
import { ETH } from '../browser/active-network.ts'
import type { ServedNetwork } from '../browser/network.ts'
import { windDown } from '../network/bad-days.ts'
import { move } from '../network/fixtures.ts'
import { randomInt } from '../randomness.ts'

export type Actor = Awaited<ReturnType<ServedNetwork['as']>>
export type Expected<Event> = Event & { readonly block: number }
type Sent = Promise<Pick<ContractTransactionResponse, 'hash' | 'blockNumber'>>
type Mined = { readonly transaction: string; readonly block: number }

type Request = Mined & {
  readonly id: bigint
  readonly maker: Actor
  readonly value: bigint
  readonly claims: { readonly block: number; readonly amount: bigint }[]
  reversal?: { readonly owner: Actor; readonly amount: bigint }
}

/** Returns 10 to 90% of an amount, with uneven digits. */
const takePart = (amount: bigint): bigint => (amount * BigInt(randomInt(100_003, 900_001))) / 1_000_003n

/** Returns the first block from `low` to `high` for which `isReached` holds. */
export async function findFirstBlock(low: number, high: number, isReached: (block: number) => Promise<boolean>) {
  let [first, last] = [low, high + 1]

  while (first < last) {
    const middle = Math.floor((first + last) / 2)
    if (await isReached(middle)) last = middle
    else first = middle + 1
  }

  return first
}

export class Story {
  readonly #chain: ServedNetwork
  readonly actors: readonly [Actor, Actor]
  /** A producer that the first actor comes to own, and one that registers during the story. */
  readonly producerIds: bigint[] = []
  readonly #events = new Map<Actor, Expected<AccountEvent>[]>()
  readonly #producerEvents = new Map<bigint, Expected<ProducerEvent>[]>()
  readonly #requests: Request[] = []
  readonly #firstBlock: number

  /** @param firstBlock A block that has all contracts, and no producer yet. */
  constructor(chain: ServedNetwork, actors: readonly [Actor, Actor], firstBlock: number) {
    this.#firstBlock = firstBlock
    this.#chain = chain
    this.actors = actors
  }

  /** Steps that can come in any order. Each gets an actor and the other one. */
  readonly steps: Readonly<Record<string, (actor: Actor, other: Actor) => Promise<unknown>>> = {
    deposit: (actor) => this.#deposit(actor, (value) => this.#chain.stakingPool.connect(actor).deposit({ value })),
    'deposit for another': (actor, other) =>
      this.#deposit(other, (value) => this.#chain.stakingPool.connect(actor).depositFor(other, { value })),
    'deposit for wBondETH': (actor) =>
      this.#deposit(actor, (value) => this.#chain.wrappedBondEther.connect(actor).depositEth(actor, { value })),
    'deposit for another’s wBondETH': (actor, other) =>
      this.#deposit(other, (value) => this.#chain.wrappedBondEther.connect(actor).depositEth(other, { value })),
    transfer: async (actor, other) => {
      const amount = takePart((await this.#chain.stakingPool.balanceOf(actor)) / 4n)
      const mined = await this.#send(this.#chain.stakingPool.connect(actor).transfer(other, amount))
      this.#noteTransfer(mined, actor, other, amount)
    },
    'transfer to oneself': (actor) => this.#chain.stakingPool.connect(actor).transfer(actor, 1_000n),
    'transfer of nothing': (actor, other) => this.#chain.stakingPool.connect(actor).transferFrom(other, actor, 0n),
    'gift to a contract': async (actor) => {
      for (const counterparty of [this.#chain.addresses.windDown, this.#chain.addresses.wrappedBondEther]) {
        const mined = await this.#send(this.#chain.stakingPool.connect(actor).transfer(counterparty, 1_000n))
        this.#note(actor, { type: 'transfer out', stakeChange: -1_000n, counterparty, ...mined })
      }
    },
    'transfer of wBondETH': async (actor, other) => {
      const { wrappedBondEther } = this.#chain
      const shares = takePart((await wrappedBondEther.balanceOf(actor)) / 2n)
      await this.#moveShares(actor, other, wrappedBondEther.connect(actor).transfer(other, shares))
    },
    wrap: (actor) => this.#wrap(actor, actor),
    'wrap for another': (actor, other) => this.#wrap(actor, other),
    unwrap: (actor) => this.#unwrap(actor, actor, actor),
    'unwrap for another': (actor, other) => this.#unwrap(actor, actor, other),
    'unwrap by an approved spender': (actor, other) => this.#unwrap(other, actor, other),
    request: (actor) => this.#request(actor, actor),
    'request for another': (actor, other) => this.#request(actor, other),
    'transfer of a request': async (actor, other) => {
      const request = await this.#findRequest(actor, ({ claims }) => claims.length === 0)
      if (request === undefined) return

      const queue = this.#chain.withdrawalQueue.connect(actor)
      await queue.transferFrom(actor, actor, request.id)
      this.#noteHandover(await this.#send(queue.transferFrom(actor, other, request.id)), actor, other, request.value)
    },
    claim: (actor) => this.#claim(actor, actor),
    'claim to another': (actor, other) => this.#claim(actor, other),
    // Later requests then have to wait, or are paid in part.
    'another staker’s request': async () => {
      const free = await this.#chain.stakingPool.freeEther()
      if (free > ETH / 10n) await this.#chain.request(free - takePart(ETH / 10n))
    },
    'payment between two proofs': async () => {
      const { withdrawalQueue, accounting, stakingPool, staker } = this.#chain
      const head = await withdrawalQueue.request(await withdrawalQueue.nextRequestId())
      if (head.shares === 0n || head.requestedAt > (await accounting.payableUntil())) return
      if ((await stakingPool.maxDeposit()) < ETH) return
      await stakingPool.connect(staker).deposit({ value: takePart(ETH) })
      await withdrawalQueue.finalize()
    },
    hours: () => this.#chain.wait({ seconds: randomInt(1, 20_000) }),
    gain: () => this.#earn(takePart(ETH / 10n)),
    // The validators' balance then caps the release.
    'large gain': () => this.#earn(takePart(5n * ETH)),
    'loss that the bonds cover': async () => this.#lose(takePart((await this.#readBonds()) / 3n)),
    penalty: () =>
      this.#penalize(async (id) => {
        const stranger = this.#chain.members.find((member) => !this.producerIds.includes(member.id))?.id ?? id
        const pools = await this.#chain.as(this.#chain.addresses.pools)
        return this.#chain.producers.connect(pools).penalize([stranger, id], takePart(ETH / 5n), 2)
      }),
    'penalty with a reporter': async (actor) => {
      const disputes = this.#chain.producers.connect(await this.#chain.as(this.#chain.addresses.dkgDisputes))
      const mined = await this.#penalize((id) => disputes.penalizeReported(id, takePart(ETH / 5n), 0, actor))
      await this.#noteIncome(actor, 'dispute reward', mined)
    },
    'top-up': async () => {
      const id = at(this.producerIds, 0)
      const { shares } = await this.#chain.producers.producer(id)
      const missing = this.#chain.parameters.bond - (await this.#chain.stakingPool.getPooledEthByShares(shares))
      if (missing < ETH / 100n) return

      const value = takePart(missing)
      const mined = await this.#send(this.#chain.producers.addBond(id, { value }))
      this.#noteProducer(id, { type: 'bond', bondChange: value, ...mined })
    },
    'upkeep pay': async (actor) => {
      const { payroll } = this.#chain
      await this.#chain.wait({ days: 1 })
      await this.#chain.proveBalances(actor)

      const { snapshotIds } = await payroll.claimableUpkeep(actor, 64)
      await this.#noteIncome(
        actor,
        'upkeep pay',
        await this.#send(payroll.connect(actor).claimUpkeep([...snapshotIds])),
      )
    },
  }

  /** Gives both actors a stake, and pays a producer under its second owner. */
  async begin(): Promise<void> {
    const chain = this.#chain
    const { producers, payroll, cdt, cdtStaking } = chain
    const [alice] = this.actors
    const id = at((await chain.clusters.getTerm(1)).members, 0)
    await this.#noteRegistration(id)
    await producers.connect(await chain.as((await producers.producer(id)).owner)).proposeOwner(id, alice)
    await producers.connect(alice).acceptOwner(id)

    for (const actor of this.actors) {
      await this.run('deposit', actor)
      await this.run('deposit for wBondETH', actor)
    }

    await chain.giveCdt(alice.address, ETH)
    await cdt.connect(alice).approve(chain.addresses.cdtStaking, ETH)
    await cdtStaking.connect(alice).lock(ETH)
    await chain.advance({ epochs: chain.parameters.term })
    await chain.rotate(1)
    await this.#noteIncome(alice, 'CDT earnings', await this.#send(cdtStaking.connect(alice).claim(1)))

    const due = await payroll.claimablePay(id)
    const mined = await this.#send(payroll.claimPay(id))
    await this.#noteIncome(alice, 'producer pay', mined)
    this.#noteProducer(id, { type: 'pay', pay: await this.#getValue(due.shares, mined.block), cdt: due.cdt, ...mined })
  }

  /** Asks for the price at each rate of release: spread evenly, reset by a payment, and capped by the validators. */
  async varyRate(): Promise<void> {
    const chain = this.#chain

    const runAll = async (...names: readonly string[]) => {
      for (const name of [...names, 'hours', 'transfer of wBondETH']) await this.run(name)
    }

    await runAll('another staker’s request', 'request', 'request', 'gain')
    await runAll('payment between two proofs')

    // A deposit in the entry queue does not count towards the cap until its pool is reported.
    await chain.stake(100n * ETH)
    await chain.makePools()
    await runAll('deposit', 'large gain', 'large gain')
    await chain.advance({ days: chain.beacon.rules.entryQueueDays + 1 })
    await chain.reportAll()
  }

  /** Wipes out the bonds while requests wait, lets a new producer start the next ledger, and pays some requests. */
  async loseEverything(): Promise<void> {
    for (const name of ['another staker’s request', 'request', 'request for another', 'request']) await this.run(name)
    await this.#lose((await this.#readBonds()) + takePart(20n * ETH))
    await this.#chain.register(1)
    await this.#noteRegistration(at(this.#chain.members, this.#chain.members.length - 1).id)
    await this.#earn(takePart(3n * ETH))
  }

  /** Winds the network down. Each actor reverses the requests that it owns, and redeems. */
  async end(): Promise<void> {
    const chain = this.#chain
    const [alice, bob] = this.actors

    // The reserve is still being released at the wind-down, so the three requests gain while they wait.
    await this.#earn(20n * ETH + takePart(ETH))
    for (const name of ['request', 'request for another', 'request']) await this.run(name, alice)
    await windDown(chain)

    for (const request of this.#requests.slice(0, -1)) {
      const { shares, owner: address } = await chain.withdrawalQueue.request(request.id)
      const owner = this.actors.find((actor) => actor.address === address)
      if (shares === 0n || owner === undefined) continue

      const mined = await this.#send(chain.withdrawalQueue.connect(owner).reclaimShares(request.id))
      const amount = await this.#getValue(shares, mined.block)
      request.reversal = { owner, amount }
      this.#note(owner, { type: 'withdrawal reversed', stakeChange: amount, exitFee: -this.#getFee(amount), ...mined })
    }

    // The producer's pay went to one owner, and its bond goes to another.
    await chain.producers.connect(alice).proposeOwner(at(this.producerIds, 0), bob)
    await chain.producers.connect(bob).acceptOwner(at(this.producerIds, 0))

    for (const id of this.producerIds) {
      const { shares } = await chain.producers.producer(id)
      const mined = await this.#send(chain.producers.withdrawBond(id))
      const bondChange = -(await this.#getValue(shares, mined.block))
      if (shares > 0n) this.#noteProducer(id, { type: 'bond withdrawal', bondChange, ...mined })
      await this.#noteIncome(bob, 'bond withdrawal', mined)
    }

    for (const actor of [...this.actors, alice]) {
      await chain.addRewards(ETH)
      const claimed = await chain.windDown.redeemable(actor)
      const mined = await this.#send(chain.windDown.connect(actor).redeem())
      await this.#noteIncome(actor, 'wind-down redemption', mined)
      this.#note(actor, { type: 'wind-down payment', claimed, ...mined })
      await this.#claim(actor, actor)
    }
  }

  async run(name: string, actor = at(this.actors, randomInt(2))): Promise<void> {
    const step = this.steps[name] ?? assert.fail(`no step "${name}"`)
    await step(actor, this.actors.find((other) => other !== actor) ?? actor)
  }

  /** Returns the wei that an actor's bETH and wBondETH were worth at the end of a block. */
  async readStake(actor: Actor, block: number): Promise<bigint> {
    return this.#getValue(await this.#readShares(actor, block), block)
  }

  /** Returns the `balanceOf` of an actor's bETH and wBondETH at the end of a block. */
  async readTokens(actor: Actor, blockTag: number) {
    if (blockTag < this.#firstBlock) return { balance: 0n, wrapped: 0n }
    return {
      balance: await this.#chain.stakingPool.balanceOf(actor, { blockTag }),
      wrapped: await this.#chain.wrappedBondEther.balanceOf(actor, { blockTag }),
    }
  }

  /** Returns the wei that a bond was worth at the end of a block. */
  async readBond(id: bigint, block: number): Promise<bigint> {
    return this.#getValue(await this.#readBondShares(id, block), block)
  }

  /** Returns an actor's rows without rewards, up to the latest block. */
  async listEvents(actor: Actor, head: number): Promise<readonly Expected<AccountEvent>[]> {
    const events = [...(this.#events.get(actor) ?? [])]

    for (const request of this.#requests.filter(({ maker }) => maker === actor)) {
      const { block, requestLoss, isWaiting } = await this.#readLoss(request, head)
      const { transaction } = request
      if (requestLoss > 0n)
        events.push({ type: isWaiting ? 'request loss so far' : 'request loss', requestLoss, transaction, block })
      if (requestLoss < 0n && request.reversal?.owner === actor)
        events.push({ type: 'request gain', requestLoss, transaction, block })
    }

    return events
  }

  listProducerEvents(id: bigint): readonly Expected<ProducerEvent>[] {
    return this.#producerEvents.get(id) ?? []
  }

  async #readLoss({ id, value, claims, reversal, block: madeAt }: Request, head: number) {
    const read = (blockTag: number) => this.#chain.withdrawalQueue.request(id, { blockTag })
    const block = Math.min(head, await findFirstBlock(madeAt, head, async (tag) => (await read(tag)).shares === 0n))
    const rest = await read(block)
    const claimed = claims.reduce((sum, claim) => (claim.block <= block ? sum + claim.amount : sum), 0n)

    const worth = reversal?.amount ?? (await this.#getValue(rest.shares, block))
    let unpaid = worth - this.#getFee(worth)
    if (reversal === undefined && unpaid > rest.value) unpaid = rest.value
    return { block, requestLoss: value - claimed - rest.claimable - unpaid, isWaiting: rest.shares > 0n }
  }

  async #send(sending: Sent): Promise<Mined> {
    const { hash } = await sending
    const receipt = await this.#chain.ethers.provider.getTransactionReceipt(hash)
    return { transaction: hash, block: receipt?.blockNumber ?? assert.fail('not mined') }
  }

  #note(actor: Actor, event: Expected<AccountEvent>): void {
    this.#events.set(actor, [...(this.#events.get(actor) ?? []), event])
  }

  #noteProducer(id: bigint, event: Expected<ProducerEvent>): void {
    this.#producerEvents.set(id, [...this.listProducerEvents(id), event])
  }

  #noteTransfer(mined: Mined, from: Actor, to: Actor, amount: bigint): void {
    if (from === to || amount === 0n) return
    this.#note(from, { type: 'transfer out', stakeChange: -amount, counterparty: to.address, ...mined })
    this.#note(to, { type: 'transfer in', stakeChange: amount, counterparty: from.address, ...mined })
  }

  /** Notes by how much a transaction has changed an actor's stake, if it has. */
  async #noteIncome(actor: Actor, type: PlainStakeType, mined: Mined): Promise<void> {
    const stakeChange = await this.#readChange(actor, mined.block)
    if (stakeChange !== 0n) this.#note(actor, { type, stakeChange, ...mined })
  }

  async #noteRegistration(id: bigint): Promise<void> {
    const { ethers, parameters } = this.#chain
    const head = await ethers.provider.getBlockNumber()
    const block = await findFirstBlock(
      this.#firstBlock,
      head,
      async (tag) => (await this.#readBondShares(id, tag)) > 0n,
    )
    const transaction = at((await ethers.provider.getBlock(block))?.transactions ?? [], 0)
    this.producerIds.push(id)
    this.#noteProducer(id, { type: 'bond', bondChange: parameters.bond, transaction, block })
  }

  #getFee(amount: bigint): bigint {
    return amount - (amount * (10_000n - this.#chain.parameters.exitFee)) / 10_000n
  }

  async #getValue(shares: bigint, blockTag: number): Promise<bigint> {
    if (shares === 0n) return 0n

    const value = await this.#chain.stakingPool.getPooledEthByShares(shares < 0n ? -shares : shares, { blockTag })
    return shares < 0n ? -value : value
  }

  async #readShares(actor: Actor, blockTag: number): Promise<bigint> {
    const { stakingPool, wrappedBondEther } = this.#chain
    if (blockTag < this.#firstBlock) return 0n
    return (await stakingPool.sharesOf(actor, { blockTag })) + (await wrappedBondEther.balanceOf(actor, { blockTag }))
  }

  async #readBondShares(id: bigint, blockTag: number): Promise<bigint> {
    const { producers } = this.#chain
    if (blockTag < this.#firstBlock || id > (await producers.lastProducerId({ blockTag }))) return 0n
    return (await producers.producer(id, { blockTag })).shares
  }

  /** Returns the value of the shares that a block has given to an actor, or taken from it. */
  async #readChange(actor: Actor, block: number): Promise<bigint> {
    return this.#getValue((await this.#readShares(actor, block)) - (await this.#readShares(actor, block - 1)), block)
  }

  async #readBonds(): Promise<bigint> {
    return this.#chain.stakingPool.getPooledEthByShares(await this.#chain.producers.totalBondShares())
  }

  async #deposit(receiver: Actor, send: (value: bigint) => Sent): Promise<void> {
    const value = ETH + takePart(10n * ETH)
    // After a loss has taken the bonds, the contracts refuse deposits.
    if ((await this.#chain.stakingPool.maxDeposit()) < 2n * value) return
    this.#note(receiver, { type: 'deposit', stakeChange: value, ...(await this.#send(send(value))) })
  }

  async #moveShares(from: Actor, to: Actor, sending: Sent): Promise<void> {
    const mined = await this.#send(sending)
    this.#noteTransfer(mined, from, to, await this.#readChange(to, mined.block))
  }

  async #wrap(actor: Actor, receiver: Actor): Promise<void> {
    const { stakingPool, wrappedBondEther } = this.#chain
    const amount = takePart((await stakingPool.balanceOf(actor)) / 4n)
    await stakingPool.connect(actor).approve(wrappedBondEther, amount)
    await this.#moveShares(actor, receiver, wrappedBondEther.connect(actor).deposit(amount, receiver))
  }

  async #unwrap(sender: Actor, owner: Actor, receiver: Actor): Promise<void> {
    const { wrappedBondEther } = this.#chain
    const shares = takePart((await wrappedBondEther.balanceOf(owner)) / 2n)
    await wrappedBondEther.connect(owner).approve(sender, shares)
    await this.#moveShares(owner, receiver, wrappedBondEther.connect(sender).redeem(shares, receiver, owner))
  }

  async #request(maker: Actor, owner: Actor): Promise<void> {
    const { stakingPool, withdrawalQueue } = this.#chain
    const amount = takePart((await stakingPool.balanceOf(maker)) / 3n)
    if (amount < ETH / 100n) return

    const mined = await this.#send(withdrawalQueue.connect(maker).requestWithdrawals([amount], owner))
    const id = await stakingPool.lastRequestId()
    const { value } = await withdrawalQueue.request(id)
    const stakeChange = await this.#readChange(maker, mined.block)
    const exitFee = -stakeChange - value
    this.#note(maker, { type: 'withdrawal request', stakeChange, exitFee, counterparty: owner.address, ...mined })
    if (owner !== maker) this.#noteHandover(mined, maker, owner, value)
    this.#requests.push({ id, maker, value, claims: [], ...mined })
  }

  #noteHandover(mined: Mined, from: Actor, to: Actor, request: bigint): void {
    this.#note(from, { type: 'request out', counterparty: to.address, request, ...mined })
    this.#note(to, { type: 'request in', counterparty: from.address, request, ...mined })
  }

  async #findRequest(owner: Actor, isWanted: (request: Request) => boolean): Promise<Request | undefined> {
    for (const request of this.#requests.filter(isWanted)) {
      if ((await this.#chain.withdrawalQueue.request(request.id)).owner === owner.address) return request
    }

    return undefined
  }

  async #claim(actor: Actor, receiver: Actor): Promise<void> {
    const { withdrawalQueue } = this.#chain

    for (const { id, claims } of this.#requests) {
      const { owner, claimable } = await withdrawalQueue.request(id)
      if (owner !== actor.address || claimable === 0n) continue

      const mined = await this.#send(withdrawalQueue.connect(actor).claimWithdrawals([id], receiver))
      claims.push({ block: mined.block, amount: claimable })
      this.#note(actor, { type: 'withdrawal claim', claimed: claimable, counterparty: receiver.address, ...mined })
    }
  }

  async #earn(amount: bigint): Promise<void> {
    await this.#chain.wait({ seconds: randomInt(50_000, 100_000) })
    await this.#chain.earn(amount)
  }

  /** Books a loss of this many wei beyond the reserve. */
  async #lose(amount: bigint): Promise<void> {
    const chain = this.#chain
    await move(chain, 1, -amount - (await chain.stakingPool.reserve()) - ETH / 10n)
    await chain.ethereum.mine()
    await this.#noteBondLosses('shared loss', this.producerIds, await this.#send(chain.proveBalances()))
  }

  async #penalize(send: (id: bigint) => Sent): Promise<Mined> {
    const id = at(this.producerIds, randomInt(this.producerIds.length))
    const mined = await this.#send(send(id))
    await this.#noteBondLosses('penalty', [id], mined)
    return mined
  }

  /** The state has no price from within a block, so these take that of the block before. It is a slot too old. */
  async #noteBondLosses(type: 'penalty' | 'shared loss', ids: readonly bigint[], mined: Mined): Promise<void> {
    for (const id of ids) {
      const shares = (await this.#readBondShares(id, mined.block)) - (await this.#readBondShares(id, mined.block - 1))
      const bondChange = await this.#getValue(shares, mined.block - 1)
      if (shares !== 0n) this.#noteProducer(id, { type, bondChange, ...mined })
    }
  }
}
