// Calls that must have the same effect, and the situations in which a rule could hold for only one of them.
import { MaxUint256, ZeroAddress } from 'ethers'
import { signPermit } from '#test/support/contracts/permit.ts'
import { ETH } from '#test/support/network/checks.ts'
import { finalizeRequests, running, unevenPrice } from '#test/support/network/fixtures.ts'
import type { Network } from '#test/support/network/network.ts'

export type Step = (net: Network) => Promise<unknown>

/** Every way is tried in every situation. */
export type Equivalence<Input = never> = {
  readonly title: string
  readonly load: () => Promise<Network>
  readonly ways: Readonly<Record<string, (net: Network, input: Input) => Promise<unknown>>>
  readonly situations: Readonly<Record<string, Situation<Input>>>
}

type Situation<Input> = {
  /** Prepares the network, and returns what the ways are called with. */
  readonly given: (net: Network) => Promise<Input>
  /** Runs after each way, to show an effect that no view shows yet. */
  readonly afterwards?: Step
  /** The errors with one of which each way, or the step after it, must revert. By default all must succeed. */
  readonly reverts?: readonly string[]
}

/** Lets the compiler check that a group's situations fit its ways. */
const group = <Input>(equivalence: Equivalence<Input>) => equivalence as unknown as Equivalence<unknown>

/** A situation that runs a step first, and then gives the ways a fixed input. */
const after = <Input>(step: Step, input: Input) => ({ given: (net: Network) => step(net).then(() => input) })
const given = <Input>(input: Input) => ({ given: async () => input })

/** Books a profit and an expected penalty (wei), as a balance proof does. */
async function book(net: Network, { loss = 0n, expectedPenalty = 0n }): Promise<void> {
  const { balance, netDeposits } = await net.stakingPool.cashPosition()
  const accounting = net.stakingPool.connect(await net.as(net.accounting))
  await accounting.bookProfit(balance - netDeposits - loss, 0n, net.ethereum.now, expectedPenalty)
}

const pause: Step = (net) => book(net, { expectedPenalty: 1_000n * ETH })
const letPriceGoStale: Step = (net) => net.wait({ epochs: net.parameters.staleAfter + 1n })

export async function windDown(net: Network): Promise<void> {
  await net.wait({ seconds: Math.max(0, Number(await net.windDown.declarableFrom()) - net.ethereum.now) })
  await net.windDown.declare()
}

const toAmount = ({ stakingPool }: Network, shares: bigint) => stakingPool.getPooledEthByShares(shares)

const staking = group<bigint>({
  title: 'Staking',
  load: unevenPrice,
  ways: {
    deposit: (net, value) => net.stakingPool.connect(net.thief).deposit({ value }),
    depositFor: (net, value) => net.stakingPool.connect(net.thief).depositFor(net.thief, { value }),
    async 'depositEth and unwrapping'({ wrappedBondEther, thief }, value) {
      await wrappedBondEther.connect(thief).depositEth(thief, { value })
      await wrappedBondEther.connect(thief).redeem(await wrappedBondEther.balanceOf(thief), thief, thief)
    },
  },
  situations: {
    'one ETH': given(ETH),
    'the largest amount': { given: (net) => net.stakingPool.maxDeposit() },
    'too much': { given: async (net) => (await net.stakingPool.maxDeposit()) + 1n, reverts: ['MaxDepositExceeded'] },
    'too little': { given: async (net) => net.parameters.minDeposit - 1n, reverts: ['DepositTooSmall'] },
    'a stale price': { ...after(letPriceGoStale, ETH), reverts: ['StalePrice'] },
    'a slashing pause': { ...after(pause, ETH), reverts: ['SlashingPauseActive'] },
    'a wind-down': { ...after(windDown, ETH), reverts: ['WoundDown'] },
  },
})

type Transfer = { readonly to: string; readonly shares: bigint }
const transferOf = (shares: bigint) => async (net: Network) => ({ to: net.stranger.address, shares })
const NOT_ENOUGH = ['ERC20InsufficientBalance', 'NotEnoughShares']

async function approveAll({ stakingPool, staker, thief }: Network): Promise<void> {
  await stakingPool.connect(staker).approve(thief, MaxUint256)
}

const spendAmount = async (net: Network, { to, shares }: Transfer) =>
  net.stakingPool.connect(net.thief).transferFrom(net.staker, to, await toAmount(net, shares))
const spendShares = (net: Network, { to, shares }: Transfer) =>
  net.stakingPool.connect(net.thief).transferSharesFrom(net.staker, to, shares)

