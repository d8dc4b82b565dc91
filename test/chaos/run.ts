import { availableParallelism } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { DutyCounts, Tally } from '#devnet/scenario/watch/duty-watch.ts'
import { MachineWatch, readCpuTicks, readLoadPerCore } from '#devnet/scenario/watch/machine.ts'
import { SLOTS_KEPT } from '#operator/signer/protection/gate.ts'
import type { Random } from '#test/support/simulation/random.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'
import { FaultInjector, getDiskPath } from './fault-injector.ts'
import { type Fault, findFaultsIn, hadQuorum } from './plan.ts'
import { SignatureReader } from './signatures.ts'
import { Tap, toSignedAttestation, toSignedBlock } from './tap.ts'
import { judgeGrowth, measureUsage, type Usage } from './usage.ts'

/** Two pools have more duties than one. */
const POOLS = 2
/** A cluster that takes longer to start never will. */
const START_TIMEOUT_MS = 2_400_000
/** Stays well below the 5 s that `MachineWatch` takes for a pause. */
const SAMPLE_MS = 2_000
const PROGRESS_MS = 300_000
const MIN_INCLUDED_FRACTION = 0.99
/** Missed duties that are reported one by one. */
const MAX_LISTED_MISSES = 12

type Run = {
  readonly faults: readonly Fault[]
  readonly random: Random
  readonly lengthMs: number
  readonly slotSeconds: number
  readonly faketime: string | undefined
}

const formatElapsed = (ms: number): string =>
  `${String(Math.floor(ms / 60_000)).padStart(2, '0')}:${String(Math.floor(ms / 1_000) % 60).padStart(2, '0')}`

const formatFault = ({ kind, members, from, until, amount }: Fault): string => {
  const what = kind === 'clock moved' ? ` by ${amount} s` : kind === 'link slow' ? ` by ${amount} ms` : ''
  return `operator ${members.join(' and ')}: ${kind}${what} for ${Math.round((until - from) / 1_000)} s`
}

/** Runs a cluster through all faults, and judges it. Returns whether it was good. */
export async function runChaos({ faults, random, lengthMs, slotSeconds, faketime }: Run): Promise<boolean> {
  const cluster = new RunningCluster()
  const { watchers, signal } = cluster
  const reader = new SignatureReader()
  const injector = new FaultInjector({ watchers, random, faketime })
  let machine: MachineWatch | undefined
  let tap: Tap | undefined
  let isGood = false
  const interrupt = (): void => cluster.end(new Error('interrupted'))
  process.on('SIGINT', interrupt)
  process.on('SIGTERM', interrupt)

  const starting = setTimeout(
    () => cluster.end(new Error(`the cluster did not start within ${START_TIMEOUT_MS / 60_000} minutes`)),
    START_TIMEOUT_MS,
  )

  try {
    console.log('A cluster starts, and its pools deposit. This takes some minutes.')
    await cluster.start({
      pools: POOLS,
      slotSeconds,
      async getClientUrls({ beaconUrl, executionUrl }) {
        tap = await new Tap(beaconUrl, reader).open()
        return { beaconUrl: tap.url, executionUrl }
      },
      start: (operator, network) => injector.seat(operator, network),
      onAttestation: (validator, attestation) => reader.attestation(toSignedAttestation(validator, attestation.data)),
    })
    await cluster.attestOn()
    clearTimeout(starting)

    const { chain, duties, beacon, slotsPerEpoch, validators, heads, operators } = cluster.parts
    let nextSlot = 1
    const blocks = new Set<number>()
    heads.onHead(async ({ slot }) => {
      for (; nextSlot <= slot; nextSlot++) {
        const header = await beacon.header(String(nextSlot))
        if (header === undefined) continue
        reader.block(toSignedBlock(header))
        blocks.add(header.slot)
      }
    })

    const startedAt = Date.now()
    const slotMs = slotSeconds * 1_000
    const getStart = (slot: number): number => chain.genesisTime * 1_000 + slot * slotMs - startedAt
    const firstEpoch = Math.ceil(-getStart(0) / slotMs / slotsPerEpoch) + 1
    for (const validator of validators) duties.watch(validator, firstEpoch)

    const watch = new MachineWatch({
      now: Date.now,
      load: () => readLoadPerCore(availableParallelism()),
      ticks: readCpuTicks,
    })
    machine = watch

    const elapsed = (): number => Date.now() - startedAt
    const usage: Usage[] = []
    const sampling = setInterval(() => {
      try {
        usage.push(measureUsage(operators[0]?.process?.pid ?? 0, getDiskPath(1)))
      } catch {
        // The operator has ended, which breaks the run off.
      }

      watch.sample()
    }, SAMPLE_MS)
    const wait = (until: number) => sleep(Math.max(0, until - elapsed()), undefined, { signal })

    const injectFault = async (fault: Fault): Promise<void> => {
      await wait(fault.from)
      console.log(`${formatElapsed(elapsed())}  ${formatFault(fault)}`)
      await injector.begin(fault)
      await wait(fault.until)
      await injector.end(fault)
    }

    const reportProgress = async (): Promise<void> => {
      for (let time = 0; time < lengthMs; time += PROGRESS_MS) {
        await wait(time)
        console.log(`${formatElapsed(time)}  slot ${cluster.slotNow()}, ${formatElapsed(lengthMs - time)} left`)
      }
    }

    await Promise.all([wait(lengthMs), reportProgress(), ...faults.map(injectFault)])
    clearInterval(sampling)

    const last = cluster.slotNow()
    // An attestation can be included for an epoch.
    await cluster.eventually(async () => cluster.slotNow() >= last + slotsPerEpoch || undefined)

    const listFaultsNear = (slot: number): readonly Fault[] =>
      findFaultsIn(faults, { from: getStart(slot - 1), until: getStart(slot + 1) }, slotsPerEpoch * slotMs)
    const all = duties.counts(last)
    const judged = duties.counts(last, (slot) => !hadQuorum(listFaultsNear(slot)), { excludeIncluded: true })
    const slots = Array.from({ length: last - firstEpoch * slotsPerEpoch }, (_, at) => firstEpoch * slotsPerEpoch + at)
    const filled = { included: slots.filter((slot) => blocks.has(slot)).length, due: slots.length }
    const verdict = {
      filled,
      reader,
      read: tap?.read ?? 0,
      unread: tap?.unread ?? 0,
      all,
      judged,
      usage,
      isSoak: faults.length === 0,
    }
    isGood = judge(verdict)

    for (const { type, slot } of judged.missed.slice(0, MAX_LISTED_MISSES)) {
      const why = listFaultsNear(slot).map(formatFault).join('; ') || 'no fault'
      console.log(
        `missed: ${type} of slot ${slot} at ${formatElapsed(getStart(slot))} (${why}). The logs name it ".../${slot}/${type}".`,
      )
    }
  } catch (error) {
    console.log(`The run broke off: ${(signal.reason as Error | undefined)?.message ?? String(error)}`)
  } finally {
    clearTimeout(starting)
    await cluster.stop({ keep: !isGood })
    await injector.close()
    tap?.close()
  }

  const overload = machine?.describeOverload()
  if (!isGood && overload !== undefined) console.log(overload)
  if (!isGood)
    console.log(
      `Logs: ${cluster.folder}: of each operator in operator-N/operator.log, of the chain in chain/beacon.log`,
    )
  return isGood
}

