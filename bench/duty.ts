import { setTimeout as delay } from 'node:timers/promises'
import { verifySignature } from '../operator/protocol/bls/signatures.ts'
import { bound } from '../test/operator/unit/signer/support.ts'
import { BenchCluster } from './cluster/cluster.ts'
import type { AttestationSample, DutyReport, Registered } from './cluster/protocol.ts'
import { POOLS } from './cluster/spec.ts'
import { type BenchResult, figure, timed } from './support/figures.ts'
import { BareThreshold } from './threshold.ts'

const SIZE = 4
export const SLOT_MS = 125
/** Key generations have a deadline, which a busy machine must not miss. */
const CEREMONY_SLOT_MS = 12_000
/** Epochs before the first that counts: sources must exist. */
const FIRST_EPOCH = 10
/**
 * Duties before the measured ones. An operator runs for weeks, with its code compiled and its
 * caches full.
 */
const WARM_UP_SLOTS = 1_000
/** The first of these are told of too: what a node does just after it was started. */
const FRESH_SLOTS = 100
/** Between the request to begin and the first slot. */
const LEAD_MS = 1_000
const BARE_RUNS = 100

/**
 * Runs a bench on a cluster of four processes over loopback that attests in each slot. Their code
 * is compiled by then.
 */
export async function withDuties<T>(
  run: (cluster: BenchCluster, pools: readonly Registered[]) => Promise<T>,
  warmUpSlots = WARM_UP_SLOTS,
): Promise<T> {
  const cluster = await BenchCluster.start({ size: SIZE, slotMs: CEREMONY_SLOT_MS })
  try {
    const pools: Registered[] = []
    while (pools.length < POOLS) pools.push((await cluster.ceremony()).pool)
    const genesisTimeMs = Date.now() + LEAD_MS - FIRST_EPOCH * POOLS * SLOT_MS
    await cluster.askAll({ kind: 'attest', pools, genesisTimeMs, slotMs: SLOT_MS })
    await delay(LEAD_MS + warmUpSlots * SLOT_MS)
    return await run(cluster, pools)
  } finally {
    await cluster.close()
  }
}

/**
 * Attestations of a cluster of four processes over loopback: from the beacon node's data to the
 * verified group signature.
 */
export function benchDuty({ duties }: { readonly duties: number }): Promise<BenchResult> {
  return withDuties(async (cluster, pools) => {
    const before = await cluster.askAll({ kind: 'report' })
    await delay(duties * SLOT_MS)
    const after = await cluster.askAll({ kind: 'report' })

    const members = after.map((report, at) => {
      const earlier = before[at]
      const attestations = report.attestations.slice(earlier?.attestations.length ?? 0)
      const stageMs = (stage: string) => (report.stages[stage] ?? []).slice(earlier?.stages[stage]?.length ?? 0)
      return { attestations, stageMs, cpuMs: (report.cpuMs - (earlier?.cpuMs ?? 0)) / attestations.length }
    })
    const attested = members.flatMap(({ attestations }) => attestations)
    assertVerified(attested, pools)
    const latencies = attested.map(({ latencyMs }) => latencyMs)
    const first = new Map<number, number>()
    for (const { slot, latencyMs } of attested) first.set(slot, Math.min(latencyMs, first.get(slot) ?? Number.POSITIVE_INFINITY))
    const fresh = before.flatMap(({ attestations }) => attestations.slice(0, FRESH_SLOTS)).map(({ latencyMs }) => latencyMs)
    const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)
    const since = (count: (report: DutyReport) => number): number => sum(after.map(count)) - sum(before.map(count))
    const missed = since((report) => report.missed.length)
    const changes = since((report) => report.roundChanges)
    return {
      name: 'duty',
      title: `Attestations of a cluster of ${SIZE}, each member a process, over loopback`,
      figures: [
        figure('data ready → verified group signature, each member', latencies),
        figure('data ready → verified group signature, first member', [...first.values()]),
        ...['agree', 'sign', 'share', 'aggregate'].map((stage) =>
          figure(
            `  of it: ${stage}`,
            members.flatMap(({ stageMs }) => stageMs(stage)),
          ),
        ),
        figure(
          'CPU of a member for a duty',
          members.map(({ cpuMs }) => cpuMs),
        ),
        figure(`each member, the first ${FRESH_SLOTS} duties after its start`, fresh),
        ...(await alternatives(cluster)),
      ],
      notes: [
        `One duty every ${SLOT_MS} ms, after ${WARM_UP_SLOTS} to warm up; shipped pipeline, key folders with fsync, libp2p; the beacon node answers at once, to all alike.`,
        'CPU includes the upkeep of a slot, 0.5 to 1 ms, which is the same for any number of duties.',
        `Missed: ${missed}; decided by a later round: ${changes}.`,
      ],
    }
  })
}

/**
 * The members spare themselves the pairing when all partials agree: here every signature has to
 * stand one.
 */
function assertVerified(attested: readonly AttestationSample[], pools: readonly Registered[]): void {
  const signatures = new Map(attested.map((one) => [`${one.root}${one.signature}`, one]))
  for (const { slot, root, signature } of signatures.values()) {
    const pool = pools[slot % pools.length]
    if (pool === undefined || !verifySignature(bound(pool.publicKey), root, signature))
      throw new Error(`expected a group signature that verifies for slot ${slot}, got ${signature}`)
  }
}

/** The same signature without agreement, disk and network, and in slower ways. */
async function alternatives(cluster: BenchCluster) {
  const bare = new BareThreshold()
  async function measured(what: string, runs: number, work: (prepared: ReturnType<typeof bare.prepare>) => void) {
    const prepared = Array.from({ length: runs * 2 }, () => bare.prepare())
    const samples = await timed(runs, () => {
      const next = prepared.pop()
      if (next !== undefined) work(next)
    })
    return figure(what, samples)
  }
  const together: (readonly number[])[] = []
  for (let run = 0; run < 2 * BARE_RUNS; run++) together.push(await cluster.askAll({ kind: 'threshold' }))
  return [
    await measured('floor: sign, combine, verify', BARE_RUNS, (prepared) => bare.floor(prepared)),
    figure('floor of each member, all at once as in a duty', together.slice(BARE_RUNS).flat()),
    await measured('naive: every partial verified before it is combined', BARE_RUNS, (prepared) => bare.eachVerified(prepared)),
    await measured('naive: the floor in JavaScript alone (noble)', 10, (prepared) => bare.inJavaScript(prepared)),
  ]
}