const transfers = group<Transfer>({
  title: 'A transfer of bETH',
  async load() {
    const net = await unevenPrice()
    await approveAll(net)
    return net
  },
  ways: {
    transfer: async (net, { to, shares }) =>
      net.stakingPool.connect(net.staker).transfer(to, await toAmount(net, shares)),
    transferShares: (net, { to, shares }) => net.stakingPool.connect(net.staker).transferShares(to, shares),
    transferFrom: spendAmount,
    transferSharesFrom: spendShares,
  },
  situations: {
    'a part of the balance': { given: transferOf(ETH) },
    'the whole balance': { given: transferOf(76n * ETH) },
    'one share more': { given: transferOf(76n * ETH + 1n), reverts: NOT_ENOUGH },
    'the sender as receiver': { given: async (net) => ({ to: net.staker.address, shares: ETH }) },
    'the queue as receiver': {
      given: async (net) => ({ to: net.addresses.withdrawalQueue, shares: ETH }),
      reverts: ['ERC20InvalidReceiver'],
    },
    'address 0 as receiver': { ...given({ to: ZeroAddress, shares: ETH }), reverts: ['ERC20InvalidReceiver'] },
    'a wind-down': { given: (net) => windDown(net).then(() => transferOf(ETH)(net)) },
  },
})

/** Approves wei for the thief, who then tries to move 10^18 shares. */
const approving = (allowance: bigint) => async (net: Network) => {
  await net.stakingPool.connect(net.staker).approve(net.thief, allowance)
  return transferOf(ETH)(net)
}

const spending = group<Transfer>({
  title: 'Spending an allowance of bETH',
  load: unevenPrice,
  ways: { transferFrom: spendAmount, transferSharesFrom: spendShares },
  situations: {
    'a larger allowance': { given: approving(2n * ETH) },
    'an allowance of only the number of shares': { given: approving(ETH), reverts: ['ERC20InsufficientAllowance'] },
    'no allowance': { given: approving(0n), reverts: ['ERC20InsufficientAllowance'] },
  },
})

/** Returns a network in which the staker has bETH, 10 wBondETH and 10 CDT. */
export async function loadAllTokens(): Promise<Network> {
  const net = await unevenPrice()
  await net.wrappedBondEther.connect(net.staker).depositEth(net.staker, { value: await toAmount(net, 10n * ETH + 1n) })
  await net.cdt.connect(await net.as(net.payroll)).mint(net.staker, 10n * ETH)
  return net
}

const TOKENS = ['stakingPool', 'wrappedBondEther', 'cdt'] as const

const approvals = TOKENS.map((name) => {
  const spend = (net: Network, amount: bigint) =>
    net[name].connect(net.thief).transferFrom(net.staker, net.stranger, amount)
  return group<bigint>({
    title: `An approval of ${name}`,
    load: loadAllTokens,
    ways: {
      approve: (net, value) => net[name].connect(net.staker).approve(net.thief, value),
      async permit(net, value) {
        const { staker, thief } = net
        const { deadline, v, r, s } = await signPermit(net[name], { owner: staker, spender: thief.address, value })
        await net[name].permit(staker, thief, value, deadline, v, r, s)
      },
    },
    situations: {
      'a part of it spent': { ...given(2n * ETH), afterwards: (net) => spend(net, ETH) },
      'no limit': { ...given(MaxUint256), afterwards: (net) => spend(net, ETH) },
      'a wei more spent': {
        ...given(ETH),
        afterwards: (net) => spend(net, ETH + 1n),
        reverts: ['ERC20InsufficientAllowance'],
      },
      'an earlier approval that it takes back': {
        ...after((net) => net[name].connect(net.staker).approve(net.thief, ETH), 0n),
        afterwards: (net) => spend(net, 1n),
        reverts: ['ERC20InsufficientAllowance'],
      },
    },
  })
})

const plainTransfers = (['wrappedBondEther', 'cdt'] as const).map((name) =>
  group<bigint>({
    title: `A transfer of ${name}`,
    load: loadAllTokens,
    ways: {
      transfer: (net, amount) => net[name].connect(net.staker).transfer(net.stranger, amount),
      async transferFrom(net, amount) {
        await net[name].connect(net.staker).approve(net.thief, amount)
        await net[name].connect(net.thief).transferFrom(net.staker, net.stranger, amount)
      },
    },
    situations: {
      'a part of the balance': given(ETH),
      'more than the balance': { ...given(11n * ETH), reverts: ['ERC20InsufficientBalance'] },
    },
  }),
)

