import { computeThreshold } from '#client/rules/cluster.ts'
import type { Pool } from '#client/rules/network-state.ts'
import { POOL_STAGES } from '#client/rules/stages.ts'
import type { MemberIndex, PoolId, ProducerId, PublicKey, Root } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import type { Call, Contracts } from '#contracts/ports.ts'
import type { DepositOutcome } from '#operator/deposit/pipeline.ts'
import { DepositService } from '#operator/deposit/service.ts'
import { selectSenders } from '#operator/deposit/turns.ts'
import type { ParentBlock } from '#operator/ports/deposit.ts'
import type { MessageHandler, Peers } from '#operator/ports/peers.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { evaluatePolynomial, scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { createDepositSigner } from '#operator/signer/bound-shares.ts'
import type { Share } from '#operator/signer/keys/share-store.ts'
import { mockPool } from '#test/support/network-state.ts'
import { interceptDeposit } from '../adversary/deposit.ts'
import { createByzantineNetwork, type Strategy } from '../adversary/strategy.ts'
import { recordFailures } from '../blame/failures.ts'
import { sha } from '../crypto.ts'
import { Random } from '../random.ts'
import { ProcessClock, Scheduler } from '../scheduler.ts'
import { type Conditions, DOMAIN, FIRST_TERM, GLOAS, SimDepositChain, SLOT_MS, SPEC } from './chain.ts'

/** No Byzantine member sends the transaction. `forges` also signs for another block, while `shirks` signs correctly. */
export const BYZANTINE_BEHAVIORS = ['silent', 'forges', 'shirks'] as const

export type Plan = {
  readonly seed: number
  readonly size?: number
  readonly pools?: number
  /** Further pools that wait, and whose members are all gone. */
  readonly dead?: number
  readonly byzantine?: readonly (typeof BYZANTINE_BEHAVIORS)[number][]
  /** If true, the Byzantine members are the senders of the first two tries. Otherwise they are random. */
  readonly areByzantineInTurn?: boolean
  /** What the Byzantine members do with their messages. */
  readonly strategy?: Strategy
  readonly conditions?: Conditions
  /** Whether all execution clients are always one block behind. */
  readonly isLagging?: boolean
  readonly slots?: number
  /** What `StakingPool` answers, and the pools' deadline in epochs. */
  readonly price?: {
    readonly isWoundDown?: boolean
    readonly isSlashingPaused?: boolean
    readonly lastProofAt?: bigint
  }
  readonly deadline?: number
  /** How many members have a beacon node that schedules an unknown fork. */
  readonly warnedOfFork?: number
}

/** The slot in which the keys are final, and the epochs after which a price is out of date. */
export const FIRST_SLOT = 320
export const STALE_AFTER = 225

/** Returns a key from a trusted dealer. All pools have it: the pool's id is in the tweak. */
export function createDealerKey(size: number) {
  const coefficients = Array.from({ length: computeThreshold(size) }, (_, at) =>
    scalarFromBigInt(BigInt(sha('coefficient', at))),
  )
  const [whole, ...secrets] = Array.from({ length: size + 1 }, (_, at) =>
    blst.SecretKey.fromBytes(evaluatePolynomial(coefficients, at).serialize()),
  )
  const publicShares = secrets.map((secret) => secret.toPublicKey().toHex() as PublicKey)
  return { groupKey: whole?.toPublicKey().toHex() as PublicKey, secrets, publicShares }
}

const range = <Id extends number>(count: number): readonly Id[] =>
  Array.from({ length: count }, (_, at) => (at + 1) as Id)

