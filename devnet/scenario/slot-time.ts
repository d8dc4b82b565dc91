import { availableParallelism, cpus } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { SecretKey, verify } from '@chainsafe/blst'

/** A machine that verifies a BLS signature within this time keeps up with slots of one second. */
const VERIFICATION_MS_FOR_ONE_SECOND_SLOTS = 1.4
/** The number of operators for which that holds. Fewer can do with a slower machine. */
const REFERENCE_OPERATORS = 7
/** Idle cores that each operator needs with slots of one second, including its signer and its part of the chain. */
const CORES_PER_OPERATOR = 0.37
/** The scheduler gives the scenario about this much even when other programs keep all cores busy. */
const MIN_CORES = 0.5
const IDLE_SAMPLE_MS = 1_000
const MAX_SLOT_SECONDS = 4
const SAMPLES = 25
/** No process of the scenario needs more than half a core, so running at half speed is harmless. */
const HARMLESS_SLOWDOWN = 2
const SLOWDOWN_SAMPLE_MS = 500
export const LOCAL_SLOTS_PER_EPOCH = 4

/** Returns how much longer an epoch lasts than with four slots of one second. */
export const computeTimeScale = ({
  slotSeconds,
  slotsPerEpoch,
}: {
  readonly slotSeconds: number
  readonly slotsPerEpoch: number
}): number => (slotSeconds * slotsPerEpoch) / LOCAL_SLOTS_PER_EPOCH

/**
 * Returns the slot time in seconds at which this machine can run two chain clients and seven operators.
 * @param verificationMs duration of one BLS verification
 * @param slowdown how many times longer work takes because of other programs
 */
export function computeSlotSeconds(verificationMs: number, slowdown = 1): number {
  const seconds = (verificationMs / VERIFICATION_MS_FOR_ONE_SECOND_SLOTS) * Math.max(1, slowdown / HARMLESS_SLOWDOWN)
  return Math.min(MAX_SLOT_SECONDS, Math.max(1, Math.ceil(seconds)))
}

/** Returns the shortest slot time in seconds at which a number of operators does not saturate the idle cores. */
export function getMinSlotSeconds(operators: number, idleCores: number): number {
  return Math.min(MAX_SLOT_SECONDS, Math.ceil((operators * CORES_PER_OPERATOR) / Math.max(MIN_CORES, idleCores)))
}

/** Measures this machine's speed and load, and returns the slot time in seconds for a number of operators. */
export async function chooseSlotSeconds(operators: number): Promise<number> {
  const bySpeed = computeSlotSeconds((measureVerification() * operators) / REFERENCE_OPERATORS, measureSlowdown())
  return Math.max(bySpeed, getMinSlotSeconds(operators, await measureIdleCores()))
}

async function measureIdleCores(): Promise<number> {
  const readIdleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0)
  const before = readIdleMs()
  // Some sandboxes report no CPU times.
  if (before === 0) return availableParallelism()

  const start = performance.now()
  await sleep(IDLE_SAMPLE_MS)
  // A container sees the idle time of cores that it may not use.
  return Math.min(availableParallelism(), (readIdleMs() - before) / (performance.now() - start))
}

/** Returns how many times longer work takes now than with a core of its own. */
function measureSlowdown(): number {
  const start = performance.now()
  const before = process.cpuUsage()
  while (performance.now() - start < SLOWDOWN_SAMPLE_MS);
  const { user, system } = process.cpuUsage(before)
  return (performance.now() - start) / Math.max(1, (user + system) / 1000)
}

/** Returns the median time of a BLS verification on this machine, ms. */
export function measureVerification(): number {
  const secret = SecretKey.fromKeygen(new Uint8Array(32).fill(1))
  const message = new Uint8Array(32)
  const key = secret.toPublicKey()
  const signature = secret.sign(message)
  const times = Array.from({ length: SAMPLES }, () => {
    const start = performance.now()
    verify(message, key, signature)
    return performance.now() - start
  }).sort((a, b) => a - b)
  return times[SAMPLES >> 1] ?? 0
}