async function approveWrapper({ stakingPool, wrappedBondEther, staker }: Network, amount: bigint) {
  await stakingPool.connect(staker).approve(wrappedBondEther, amount)
  return wrappedBondEther.connect(staker)
}

/** Returns the smallest amount (wei) that wraps into this many shares. */
const toCost = ({ wrappedBondEther }: Network, shares: bigint) => wrappedBondEther.previewMint(shares)

const wrapping = group<bigint>({
  title: 'Wrapping',
  load: unevenPrice,
  ways: {
    async deposit(net, shares) {
      const amount = await toCost(net, shares)
      await (await approveWrapper(net, amount)).deposit(amount, net.stranger)
    },
    mint: async (net, shares) => (await approveWrapper(net, await toCost(net, shares))).mint(shares, net.stranger),
    async depositWithPermit(net, shares) {
      const permit = { owner: net.staker, spender: net.addresses.wrappedBondEther, value: await toCost(net, shares) }
      const { value, deadline, v, r, s } = await signPermit(net.stakingPool, permit)
      await net.wrappedBondEther.connect(net.staker).depositWithPermit(value, net.stranger, deadline, v, r, s)
    },
  },
  situations: {
    'a part of the balance': given(ETH),
    'the whole balance': given(76n * ETH),
    'one share more': { ...given(76n * ETH + 1n), reverts: ['NotEnoughShares'] },
    'a slashing pause': after(pause, ETH),
  },
})

type Unwrapping = {
  readonly caller: 'staker' | 'thief'
  readonly receiver: 'staker' | 'thief'
  readonly shares: bigint
}

/** The thief unwraps one wBondETH of the staker, with an allowance. */
const unwrapWith = (allowance: bigint, receiver: Unwrapping['receiver']) =>
  after<Unwrapping>((net) => net.wrappedBondEther.connect(net.staker).approve(net.thief, allowance), {
    caller: 'thief',
    receiver,
    shares: ETH,
  })

const unwrapping = group<Unwrapping>({
  title: 'Unwrapping',
  load: loadAllTokens,
  ways: {
    redeem: (net, { caller, receiver, shares }) =>
      net.wrappedBondEther.connect(net[caller]).redeem(shares, net[receiver], net.staker),
    withdraw: async (net, { caller, receiver, shares }) =>
      net.wrappedBondEther.connect(net[caller]).withdraw(await toAmount(net, shares), net[receiver], net.staker),
  },
  situations: {
    'the owner as caller': given({ caller: 'staker', receiver: 'thief', shares: ETH }),
    'more than the balance': {
      ...given({ caller: 'staker', receiver: 'staker', shares: 11n * ETH }),
      reverts: ['ERC4626ExceededMaxRedeem', 'ERC4626ExceededMaxWithdraw'],
    },
    ...Object.fromEntries(
      (['staker', 'thief'] as const).flatMap((receiver) => [
        [`an allowance, and the ${receiver} as receiver`, unwrapWith(ETH, receiver)],
        [
          `too small an allowance, and the ${receiver} as receiver`,
          { ...unwrapWith(ETH - 1n, receiver), reverts: ['ERC20InsufficientAllowance'] },
        ],
      ]),
    ),
  },
})

const requesting = group<readonly bigint[]>({
  title: 'Requesting withdrawals',
  load: unevenPrice,
  ways: {
    async requestWithdrawal(net, amounts) {
      for (const amount of amounts) await net.withdrawalQueue.connect(net.staker).requestWithdrawal(amount)
    },
    requestWithdrawals: (net, amounts) =>
      net.withdrawalQueue.connect(net.staker).requestWithdrawals([...amounts], net.staker),
  },
  situations: {
    'two amounts and then the rest': given([ETH, 2n * ETH, MaxUint256]),
    'a balance proof afterwards': { ...given([ETH, 2n * ETH]), afterwards: finalizeRequests },
    'a second amount that is too small': { ...given([ETH, 1n]), reverts: ['RequestTooSmall'] },
    'more than the balance in total': { ...given([50n * ETH, 50n * ETH]), reverts: ['ERC20InsufficientBalance'] },
    'a slashing pause': after(pause, [ETH]),
    'a wind-down': { ...after(windDown, [ETH]), reverts: ['WoundDown'] },
  },
})

