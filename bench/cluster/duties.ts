import { thresholdOf } from '../../client/cluster.ts'
import type { Epoch, MemberIndex, ProducerId, ValidatorIndex } from '../../client/ids.ts'
import type { Clock } from '../../ethereum/core/ports/clock.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import type { Network } from '../../operator/core/ports/network.ts'
import { DutyService } from '../../operator/duties/service.ts'
import type { DutyPool } from '../../operator/duties/types.ts'
import { verifySignature } from '../../operator/protocol/bls/signatures.ts'
import { combinePartials } from '../../operator/protocol/bls/threshold.ts'
import { verifyEcdsa } from '../../operator/protocol/messages/ecdsa.ts'
import { domainSeparatorOf } from '../../operator/protocol/messages/eip712.ts'
import type { Signer } from '../../operator/signer/open.ts'
import { bound, TWEAK } from '../../test/operator/unit/signer/support.ts'
import { poolWith } from '../../test/support/network-state.ts'
import { benchBeacon } from './beacon.ts'
import { ADDRESSES, ROUND } from './ceremonies.ts'
import type { Card, DutyReport, Registered } from './protocol.ts'
import { benchSpec } from './spec.ts'

/** As on a chain with slots of 12 s. */
const FIRST_ROUND_MS = 2_000

/**
 * The shipped duty service over real keys, disk and network, with a beacon node that answers at
 * once.
 */
export function startBenchDuties(options: {
  readonly self: ProducerId
  readonly members: readonly Card[]
  readonly pools: readonly Registered[]
  readonly genesisTimeMs: number
  readonly slotMs: number
  readonly signer: Signer
  readonly network: Network
  readonly clock: Clock
  readonly log: Log
  readonly signal: AbortSignal
}): () => DutyReport {
  const { self, members, pools, signer, network, clock, log, signal } = options
  const { node, attestations } = benchBeacon(benchSpec(options))
  const ids = members.map(({ id }) => id)
  const deposited = pools.map(({ poolId: id }) =>
    poolWith({ id, stage: 'indexed', terms: [{ round: ROUND, from: 0 as Epoch }], tweak: TWEAK }),
  )
  const known = new Map(deposited.map((pool) => [pool.id, pool]))
  signer.shares.learn({ head: known, finalized: known, finalizedEpoch: 0 as Epoch, slotsPerEpoch: node.spec.slotsPerEpoch })
  const dutyPools: readonly DutyPool[] = pools.map(({ poolId, publicKey, publicShares }, at) => ({
    poolId,
    round: ROUND,
    members: ids,
    operators: members.map(({ operator }) => operator),
    self: (ids.indexOf(self) + 1) as MemberIndex,
    quorum: thresholdOf(ids.length),
    protocol: 1,
    publicKey: bound(publicKey),
    publicShares: publicShares.map((share) => bound(share)),
    validatorIndex: at as ValidatorIndex,
    feeRecipient: ADDRESSES.stakingPool,
  }))
  const stages: Record<string, number[]> = {}
  const missed: string[] = []
  let roundChanges = 0
  const service = new DutyService({
    clock,
    stopwatch: () => performance.now(),
    beacon: node,
    network,
    signer: signer.shares,
    operatorKey: signer.operatorKey,
    verifyEcdsa,
    scheme: { combine: combinePartials, verify: verifySignature },
    pools: { at: () => dutyPools },
    witness: { signed: () => {}, included: () => {} },
    log,
    metrics: {
      due: () => {},
      latency: () => {},
      completed: () => {},
      included: () => {},
      notIncluded: () => {},
      chainSplit: () => {},
      messageDropped: () => {},
      missed: (_, reason) => missed.push(reason),
      decided: (_, round) => {
        if (round > 1) roundChanges++
      },
      stage: (_, stage, ms) => {
        stages[stage] ??= []
        stages[stage].push(ms)
      },
    },
    settings: {
      domainSeparator: domainSeparatorOf({ chainId: 1n, contract: ADDRESSES.clusters }),
      firstRoundMs: FIRST_ROUND_MS,
    },
  })
  const before = process.cpuUsage()
  service.start(signal)
  return () => {
    const { user, system } = process.cpuUsage(before)
    return { attestations, stages, missed, roundChanges, cpuMs: (user + system) / 1000 }
  }
}
