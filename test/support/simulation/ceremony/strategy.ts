import type { ProducerId } from '#common/ids.ts'
import type { Waits } from '#operator/ceremonies/attempts.ts'
import type { Random } from '../random.ts'

/** What the adversary can see happen in an attempt. `proposal` is each one of an honest leader. */
const EVENTS = ['start', 'gathered', 'dealing', 'proposal'] as const
export type Event = (typeof EVENTS)[number]

const DEALING_FLAWS = ['none', 'leaves out', 'bad share', 'bad proof', 'other secret', 'no point'] as const
const PROPOSALS = ['none', 'own dealings', 'two values', 'one dealing repeated', 'unknown dealings'] as const

export type Action =
  /** Key 0 is the one that the member deals and complains with. */
  | { readonly kind: 'join'; readonly key: 0 | 1 | 2 | 'no point' }
  | { readonly kind: 'dealing'; readonly flaw: (typeof DEALING_FLAWS)[number]; readonly victims: readonly ProducerId[] }
  /** A complaint about an accomplice is true if that one has dealt a bad share to this member. */
  | { readonly kind: 'complaint'; readonly about: 'accomplice' | 'honest dealer' | 'unknown dealing' }

/** What one Byzantine member sends, to whom, and how many slots after which event. */
export type Move = {
  readonly by: ProducerId
  readonly action: Action
  readonly to: readonly ProducerId[]
  readonly after: Event
  readonly slots: number
}

/** The Byzantine members stay silent until a time of their choice, in an attempt that cannot end without them. */
type Ambush = {
  /** Selects the attempt: the one that can end without so many members. */
  readonly spareMembers: number
  /** They make no move until so many slots before the attempt's end. */
  readonly slotsBeforeEnd: number
  /** Honest members that are down for a while. The attackers cannot cause that, but they can wait for it. */
  readonly outage?: { readonly members: readonly ProducerId[]; readonly slotsBeforeEnd: number; readonly slots: number }
}

/** All that the Byzantine members do. */
export type Strategy = {
  readonly moves: readonly Move[]
  /** What a Byzantine leader proposes. */
  readonly proposal: (typeof PROPOSALS)[number]
  /** The members that get their votes for each proposal. */
  readonly votesTo: readonly ProducerId[]
  /** The members that get no proposal of a Byzantine leader. */
  readonly proposalHiddenFrom?: readonly ProducerId[]
  /** If set, they prove their shares to these members, and publish the result as soon as they can. */
  readonly sharesTo?: readonly ProducerId[]
  readonly ambush?: Ambush
}

export type Setting = {
  readonly random: Random
  readonly waits: Waits
  readonly byzantine: readonly ProducerId[]
  /** The honest producers that deal, and those that get a share. */
  readonly dealers: readonly ProducerId[]
  readonly receivers: readonly ProducerId[]
}

const listHonest = ({ dealers, receivers }: Setting): readonly ProducerId[] => [...new Set([...dealers, ...receivers])]
const sample = (random: Random, ids: readonly ProducerId[], count: number): readonly ProducerId[] =>
  random.shuffle(ids).slice(0, count)

/** Returns some honest producers. One, and all but a few, are the sets that divide a quorum. */
function drawAudience(setting: Setting): readonly ProducerId[] {
  const { random, dealers, receivers } = setting
  const ids = random.pick([listHonest(setting), dealers, receivers])
  return sample(random, ids, random.pick([1, 1, 5, 6, 10, ids.length - 1, ids.length, random.int(1, ids.length)]))
}

/** Returns a time near the end of a wait, for a member that has started first or last. */
function drawSlots({ random, waits }: Setting): number {
  const { early, join, complaint } = waits
  const timer = random.pick([0, 0, early, 2 * early, join, join + early, complaint, join + complaint])
  return Math.max(0, timer + random.pick([0.1, 0.4, 1]) * (2 * random.next() - 1))
}

function drawAction(setting: Setting): Action {
  const { random, byzantine, receivers } = setting
  const kind = random.pick(['join', 'join', 'dealing', 'dealing', 'complaint'] as const)
  if (kind === 'join') return { kind, key: random.pick([0, 0, 0, 1, 2, 'no point'] as const) }
  if (kind === 'complaint')
    return { kind, about: random.pick(['accomplice', 'honest dealer', 'unknown dealing'] as const) }

  const victims = sample(random, random.chance(0.2) ? byzantine : receivers, random.int(1, 5))
  return { kind, flaw: random.pick(DEALING_FLAWS), victims }
}

function drawMove(setting: Setting): Move {
  const { random, byzantine } = setting
  return {
    by: random.pick(byzantine),
    action: drawAction(setting),
    to: drawAudience(setting),
    after: random.pick(EVENTS),
    slots: drawSlots(setting),
  }
}

const JOIN = { kind: 'join', key: 0 } as const