/** Returns a network in which the staker's request 1 is paid, request 2 is paid in part, and request 3 is not. */
export async function loadRequests(): Promise<Network> {
  const net = await running()
  for (const amount of [5n, 10n, 10n]) await net.request(amount * ETH)
  await net.stake(9n * ETH)
  await finalizeRequests(net)
  // While the exit fees flow into the price, it depends on how many blocks a way takes.
  await net.wait({ epochs: net.parameters.releaseTime })
  return net
}

const sellRequest: Step = (net) => net.withdrawalQueue.connect(net.staker).transferFrom(net.staker, net.thief, 1)
const claimRequest = (id: number) => (net: Network) => net.withdrawalQueue.connect(net.staker).claimWithdrawal(id)

const claiming = group<readonly number[]>({
  title: 'Claiming',
  load: loadRequests,
  ways: {
    async claimWithdrawal(net, ids) {
      for (const id of ids) await claimRequest(id)(net)
    },
    claimWithdrawals: (net, ids) => net.withdrawalQueue.connect(net.staker).claimWithdrawals([...ids], net.staker),
  },
  situations: {
    'a paid request': given([1]),
    'a request that is paid in part': given([2]),
    both: given([2, 1]),
    'an unpaid request': { ...given([1, 3]), reverts: ['NothingToClaim'] },
    'a paid request twice': { ...given([1, 1]), reverts: ['ERC721NonexistentToken'] },
    'a part twice': { ...given([2, 2]), reverts: ['NothingToClaim'] },
    'a request that was sold': { ...after(sellRequest, [2, 1]), reverts: ['NotRequestOwner'] },
    'only an approval of the buyer': {
      ...after(
        async (net) => {
          await sellRequest(net)
          await net.withdrawalQueue.connect(net.thief).setApprovalForAll(net.staker, true)
        },
        [1],
      ),
      reverts: ['NotRequestOwner'],
    },
    'a wind-down': after(windDown, [1, 2]),
  },
})

const SAFE_TRANSFER = 'safeTransferFrom(address,address,uint256)'

const selling = group<number>({
  title: 'A transfer of a request',
  load: loadRequests,
  ways: {
    transferFrom: (net, id) => net.withdrawalQueue.connect(net.staker).transferFrom(net.staker, net.stranger, id),
    async 'safeTransferFrom by an approved account'({ withdrawalQueue, staker, thief, stranger }, id) {
      await withdrawalQueue.connect(staker).approve(thief, id)
      await withdrawalQueue.connect(thief)[SAFE_TRANSFER](staker, stranger, id)
    },
    async 'safeTransferFrom with data by an operator'({ withdrawalQueue, staker, thief, stranger }, id) {
      await withdrawalQueue.connect(staker).setApprovalForAll(thief, true)
      await withdrawalQueue
        .connect(thief)
        ['safeTransferFrom(address,address,uint256,bytes)'](staker, stranger, id, '0x')
    },
  },
  situations: {
    'a paid request': given(1),
    'an unclaimed part': given(2),
    'a claimed part': { ...after(claimRequest(2), 2), reverts: ['PartlyClaimed'] },
    'shares that were taken back': {
      ...after((net) => windDown(net).then(() => net.withdrawalQueue.connect(net.staker).reclaimShares(2)), 2),
      reverts: ['PartlyClaimed'],
    },
  },
})

const paying = group<undefined>({
  title: 'Paying requests that the last balance proof has covered',
  load: loadRequests,
  ways: { finalize: (net) => net.withdrawalQueue.finalize(), proveBalances: (net) => net.proveBalances() },
  situations: {
    'ETH for one and a part': after((net) => net.stake(10n * ETH), undefined),
    'no ETH': given(undefined),
  },
})

const waitForUnbonding: Step = (net) => net.wait({ epochs: net.parameters.unbondingPeriod })
const takeBond: Step = (net) => net.producers.withdrawBond(1)

const inTurn =
  (...steps: readonly Step[]): Step =>
  async (net) => {
    for (const step of steps) await step(net)
  }

const followedBy = (...steps: readonly Step[]) => ({ ...given(undefined), afterwards: inTurn(...steps) })
const leave: Step = async (net) => net.producers.connect(await net.as(net.getMember(1).owner)).leaveNetwork(1)

