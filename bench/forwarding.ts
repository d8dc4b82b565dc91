import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { systemClock } from '#operator/adapters/clock.ts'
import { listProcessTree } from './crowd/usage.ts'
import { startCluster } from './forwarding/cluster.ts'
import { hasForwarding } from './forwarding/every-other-slot.ts'
import { benchChain, FIRST_EPOCH, SLOTS_PER_EPOCH } from './seats/beacon.ts'
import { type BenchResult, figure } from './support/figures.ts'

/** Half of mainnet's slot, which halves the time of the bench and the idle work in each sample. */
const SLOT_MS = 6_000
/** Slots to start and connect, to warm up, and to measure. */
const SLOTS = { start: 5, warmUp: 4, measured: 24 }
const FIRST_SLOT = FIRST_EPOCH * SLOTS_PER_EPOCH

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)

/** Returns the CPU time of an operator and its signer in ms. The ticks of /proc/pid/stat are too coarse for one duty. */
function readCpuMs(pid: number): number {
  const threads = listProcessTree(pid).flatMap((id) =>
    readdirSync(`/proc/${id}/task`).map((thread) => `/proc/${id}/task/${thread}`),
  )
  return sum(threads.map((thread) => Number.parseInt(readFileSync(`${thread}/schedstat`, 'utf8'), 10))) / 1e6
}

/** Returns the kB that a process has sent and received on its open TCP connections, except on those of some URLs. */
function readTrafficKb(pid: number, ignoredUrls: readonly string[]): number {
  const sockets = execFileSync('ss', ['--tcp', '--info', '--numeric', '--processes', '--oneline'], { encoding: 'utf8' })
    .split('\n')
    .filter(
      (line) => line.includes(`pid=${pid},`) && !ignoredUrls.some((url) => line.includes(`${new URL(url).host} `)),
    )
  return sum([...sockets.join().matchAll(/bytes_(?:sent|received):(\d+)/g)].map(([, bytes]) => Number(bytes))) / 1_000
}

/**
 * Measures what a slot with one duty costs two operators, with and without forwarding. Needs Linux with iproute2.
 * @throws Error if an operator misses a duty, because it would look cheap.
 */
export async function benchForwarding(
  duty: 'attestation' | 'sync-message' | 'none',
  measured = SLOTS.measured,
): Promise<BenchResult> {
  const genesisTimeMs = Math.ceil(Date.now() / 1_000) * 1_000 - (FIRST_SLOT - SLOTS.start) * SLOT_MS
  const chain = benchChain(genesisTimeMs, systemClock, { slotMs: SLOT_MS, dutyOfEachSlot: duty })
  const cluster = await startCluster(chain, SLOTS_PER_EPOCH)

  const readUsageAt = async (slot: number) => {
    await delay(genesisTimeMs + slot * SLOT_MS - Date.now())
    return cluster.operators.map(({ operator: { pid, url } }) => ({
      ms: readCpuMs(pid),
      kB: readTrafficKb(pid, [url, ...cluster.nodeUrls]),
    }))
  }

  function assertDone(slots: readonly number[]): void {
    for (const { operator } of duty === 'none' ? [] : cluster.operators) {
      const done = operator.output.match(/^.*"duty done".*$/gm)?.join() ?? ''
      // A sync message also counts as done if a block has it, and the bench's blocks have all. Its selection does not.
      const types = duty === 'sync-message' ? [duty, 'sync-selection'] : [duty]
      const missed = slots.filter((slot) => types.some((type) => !done.includes(`/${slot}/${type}"`)))
      if (missed.length > 0)
        throw new Error(`an operator has missed slots ${missed}:\n${operator.output.slice(-4_000)}`)
    }
  }

  try {
    await cluster.connect()

    const first = FIRST_SLOT + SLOTS.warmUp
    const slots = Array.from({ length: duty === 'none' ? measured / 2 : measured }, (_, at) => first + at)
    const usage = [await readUsageAt(first)]
    assertDone([first - 1])
    for (const slot of slots) usage.push(await readUsageAt(slot + 1))

    assertDone(slots)

    const figures = cluster.operators.flatMap(({ isOpen }, index) => {
      return (['ms', 'kB'] as const).flatMap((unit) =>
        [false, true].map((isForwarded) => {
          const getTotal = (slot: number): number => usage[slot - first]?.[index]?.[unit] ?? Number.NaN
          const samples = slots
            .filter((slot) => hasForwarding(slot) === isForwarded)
            .map((slot) => getTotal(slot + 1) - getTotal(slot))
          return figure(
            `${isOpen ? 'open' : 'closed'} port, ${isForwarded ? 'with' : 'without'} forwarding`,
            samples,
            unit,
          )
        }),
      )
    })
    const notes = [`the other relays carry ${cluster.countCircuits().join(', ')} circuits`]
    return { name: 'forwarding', title: `CPU time and traffic of a slot with the duty "${duty}"`, figures, notes }
  } finally {
    await cluster.stop()
  }
}
