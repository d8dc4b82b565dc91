import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { toRoot, toSlot, toValidatorIndex } from '../ethereum/core/parse.ts'
import { openState } from '../ethereum/proofs/provable-state.ts'
import type { Question } from '../upkeep/proofs/prover.ts'
import type { BenchCluster } from './cluster/cluster.ts'
import type { AttestationSample } from './cluster/protocol.ts'
import { benchSpec } from './cluster/spec.ts'
import { SLOT_MS, withDuties } from './duty.ts'
import { stateOf } from './state.ts'
import { type BenchResult, figure } from './support/figures.ts'

const VALIDATORS = 2_100_000
const POOLS = 300
const COUNTS = 8
/** Both kinds of duties are compared, so their code need not be compiled to the last. */
const WARM_UP_SLOTS = 300
/** Between two counts, and as long as the duties without one are measured. Milliseconds. */
const PAUSE_MS = 4_000
const ROOT = toRoot(`0x${'00'.repeat(32)}`)

/** Serves one beacon state, as a beacon node does. */
async function serve(bytes: Uint8Array) {
  const headers = { 'content-type': 'application/octet-stream', 'eth-consensus-version': 'fulu' }
  const server = createServer((_, response) => response.writeHead(200, headers).end(bytes))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return { url: `http://127.0.0.1:${port}`, close: () => server.close() }
}

/** Returns the question of a count of all pools. */
function questionOf(bytes: Uint8Array): Question {
  const { root: stateRoot, slot } = openState({ fork: 'fulu', bytes, slotsPerEpoch: 32 })
  const validators = Array.from({ length: POOLS }, (_, i) => toValidatorIndex(Math.floor((i * VALIDATORS) / POOLS)))
  return {
    stateRoot,
    slot,
    anchor: {
      header: { slot: toSlot(slot), proposerIndex: toValidatorIndex(0), parentRoot: ROOT, stateRoot, bodyRoot: ROOT },
      timestamp: 0,
    },
    about: { kind: 'count', snapshotId: 1, timestamp: 0, first: 1, size: POOLS, validators, queued: [], credentials: ROOT },
  }
}

type Window = { readonly duties: readonly AttestationSample[]; readonly heldUpMs: number; readonly missed: number; readonly ms: number }

/** Returns what the first member's duties were like while something happened. */
async function during(cluster: BenchCluster, happen: () => Promise<unknown>): Promise<Window> {
  const member = cluster.members[0]
  if (member === undefined) throw new Error('expected a cluster with members')
  const before = await member.ask({ kind: 'report' })
  await member.ask({ kind: 'watch' })
  const start = performance.now()
  await happen()
  const ms = performance.now() - start
  const heldUpMs = await member.ask({ kind: 'held-up' })
  const after = await member.ask({ kind: 'report' })
  return {
    duties: after.attestations.slice(before.attestations.length),
    heldUpMs,
    missed: after.missed.length - before.missed.length,
    ms,
  }
}

/**
 * Attestations of a member while the same process fetches a beacon state of mainnet's size and
 * proves balances in it, beside those without a count.
 */
export async function benchCount(): Promise<BenchResult> {
  const bytes = stateOf(VALIDATORS)
  const question = questionOf(bytes)
  const server = await serve(bytes)
  try {
    return await withDuties(async (cluster) => {
      const source = { urls: [server.url], spec: { ...benchSpec({ genesisTimeMs: 0, slotMs: SLOT_MS }), slotsPerEpoch: 32 } }
      const [quiet, counting]: [Window[], Window[]] = [[], []]
      for (let i = 0; i < COUNTS; i++) {
        quiet.push(await during(cluster, () => delay(PAUSE_MS)))
        const count = async (): Promise<void> => {
          const isProven = await cluster.members[0]?.ask({ kind: 'count', source, question })
          if (!isProven) throw new Error('expected a proof of the balances, got none')
        }
        counting.push(await during(cluster, count))
      }
      // A member that never asked its own node for the data has no time to count from.
      const latencies = (windows: readonly Window[]) =>
        windows.flatMap(({ duties }) => duties.map(({ latencyMs }) => latencyMs)).filter((ms) => !Number.isNaN(ms))
      const holdUps = (windows: readonly Window[]) => windows.map(({ heldUpMs }) => heldUpMs)
      const missed = (windows: readonly Window[]) => windows.reduce((sum, window) => sum + window.missed, 0)
      return {
        name: 'count',
        title: `Duties of a member that counts: a state of ${Math.round(bytes.length / 1e6)} MB, ${POOLS} pools`,
        figures: [
          figure('data ready → verified group signature, without a count', latencies(quiet)),
          figure('the same, while this member counts', latencies(counting)),
          figure('longest hold-up of its event loop, without a count', holdUps(quiet)),
          figure('the same, while this member counts', holdUps(counting)),
          figure(
            'a count, from the fetch to the proof',
            counting.map(({ ms }) => ms),
          ),
        ],
        notes: [`Missed: ${missed(quiet)} without a count, ${missed(counting)} with one.`],
      }
    }, WARM_UP_SLOTS)
  } finally {
    server.close()
  }
}