/** Runs the shipped workflow, signer and BLS in each member, until all living pools have deposited. */
export async function runDeposits(plan: Plan) {
  const {
    seed,
    size = 16,
    pools: livePoolCount = 1,
    dead = 0,
    byzantine = [],
    conditions = GLOAS,
    slots = 64,
    strategy,
  } = plan
  const random = new Random(seed)
  const scheduler = new Scheduler(FIRST_SLOT * SLOT_MS - 2_000)
  const { groupKey, secrets, publicShares } = createDealerKey(size)
  const producers = range<ProducerId>(size)
  const pools = range<PoolId>(livePoolCount + dead).map((id): Pool => {
    const members = random
      .shuffle(producers)
      .map((producer) => (id > livePoolCount ? producer + size : producer) as ProducerId)
    return mockPool({
      id,
      clusterStage: 'serving',
      members,
      groupKey,
      publicSharesHash: hashPublicShares(publicShares),
      terms: FIRST_TERM,
    })
  })
  const simChain = new SimDepositChain({ scheduler, random: random.fork(), conditions, pools })
  const handlers = new Map<ProducerId, MessageHandler>()
  // Each pair has a round trip from 40 to 300 ms.
  const trips = producers.flatMap(() => producers.map(() => random.int(40, 300)))
  const getDelayMs = (a: number, b: number): number =>
    (trips[(Math.min(a, b) - 1) * size + Math.max(a, b) - 1] ?? 0) / 2
  /** The parents for which any honest member has signed a pool's deposit. */
  const signed = new Map(pools.map(({ id }) => [id, new Set<Root>()]))
  const sent = new Map(producers.map((id) => [id, 0]))
  const outcomes: DepositOutcome[] = []
  const warnings = new Set<string>()
  const tasks = recordFailures()
  const honestServices: DepositService[] = []
  const end = new AbortController()

  const inTurn = [1, 2].flatMap((tries) =>
    selectSenders({ poolId: 1 as PoolId, members: producers, slot: FIRST_SLOT + tries - 1, tries }),
  )
  const byzantineFirst = new Set([...(plan.areByzantineInTurn ? inTurn : []), ...random.shuffle(producers)])
  const honest = [...byzantineFirst].slice(byzantine.length)
  const intercept = (bytes: Uint8Array) => interceptDeposit(bytes, scheduler.now)

  for (const [at, self] of [...byzantineFirst].entries()) {
    const behavior = byzantine[at]
    if (behavior === 'silent') continue

    const client = simChain.client(random.fork())
    const shares = pools.slice(0, livePoolCount).map(({ id: poolId, members }): Share => {
      const memberIndex = (members.indexOf(self) + 1) as MemberIndex
      const info = { poolId, drawId: 1, attempt: 1, members, memberIndex, groupKey, publicShares }
      return { info, origin: 'generated', secret: secrets[memberIndex - 1] as Share['secret'] }
    })
    const signer = createDepositSigner(
      { get: (poolId) => shares[poolId - 1] },
      { awaitsDeposit: () => true, getTerms: () => ({ domain: DOMAIN }) },
    )
    const price = { isWoundDown: false, isSlashingPaused: false, lastProofAt: BigInt(FIRST_SLOT * 12), ...plan.price }
    const read = ({ method, args }: Call, block: ParentBlock) =>
      client.answer(() => {
        const stage = simChain.getBlock(block.hash).pools.get(args[0] as PoolId)?.stage ?? 'none'
        return method === 'pool' ? { stage: BigInt(POOL_STAGES.indexOf(stage)) } : price[method as keyof typeof price]
      })
    const contracts = {
      chainId: DOMAIN.chainId,
      addresses: { pools: DOMAIN.pools, stakingPool: DOMAIN.stakingPool } as Contracts['addresses'],
      read: read as Contracts['read'],
      chain: {
        genesisForkVersion: DOMAIN.genesisForkVersion,
        slotsPerEpoch: 32,
        secondsPerSlot: 12,
      } as Contracts['chain'],
      parameters: { deadline: plan.deadline ?? 1_575, staleAfter: STALE_AFTER } as Contracts['parameters'],
    }
    const log = {
      ...silentLog,
      ...(behavior === undefined && { tasks }),
      child: () => log,
      warn: (text: string) => behavior ?? warnings.add(text),
    }
    const toNetworkState = ({ pools }: { readonly pools: ReadonlyMap<PoolId, Pool> }) => ({
      pools,
      producers: new Map(),
    })
    const network: Peers = {
      self,
      send(to, _, bytes) {
        // Byzantine members have no latency.
        scheduler.at(scheduler.now + (behavior === undefined ? getDelayMs(self, to) : 0), () =>
          handlers.get(to)?.(self, bytes),
        )
      },
      isDirect: () => true,
      hasOpenPort: () => true,
      onMessage(_, handler) {
        handlers.set(self, handler)
        return () => handlers.delete(self)
      },
    }
    const service = new DepositService({
      self,
      contracts,
      log,
      beacon: { spec: SPEC },
      mayDeposit: () => self > (plan.warnedOfFork ?? 0),
      scheme: { combine: combinePartials, verify: verifySignature },
      clock: new ProcessClock(scheduler, random.int(-250, 250)),
      chain: {
        // The follower may be a block behind: no event tells it of a late payload.
        view: () => ({
          head: toNetworkState(client.head().parent ?? client.head()),
          finalized: toNetworkState(client.final()),
          headBlock: 0,
          finalizedBlock: 0,
          finalizedTimestamp: 0,
        }),
        onChange: () => () => {},
      },
      execution: {
        ...client.execution,
        ...(plan.isLagging && { getHead: () => client.answer(() => client.head().parent ?? client.head()) }),
        async sendAfter(...args) {
          if (behavior !== undefined) return undefined
          sent.set(self, (sent.get(self) ?? 0) + 1)
          return client.execution.sendAfter(...args)
        },
      },
      network:
        behavior === undefined || strategy === undefined
          ? network
          : createByzantineNetwork(network, { strategy, scheduler, honest, intercept }),
      signer: {
        ...signer,
        pools: () => shares.map(({ info }) => info),
        async signDeposit(request) {
          if (behavior === undefined) signed.get(request.poolId)?.add(request.parentHash)
          return signer.signDeposit(behavior === 'forges' ? { ...request, parentHash: request.depositRoot } : request)
        },
      },
      onTurn: (outcome) => behavior ?? outcomes.push(outcome),
    })
    service.start(end.signal)
    if (behavior === undefined) honestServices.push(service)
  }

  // The members start in a slot that has no block.
  await scheduler.run(FIRST_SLOT * SLOT_MS + 1_000, () => false)

  const failuresAtStart = tasks.failures.length
  await scheduler.run((FIRST_SLOT + slots) * SLOT_MS, () => simChain.deposits.size === livePoolCount)
  end.abort()

  const deposits = [...simChain.deposits].map(([poolId, { parentHash, slot }]) => ({
    tries: [...(signed.get(poolId) ?? [])].indexOf(parentHash) + 1,
    slots: slot - FIRST_SLOT,
  }))
  const signatures = [...signed.values()].reduce((sum, parents) => sum + parents.size, 0)
  const blame = {
    failures: tasks.failures.slice(failuresAtStart),
    byzantine: producers.filter((id) => !honest.includes(id)),
    named: honestServices.map((service) => service.getProgress(1 as PoolId)?.silent),
  }
  return { blame, deposits, signatures, sent: [...sent.values()], reverted: simChain.reverted, outcomes, warnings }
}
