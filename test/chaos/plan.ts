import { computeThreshold } from '#client/rules/cluster.ts'
import type { Random } from '#test/support/simulation/random.ts'

const MEMBERS = 4
/** This member is never restarted, so that its memory can be measured over the whole run. */
const LASTING = 1
const FIRST_MS = 10_000
/** The time between the starts of two faults. Most faults that stop a member come alone, and some overlap. */
const NEXT_MS = { afterStop: { min: 8_000, max: 60_000 }, otherwise: { min: 2_000, max: 10_000 } } as const

/** A fault of one member, or of the link between two. Times are in ms since the beginning. */
export type Fault = {
  readonly kind: Kind
  readonly members: readonly number[]
  readonly from: number
  readonly until: number
  /** Seconds by which a clock moves, or ms by which a link is slowed. 0 for all others. */
  readonly amount: number
}
export type Kind = keyof typeof KINDS

type Manner = {
  /** How many members have it together. */
  readonly members: 1 | 2
  /** The shortest and the longest duration. */
  readonly durationMs: readonly [number, number]
  /** Whether the fault may keep a member from its duties. A cluster must ride out all others. */
  readonly stops: boolean
  /** Epochs after its end in which the member may still be busy with it. */
  readonly epochsAfter: number
  /** Milliseconds after its end, beside the epochs. */
  readonly msAfter: number
  /** The resource that the fault occupies. A member has one fault on a resource at a time. */
  readonly part: 'process' | 'beacon' | 'execution' | 'link' | 'port'
}

/** The kinds of fault. A killed process has to start, and a member whose clock was wrong may have to skip an epoch. */
const KINDS = {
  killed: { members: 1, durationMs: [2_000, 40_000], stops: true, epochsAfter: 1, msAfter: 20_000, part: 'process' },
  stopped: { members: 1, durationMs: [2_000, 40_000], stops: true, epochsAfter: 1, msAfter: 20_000, part: 'process' },
  'sent signals': {
    members: 1,
    durationMs: [2_000, 10_000],
    stops: false,
    epochsAfter: 0,
    msAfter: 0,
    part: 'process',
  },
  'disk full': {
    members: 1,
    durationMs: [5_000, 40_000],
    stops: true,
    epochsAfter: 1,
    msAfter: 5_000,
    part: 'process',
  },
  paused: { members: 1, durationMs: [1_000, 25_000], stops: true, epochsAfter: 1, msAfter: 2_000, part: 'process' },
  'clock moved': {
    members: 1,
    durationMs: [5_000, 30_000],
    stops: true,
    epochsAfter: 2,
    msAfter: 2_000,
    part: 'process',
  },
  'beacon node restarted': {
    members: 1,
    durationMs: [2_000, 30_000],
    stops: true,
    epochsAfter: 1,
    msAfter: 5_000,
    part: 'beacon',
  },
  'execution client restarted': {
    members: 1,
    durationMs: [2_000, 60_000],
    stops: false,
    epochsAfter: 0,
    msAfter: 0,
    part: 'execution',
  },
  'link cut': { members: 2, durationMs: [2_000, 40_000], stops: true, epochsAfter: 0, msAfter: 15_000, part: 'link' },
  'link slow': { members: 2, durationMs: [10_000, 60_000], stops: false, epochsAfter: 0, msAfter: 0, part: 'link' },
  'flooded by strangers': {
    members: 1,
    durationMs: [10_000, 40_000],
    stops: false,
    epochsAfter: 0,
    msAfter: 0,
    part: 'port',
  },
} as const satisfies Record<string, Manner>
export const ALL_KINDS = Object.keys(KINDS) as readonly Kind[]

/** A clock moves by some seconds, or by more than the minute after which an operator doubts its records. */
const CLOCK_SECONDS = [-90, -20, -5, -2, 2, 5, 20, 90] as const
const SLOW_MS = { min: 10, max: 60 } as const

const getAmount = (kind: Kind, random: Random): number =>
  kind === 'clock moved' ? random.pick(CLOCK_SECONDS) : kind === 'link slow' ? random.int(SLOW_MS.min, SLOW_MS.max) : 0

/** Returns all faults of a run, by their beginning. */
export function planFaults({
  random,
  kinds,
  lengthMs,
}: {
  random: Random
  kinds: readonly Kind[]
  lengthMs: number
}): readonly Fault[] {
  const faults: Fault[] = []
  let from = FIRST_MS

  while (from < lengthMs) {
    const kind = random.pick(kinds)
    const { members: count, durationMs, part, stops } = KINDS[kind]
    const min = kind === 'killed' || kind === 'stopped' ? LASTING + 1 : 1
    const all = Array.from({ length: MEMBERS + 1 - min }, (_, at) => at + min)
    const members = random.shuffle(all).slice(0, count).sort()
    const until = from + random.int(durationMs[0], durationMs[1])
    const fault = { kind, members, from, until, amount: getAmount(kind, random) }
    const isFree = faults.every(
      (fault) =>
        KINDS[fault.kind].part !== part || String(fault.members) !== String(members) || getEnd(fault, 0) < from,
    )
    if (isFree && until < lengthMs) faults.push(fault)

    const next = stops ? NEXT_MS.afterStop : NEXT_MS.otherwise
    from += random.int(next.min, next.max)
  }

  return faults
}

/** Returns when the member is well again. */
function getEnd({ kind, until, amount }: Fault, epochMs: number): number {
  const { epochsAfter, msAfter } = KINDS[kind]
  // After a clock was ahead, its member has to wait until the others have come there.
  return until + epochsAfter * epochMs + msAfter + (kind === 'clock moved' ? Math.max(0, amount) * 1_000 : 0)
}

/** Returns the faults that keep members from duties at some time in a span. */
export function findFaultsIn(
  faults: readonly Fault[],
  span: { readonly from: number; readonly until: number },
  epochMs: number,
) {
  return faults.filter(
    (fault) => KINDS[fault.kind].stops && fault.from < span.until && getEnd(fault, epochMs) > span.from,
  )
}

const QUORUMS = Array.from({ length: 2 ** MEMBERS }, (_, set) =>
  Array.from({ length: MEMBERS }, (__, at) => at + 1).filter((member) => set & (1 << (member - 1))),
).filter((set) => set.length >= computeThreshold(MEMBERS))

/** Returns whether a quorum had no such fault, and no two members of it had one between them. */
export function hadQuorum(faults: readonly Fault[]): boolean {
  return QUORUMS.some((quorum) => faults.every(({ members }) => !members.every((member) => quorum.includes(member))))
}
