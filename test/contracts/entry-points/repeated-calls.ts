// What happens when the same transaction is sent twice. Most of these calls are permissionless, so anybody can do that.
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { concat } from 'ethers'
import { createCeremony } from '#test/support/contracts/dealings.ts'
import { signPermit } from '#test/support/contracts/permit.ts'
import { ETH } from '#test/support/network/checks.ts'
import { move, running, unevenPrice } from '#test/support/network/fixtures.ts'
import { type Network, REQUEST_FEE } from '#test/support/network/network.ts'
import { loadAllTokens, loadOverduePool, loadPosition, loadRequests, type Step, windDown } from './equivalent-calls.ts'
import type { FunctionName } from './support.ts'

/** The repetition succeeds, and changes neither who has what nor who may do what. */
const NO_EFFECT = 'ok'

/** A network, a step whose last transaction calls the function, and the error with which its repetition reverts. */
type Repetition = readonly [load: () => Promise<Network>, first: Step, outcome: string]

/** Returns a loader that runs a step on another loader's network. */
const extend = (load: () => Promise<Network>, step: Step) => async () => {
  const net = await load()
  await step(net)
  return net
}

const asOwner = async (net: Network) => net.producers.connect(await net.as(net.getMember(1).owner))

const requestedPool = extend(unevenPrice, (net) => net.checkIn().then(net.requestPool))
const drawnPool = extend(requestedPool, (net) => net.draw())
const openRequest = extend(running, (net) => net.request(10n * ETH))
const endedTerm = extend(running, async (net) => {
  await net.addRewards(ETH)
  await move(net, 1, 5n * ETH)
  await net.advance({ epochs: net.parameters.term })
})
const stoppedPool = extend(endedTerm, async (net) => {
  net.beacon.exit(await net.pools.publicKey(1))
  await net.wait({ epochs: 10 })
  await net.report(1)
})
const woundDown = extend(loadRequests, windDown)
const freeBond = extend(unevenPrice, async (net) => {
  await (await asOwner(net)).leaveNetwork(1)
  await net.wait({ epochs: net.parameters.unbondingPeriod })
})

/** A dealing whose commitments are the point at infinity, which convicts its dealer. */
const INFINITY = `0x${'00'.repeat(128)}` as const

async function disputeConstantTerm(net: Network): Promise<void> {
  const publicShares = concat([1n, 2n, 3n, 4n].map((share) => bls12_381.G1.Point.BASE.multiply(share).toBytes()))
  await net.completeDkg(1, { publicShares })
  await net.deposit(1)
  await net.advance({ epochs: net.parameters.term })
  await net.clusters.requestDraw(1)
  await net.draw()

  const rotation = await createCeremony(net, 1)
  // The dealers of a rotation come after the four members of the next cluster.
  await net.dkgDisputes.disputeConstantTerm(1, rotation.signed(rotation.deal(5)), publicShares)
}

const permits = Object.fromEntries(
  (['stakingPool', 'wrappedBondEther', 'cdt'] as const).map((name) => {
    const permit: Step = async (net) => {
      const { staker, thief } = net
      const { deadline, v, r, s } = await signPermit(net[name], { owner: staker, spender: thief.address, value: ETH })
      await net[name].permit(staker, thief, ETH, deadline, v, r, s)
    }

    return [`${name}.permit`, [loadAllTokens, permit, 'ERC2612InvalidSigner'] as const]
  }),
)