/** Returns the moves of members that join as honest ones do, and then deal to all. */
function joinAndDeal(setting: Setting, members: readonly ProducerId[], dealing: Action): readonly Move[] {
  const to = listHonest(setting)
  return members.flatMap((by): Move[] => [
    { by, action: JOIN, to, after: 'start', slots: 0 },
    { by, action: dealing, to, after: 'dealing', slots: 0 },
  ])
}

/** Returns a strategy that completes the ceremony, and keeps the agreement from the victims. */
function completeWithout(setting: Setting, victims: readonly ProducerId[], moves: readonly Move[]): Strategy {
  return {
    moves,
    proposal: 'own dealings',
    votesTo: setting.receivers.filter((id) => !victims.includes(id)),
    proposalHiddenFrom: victims,
    sharesTo: listHonest(setting),
  }
}

const GOOD_DEALING = { kind: 'dealing', flaw: 'none', victims: [] } as const
/** The agreement ends within so many slots after the complaint window. */
const AGREEMENT_SLOTS = 4
/** Slots from the end of the honest members' wait until the victims return: at once, or five minutes before finality. */
const RETURN_SLOTS = [6, 44]
/** 14 and 50 minutes on mainnet: longer than a result takes to become final, and shorter than the complaint window. */
const BRIDGED_OUTAGE_SLOTS = [70, 250]
/** Six minutes and half an hour on mainnet. */
const OUTAGE_SLOTS = [30, 150]

/** Returns a strategy whose result comes as late as it can, after an outage that outlasts the wait for the victims. */
function completeAtTheEnd(setting: Setting, joining: readonly ProducerId[]): Strategy {
  const { random, waits, byzantine, receivers } = setting
  const absent = byzantine.length - joining.length
  const victims = sample(random, receivers, Math.max(0, joining.length - 1))
  const agreement = waits.complaint + AGREEMENT_SLOTS
  return {
    ...completeWithout(setting, victims, joinAndDeal(setting, joining, GOOD_DEALING)),
    ambush: {
      spareMembers: victims.length + absent,
      slotsBeforeEnd: agreement + waits.complaint + (absent === 0 ? 0 : waits.join),
      outage: { members: victims, slotsBeforeEnd: agreement + 1, slots: waits.complaint + random.pick(RETURN_SLOTS) },
    },
  }
}