const leaving = group<undefined>({
  title: 'The departure of a producer',
  async load() {
    const net = await unevenPrice()
    await waitForUnbonding(net)
    await book(net, {})
    return net
  },
  ways: { leaveNetwork: leave, expel: (net) => net.producers.expel(1) },
  situations: {
    'nothing else': given(undefined),
    'an earlier departure': { ...after(leave, undefined), reverts: ['HasLeft'] },
    'a loss': followedBy((net) => book(net, { loss: 6n * ETH })),
    'an expected penalty that six bonds would cover': followedBy((net) => book(net, { expectedPenalty: 25n * ETH })),
    'a wind-down during a pause': followedBy(pause, windDown, takeBond),
    'a check-in': { ...followedBy((net) => net.checkIn([net.getMember(1)])), reverts: ['HasLeft'] },
    'a top-up': { ...followedBy((net) => net.producers.addBond(1, { value: 1n })), reverts: ['HasLeft'] },
    'its bond taken early': { ...followedBy(takeBond), reverts: ['BondLocked'] },
    'its bond taken in time': followedBy(waitForUnbonding, takeBond),
    'its bond taken during a pause': {
      ...followedBy(waitForUnbonding, pause, takeBond),
      reverts: ['SlashingPauseActive'],
    },
  },
})

const leavingAtTheEnd = group<Step>({
  title: 'Taking a bond after the wind-down',
  load: unevenPrice,
  ways: {
    'without leaving': (net, begin) => inTurn(begin, windDown, takeBond)(net),
    'after leaving first': (net, begin) => inTurn(leave, begin, windDown, takeBond)(net),
    'after leaving just before the wind-down': (net, begin) => inTurn(begin, leave, windDown, takeBond)(net),
    'after leaving last': (net, begin) => inTurn(begin, windDown, leave, takeBond)(net),
  },
  situations: { 'no pause': given(inTurn()), 'a slashing pause': given(pause) },
})

const locking = group<bigint>({
  title: 'Locking CDT',
  load: loadAllTokens,
  ways: {
    async lock({ cdt, cdtStaking, staker }, amount) {
      await cdt.connect(staker).approve(cdtStaking, amount)
      await cdtStaking.connect(staker).lock(amount)
    },
    async lockWithPermit({ cdt, cdtStaking, staker, addresses }, value) {
      const { deadline, v, r, s } = await signPermit(cdt, { owner: staker, spender: addresses.cdtStaking, value })
      await cdtStaking.connect(staker).lockWithPermit(value, deadline, v, r, s)
    },
  },
  situations: {
    'the smallest amount': given(ETH),
    'too little': { ...given(ETH - 1n), reverts: ['LockTooSmall'] },
    'more than the balance': { ...given(11n * ETH), reverts: ['ERC20InsufficientBalance'] },
    'an early unlock': {
      ...given(ETH),
      afterwards: (net) => net.cdtStaking.connect(net.staker).unlock(1, ETH),
      reverts: ['StillLocked'],
    },
  },
})

/** Returns a network in which the staker's position 1 has earned a part of a fee, and can be unlocked. */
export async function loadPosition(): Promise<Network> {
  const net = await loadAllTokens()
  await net.cdt.connect(net.staker).approve(net.cdtStaking, 10n * ETH)
  await net.cdtStaking.connect(net.staker).lock(10n * ETH)
  await net.wait({ epochs: net.parameters.cdtMinLock })
  await net.addRewards(ETH)
  await net.proveBalances()
  return net
}

const collecting = group<'staker' | 'thief'>({
  title: 'Collecting what locked CDT has earned',
  load: loadPosition,
  ways: {
    claim: (net, caller) => net.cdtStaking.connect(net[caller]).claim(1),
    'unlocking nothing': (net, caller) => net.cdtStaking.connect(net[caller]).unlock(1, 0),
  },
  situations: {
    'the owner as caller': given('staker'),
    'another caller': { ...given('thief'), reverts: ['NotPositionOwner'] },
  },
})

/** Returns a network in which the rotation of pool 1 has missed its deadline, and its members have earned pay. */
export async function loadOverduePool(): Promise<Network> {
  const net = await running()
  await net.addRewards(ETH)
  await net.advance({ epochs: net.parameters.term })
  await net.clusters.requestDraw(1)
  await net.draw()
  await net.advance({ epochs: net.parameters.deadline + 2n })
  return net
}

const exiting = group<undefined>({
  title: 'The exit of an overdue pool',
  load: loadOverduePool,
  ways: { exitPool: (net) => net.exitPool(1), withdrawFromPools: (net) => net.withdrawFromPools() },
  situations: { 'a small request': after((net) => net.request(10n * ETH), undefined) },
})

export const EQUIVALENCES = [
  staking,
  transfers,
  spending,
  ...approvals,
  ...plainTransfers,
  wrapping,
  unwrapping,
  requesting,
  claiming,
  selling,
  paying,
  leaving,
  leavingAtTheEnd,
  locking,
  collecting,
  exiting,
]