export const REPETITIONS: Readonly<Partial<Record<FunctionName, Repetition>>> = {
  ...permits,
  'clock.adoptSlotNumber': [
    unevenPrice,
    async (net) => net.ethereum.installSlotProbe(await net.clock.probe()).then(() => net.clock.adoptSlotNumber()),
    'AlreadyAdopted',
  ],
  'feeRecipient.forward': [
    unevenPrice,
    (net) => net.addRewards(ETH, net.addresses.feeRecipient).then(() => net.feeRecipient.forward()),
    NO_EFFECT,
  ],

  'accounting.takeSnapshot': [running, (net) => net.snapshot(), NO_EFFECT],
  'accounting.proveSlashings': [
    running,
    async (net) => net.accounting.proveSlashings(...(await net.buildSlashingsArgs(await net.snapshot()))),
    NO_EFFECT,
  ],
  'accounting.proveBalances': [running, (net) => net.proveBalances(), 'ObsoleteSnapshot'],

  'pools.requestPool': [unevenPrice, (net) => net.requestPool(), 'NotEnoughFreeEther'],
  'pools.deposit': [drawnPool, (net) => net.completeDkg(1).then(() => net.deposit(1)), 'StaleDeposit'],
  'pools.expire': [
    drawnPool,
    (net) => net.wait({ epochs: net.parameters.deadline }).then(() => net.pools.expire(1)),
    'NotRequested',
  ],
  'pools.report': [stoppedPool, async () => {}, 'NothingToReport'],
  'clusters.draw': [requestedPool, (net) => net.draw(), 'NoOpenDraw'],
  'clusters.requestDraw': [endedTerm, (net) => net.clusters.requestDraw(1), 'NoDrawDue'],
  'ceremonies.completeDkg': [drawnPool, (net) => net.completeDkg(1), 'NoCeremony'],
  'ceremonies.endTerm': [endedTerm, (net) => net.rotate(1), 'NoCeremony'],

  'dkgDisputes.disputeDealing': [
    drawnPool,
    async (net) => {
      const ceremony = await createCeremony(net, 1)
      const dealing = ceremony.dealBadly(2, 3)
      await ceremony.dispute(dealing, ceremony.complain(dealing, 3))
    },
    'AlreadyJudged',
  ],
  'dkgDisputes.disputeCommitment': [
    drawnPool,
    async (net) => {
      const ceremony = await createCeremony(net, 1)
      const dealing = ceremony.deal(2)
      const flawed = { ...dealing, commitments: dealing.commitments.with(1, INFINITY) }
      await net.dkgDisputes.disputeCommitment(1, ceremony.signed(flawed), 1)
    },
    'AlreadyJudged',
  ],
  'dkgDisputes.disputeConstantTerm': [drawnPool, disputeConstantTerm, 'AlreadyJudged'],

  'poolWithdrawals.withdrawFromPools': [openRequest, (net) => net.withdrawFromPools(), 'NoShortfall'],
  'poolWithdrawals.confirmWithdrawal': [
    openRequest,
    (net) => net.withdrawFromPools().then(() => net.confirmWithdrawal(1)),
    'NothingToConfirm',
  ],
  'poolWithdrawals.exitPool': [loadOverduePool, (net) => net.exitPool(1), 'CannotExit'],
  'poolWithdrawals.exitAll': [woundDown, (net) => net.poolWithdrawals.exitAll([1], { value: REQUEST_FEE }), NO_EFFECT],
  'poolWithdrawals.skipEnded': [stoppedPool, (net) => net.poolWithdrawals.skipEnded(), NO_EFFECT],

  'producers.register': [unevenPrice, (net) => net.register(1, { checksIn: false }), 'OperatorTaken'],
  'producers.checkIn': [unevenPrice, (net) => net.checkIn(), NO_EFFECT],
  'producers.addBond': [
    stoppedPool,
    async (net) => {
      const [member = 0n] = await net.clusters.getMembers(1)
      await net.producers.addBond(member, { value: net.parameters.poolPenalty })
    },
    'BondTooLarge',
  ],
  'producers.withdrawBond': [freeBond, (net) => net.producers.withdrawBond(1), 'HasLeft'],
  'producers.compactList': [
    freeBond,
    (net) => net.producers.withdrawBond(1).then(() => net.producers.compactList(64)),
    'NothingToCompact',
  ],
  'producers.setPeerAddress': [unevenPrice, async (net) => (await asOwner(net)).setPeerAddress(1, ''), NO_EFFECT],
  'producers.proposeOwner': [unevenPrice, async (net) => (await asOwner(net)).proposeOwner(1, net.thief), NO_EFFECT],
  'producers.acceptOwner': [
    unevenPrice,
    async (net) => {
      await (await asOwner(net)).proposeOwner(1, net.thief)
      await net.producers.connect(net.thief).acceptOwner(1)
    },
    'NotOwner',
  ],

  'payroll.claimPay': [
    endedTerm,
    async (net) => {
      const [member = 0n] = await net.clusters.getMembers(1)
      await net.rotate(1)
      await net.payroll.claimPay(member)
    },
    NO_EFFECT,
  ],
  'payroll.claimUpkeep': [
    endedTerm,
    async ({ payroll, deployer }) =>
      payroll.claimUpkeep([...(await payroll.claimableUpkeep(deployer, 32)).snapshotIds]),
    NO_EFFECT,
  ],
  'payroll.endLastTerm': [
    stoppedPool,
    async (net) => net.payroll.endLastTerm(1, await net.buildParticipationArgs(1)),
    'NoLastPay',
  ],
  'payroll.returnPay': [
    stoppedPool,
    (net) => net.wait({ epochs: net.parameters.deadline + 1n }).then(() => net.payroll.returnPay(1)),
    'NoLastPay',
  ],
  'payroll.burnUnpaid': [extend(endedTerm, windDown), (net) => net.payroll.burnUnpaid([1, 1, 2]), NO_EFFECT],
  'cdtStaking.claim': [loadPosition, (net) => net.cdtStaking.connect(net.staker).claim(1), NO_EFFECT],
  'cdtStaking.unlock': [
    loadPosition,
    (net) => net.cdtStaking.connect(net.staker).unlock(1, 6n * ETH),
    'AmountTooLarge',
  ],

  'withdrawalQueue.finalize': [
    loadRequests,
    (net) => net.stake(10n * ETH).then(() => net.withdrawalQueue.finalize()),
    NO_EFFECT,
  ],
  'withdrawalQueue.reclaimShares': [
    woundDown,
    (net) => net.withdrawalQueue.connect(net.staker).reclaimShares(2),
    'AlreadyPaid',
  ],
  'windDown.declare': [running, windDown, 'WoundDown'],
  'windDown.redeem': [
    woundDown,
    (net) => net.addRewards(100n * ETH).then(() => net.windDown.connect(net.staker).redeem()),
    NO_EFFECT,
  ],
}