/** Attacks that have broken earlier rules. The search starts from them. */
export const ATTACKS = {
  /** Ten dealers see all joins and deal at once. The others wait, and a dealing that leaves members out fills the gap. */
  'timed join'(setting: Setting): Strategy {
    const { random, waits, byzantine, dealers, receivers } = setting
    const [by, ...others] = byzantine as [ProducerId, ...ProducerId[]]
    const dealing = {
      kind: 'dealing',
      flaw: 'leaves out',
      victims: sample(random, receivers, receivers.length - 10),
    } as const
    const moves: Move[] = [
      { by, action: JOIN, to: sample(random, dealers, 10), after: 'gathered', slots: 0.25 },
      { by, action: dealing, to: receivers, after: 'dealing', slots: 0 },
      { by, action: JOIN, to: receivers, after: 'gathered', slots: waits.join - 0.3 },
    ]
    return { moves: [...moves, ...joinAndDeal(setting, others, dealing)], proposal: 'own dealings', votesTo: receivers }
  },
  /** The same, where dealers pass joins on: those that are to wait get another key first. */
  'two joins'(setting: Setting): Strategy {
    const { random, byzantine, dealers, receivers } = setting
    const [by, ...others] = byzantine as [ProducerId, ...ProducerId[]]
    const quick = sample(random, dealers, 10)
    const slow = dealers.filter((id) => !quick.includes(id))
    const dealing = {
      kind: 'dealing',
      flaw: 'leaves out',
      victims: sample(random, receivers, random.int(1, 5)),
    } as const
    const moves: Move[] = [
      {
        by,
        action: { kind: 'join', key: random.pick([1, 'no point'] as const) },
        to: slow,
        after: 'gathered',
        slots: 0.25,
      },
      { by, action: JOIN, to: quick, after: 'gathered', slots: 0.25 },
    ]
    return { moves: [...moves, ...joinAndDeal(setting, others, dealing)], proposal: 'own dealings', votesTo: receivers }
  },
  /** A leader proposes what members would accept, and their signers would not. */
  'false proposal'(setting: Setting): Strategy {
    const moves = joinAndDeal(setting, setting.byzantine, GOOD_DEALING)
    return { moves, proposal: 'one dealing repeated', votesTo: setting.receivers }
  },
  /** Dealers keep a bad share from its receiver, and propose their dealings. */
  'hidden bad share'(setting: Setting): Strategy {
    const { random, byzantine, receivers } = setting
    const victims = sample(random, receivers, random.int(1, 5))
    const moves = joinAndDeal(setting, byzantine, { kind: 'dealing', flaw: 'bad share', victims })
    const hide = (move: Move): Move =>
      move.action === JOIN ? move : { ...move, to: move.to.filter((id) => !victims.includes(id)) }
    return { moves: moves.map(hide), proposal: 'own dealings', votesTo: receivers }
  },
  /** Members use up their complaints at all members but one, and then convict their accomplices there. */
  'split conviction'(setting: Setting): Strategy {
    const { random, byzantine, receivers } = setting
    const complaints = random.shuffle(receivers).flatMap((witness, at): Move[] => {
      const by = byzantine[at]
      if (by === undefined) return []

      const others = receivers.filter((id) => id !== witness)
      const junk: Move = {
        by,
        action: { kind: 'complaint', about: 'unknown dealing' },
        to: others,
        after: 'dealing',
        slots: 0.2,
      }
      return [
        junk,
        junk,
        { by, action: { kind: 'complaint', about: 'accomplice' }, to: [witness], after: 'dealing', slots: 0.6 },
      ]
    })
    const dealing = { kind: 'dealing', flaw: 'bad share', victims: byzantine } as const
    return { moves: [...joinAndDeal(setting, byzantine, dealing), ...complaints], proposal: 'none', votesTo: [] }
  },
  /**
   * The last joins make all dealers deal, and are timed so that the victims go down just before the agreement. The
   * others wait for the victims in vain, and the result lands in the attempt's last blocks.
   */
  'last block'(setting: Setting): Strategy {
    return completeAtTheEnd(setting, setting.byzantine)
  },
  /** The same, but one attacker never joins. So the restarted victims wait for it before they deal again. */
  'restart at the end'(setting: Setting): Strategy {
    return completeAtTheEnd(setting, setting.byzantine.slice(0, -1))
  },
  /** The victims go down just before the agreement, and the attackers publish the result as soon as they can. */
  'outage from the agreement'(setting: Setting): Strategy {
    const { random, waits, byzantine, receivers } = setting
    const spareMembers = Math.max(0, byzantine.length - random.int(1, 2))
    const victims = sample(random, receivers, spareMembers)
    const agreement = 2 * waits.complaint
    return {
      ...completeWithout(setting, victims, joinAndDeal(setting, byzantine, GOOD_DEALING)),
      ambush: {
        spareMembers,
        slotsBeforeEnd: agreement + waits.complaint,
        outage: { members: victims, slotsBeforeEnd: agreement + 1, slots: random.pick(BRIDGED_OUTAGE_SLOTS) },
      },
    }
  },
  /** The last joins start the complaint window when some members have just gone down, and those get bad shares. */
  'bad share in an outage'(setting: Setting): Strategy {
    const { random, waits, byzantine, receivers } = setting
    const spareMembers = byzantine.length - 1
    const victims = sample(random, receivers, spareMembers)
    const moves = joinAndDeal(setting, byzantine, { kind: 'dealing', flaw: 'bad share', victims })
    const slots = random.pick(OUTAGE_SLOTS)
    const slotsBeforeEnd = slots + waits.join + 2 * waits.complaint
    return {
      ...completeWithout(setting, victims, moves),
      ambush: { spareMembers, slotsBeforeEnd, outage: { members: victims, slotsBeforeEnd: slotsBeforeEnd + 1, slots } },
    }
  },
} as const

export type Attack = keyof typeof ATTACKS

/** Changes one part of a strategy: what is sent, to whom, or when. */
export function mutate(setting: Setting, strategy: Strategy): Strategy {
  const { random } = setting
  const { moves, ambush } = strategy
  const fresh = drawMove(setting)
  const at = random.int(0, Math.max(0, moves.length - 1))
  const change = (part: Partial<Move>): Strategy => ({
    ...strategy,
    moves: moves.toSpliced(at, 1, { ...(moves[at] ?? fresh), ...part }),
  })
  return random.pick([
    { ...strategy, moves: [...moves, fresh] },
    { ...strategy, moves: [...moves, fresh] },
    { ...strategy, moves: moves.toSpliced(at, 1) },
    { ...strategy, proposal: random.pick(PROPOSALS) },
    { ...strategy, votesTo: random.chance(0.5) ? [] : fresh.to },
    { ...strategy, proposalHiddenFrom: fresh.to },
    { ...strategy, sharesTo: random.chance(0.8) ? listHonest(setting) : fresh.to },
    ...(ambush ? [{ ...strategy, ambush: { ...ambush, slotsBeforeEnd: ambush.slotsBeforeEnd + random.next() } }] : []),
    change({ action: fresh.action }),
    change({ to: fresh.to }),
    change({ slots: fresh.slots }),
    change({ after: fresh.after, slots: fresh.slots }),
  ])
}