type Verdict = {
  /** Slots with a block, whoever proposed it. If many are empty, the machine was too slow for the chain. */
  readonly filled: Tally
  readonly reader: SignatureReader
  /** Messages with signatures that operators sent. */
  readonly read: number
  readonly unread: number
  readonly all: DutyCounts
  readonly judged: DutyCounts
  readonly usage: readonly Usage[]
  /** Only a long run without faults shows whether descriptors and databases stop growing. */
  readonly isSoak: boolean
}

/** Prints the table. Returns whether each line of it is good. */
function judge({ filled, reader, read, unread, all, judged, usage, isSoak }: Verdict): boolean {
  const summarize = ({ attestations, proposals }: DutyCounts) => ({
    due: attestations.due + proposals.due,
    included: attestations.included + proposals.included,
  })
  const done = summarize(judged)
  const whole = summarize(all)

  const growthRow = (figure: keyof Usage, name: string, isJudged: boolean) => {
    const { before, after, isFlat } = judgeGrowth(usage, figure)
    return [isJudged ? isFlat : undefined, name, `${before} in the second quarter, ${after} in the last`] as const
  }

  const percent = done.due === 0 ? 0 : (100 * done.included) / done.due
  const count = ({ included, due }: { readonly included: number; readonly due: number }): string =>
    `${included} of ${due}`
  const rows: readonly (readonly [good: boolean | undefined, name: string, value: string])[] = [
    [
      reader.violations.length === 0,
      'slashable signatures',
      `${reader.violations.length}, among ${reader.count} different attestations and blocks, sent or on the chain`,
    ],
    [read > 0 && unread === 0, 'sent by operators', `${read} attestations and blocks read, ${unread} not readable`],
    [
      done.due > 0 && done.included >= done.due * MIN_INCLUDED_FRACTION,
      'duties that a quorum could do',
      `${count(done)} on the chain (${percent.toFixed(1)} %)`,
    ],
    [undefined, '  attestations', count(judged.attestations)],
    [undefined, '  blocks', count(judged.proposals)],
    [undefined, 'all duties', count(whole)],
    [undefined, 'sync messages', count(judged.syncMessages)],
    [undefined, 'slots with any block', count(filled)],
    growthRow('memoryMb', 'MB of operator 1 and signer', true),
    growthRow('descriptors', 'their file descriptors', isSoak),
    // The databases grow until pruning begins, so that has to lie within the first quarter, which is not compared.
    growthRow('databasesKb', 'kB of their databases', isSoak && filled.due >= 4 * SLOTS_KEPT),
  ]
  console.log('')
  for (const [good, name, value] of rows)
    console.log(`${good === undefined ? '    ' : good ? 'ok  ' : 'FAIL'} ${name.padEnd(30)} ${value}`)
  for (const violation of reader.violations) console.log(`slashable: ${violation}`)
  return rows.every(([good]) => good !== false)
}
