// An adversary that searches. Its members run the shipped code, and a strategy changes what they
// send, to whom, and when. A seed fixes the whole search, and one strategy holds for a whole run.
import type { Peers } from '#operator/ports/peers.ts'
import { Random } from '../random.ts'
import type { Scheduler } from '../scheduler.ts'

/** What an adversary can choose from in a protocol. */
export type Space = {
  /** The kinds of messages, each with what can be sent instead, besides `real` and `nothing`. */
  readonly forgeries: Readonly<Record<string, readonly string[]>>
  /** The names of the protocol's timers. */
  readonly timers: readonly string[]
  /** Milliseconds before or after a timer within which a message counts as near it. */
  readonly nearMs: number
  /** Choices other than messages, each with its options. The first option is the honest one. */
  readonly traits: Readonly<Record<string, readonly string[]>>
}

/** What is sent instead of a message. With a timer, it is held back until `offsetMs` after it. */
export type Action = { readonly content: string; readonly timer?: string; readonly offsetMs?: number }
/** The first `split` honest members get one thing, and the others another. */
export type Rule = { readonly split: number; readonly first: Action; readonly others: Action }
/** Kinds without a rule, and traits without a choice, are honest. */
export type Strategy = {
  readonly rules: Readonly<Record<string, Rule>>
  readonly traits: Readonly<Record<string, string>>
}

export const HONEST: Strategy = { rules: {}, traits: {} }
export const REAL: Action = { content: 'real' }
export const NOTHING: Action = { content: 'nothing' }
export const toAll = (action: Action): Rule => ({ split: 0, first: action, others: action })

/** The honest members of the largest cluster, if one member is faulty. */
const MAX_SPLIT = 15

function drawAction(space: Space, kind: string, random: Random): Action {
  const content = random.pick(['real', 'real', 'nothing', ...(space.forgeries[kind] ?? [])])
  if (content === 'nothing' || random.chance(0.4)) return { content }
  return { content, timer: random.pick(space.timers), offsetMs: random.int(-space.nearMs, space.nearMs) }
}

/** Returns a strategy that differs in one choice. */
function mutate(strategy: Strategy, space: Space, random: Random): Strategy {
  const traits = Object.entries(space.traits)

  if (traits.length > 0 && random.chance(0.3)) {
    const [name, options] = random.pick(traits)
    return { ...strategy, traits: { ...strategy.traits, [name]: random.pick(options) } }
  }

  const kind = random.pick(Object.keys(space.forgeries))
  const rule = strategy.rules[kind] ?? toAll(REAL)
  const action = drawAction(space, kind, random)
  const split = random.int(1, MAX_SPLIT)
  const changed = random.pick([
    toAll(action),
    { ...rule, split },
    { ...rule, split, first: action },
    { ...rule, others: action },
  ])
  return { ...strategy, rules: { ...strategy.rules, [kind]: changed } }
}

export type Finding = { readonly strategy: Strategy; readonly damage: number }

/** The best strategies, from which the next ones are made. */
const MAX_PARENTS = 4

/**
 * Tries the known attacks, and then `steps` mutations of the best strategies so far. Returns all
 * findings, the worst first. Part of the worst damage is luck: measure it again with other seeds.
 */
export async function search(options: {
  readonly space: Space
  readonly known: readonly Strategy[]
  readonly steps: number
  readonly seed: number
  readonly measure: (strategy: Strategy) => Promise<number>
}): Promise<readonly Finding[]> {
  const { space, known, steps, seed, measure } = options
  const random = new Random(seed)
  const findings: Finding[] = []

  const attempt = async (strategy: Strategy): Promise<void> => {
    // A newer strategy ranks before an equally good one, so that the search can cross plateaus.
    findings.unshift({ strategy, damage: await measure(strategy) })
    findings.sort((a, b) => b.damage - a.damage)
  }

  for (const strategy of known) await attempt(strategy)

  for (let step = 0; step < steps; step++) {
    let { strategy } = random.pick(findings.slice(0, MAX_PARENTS))
    for (let changes = random.int(1, 3); changes > 0; changes--) strategy = mutate(strategy, space, random)
    await attempt(strategy)
  }

  return findings
}

/** What the adversary knows about a message of one of its members. */
export type Intercepted = {
  readonly kind: string
  /** Returns when a timer of the message's duty fires, on the scheduler's clock. */
  getTimerTime(timer: string): number
  /** Returns the messages that are sent as a forgery. */
  forge(name: string): readonly Uint8Array[]
}

/** Returns the network of a faulty member. The faulty members get each other's messages unchanged. */
export function createByzantineNetwork(
  network: Peers,
  options: {
    readonly strategy: Strategy
    readonly scheduler: Scheduler
    readonly honest: readonly number[]
    readonly intercept: (bytes: Uint8Array) => Intercepted
  },
): Peers {
  const { strategy, scheduler, honest, intercept } = options

  const send: Peers['send'] = (to, channel, bytes, sendOptions) => {
    const message = intercept(bytes)
    const rule = strategy.rules[message.kind]
    if (rule === undefined || !honest.includes(to)) return network.send(to, channel, bytes, sendOptions)

    const { content, timer, offsetMs = 0 } = honest.indexOf(to) < rule.split ? rule.first : rule.others
    if (content === 'nothing') return

    const sent = content === 'real' ? [bytes] : message.forge(content)
    const time = timer === undefined ? scheduler.now : message.getTimerTime(timer) + offsetMs
    scheduler.at(Math.max(scheduler.now, time), () => {
      for (const frame of sent) network.send(to, channel, frame, sendOptions)
    })
  }

  return { ...network, send }
}

/** Returns a readable description of a strategy. */
export function describeStrategy({ rules, traits }: Strategy): string {
  const describeAction = ({ content, timer, offsetMs = 0 }: Action): string =>
    timer === undefined ? content : `${content} ${Math.abs(offsetMs)} ms ${offsetMs < 0 ? 'before' : 'after'} ${timer}`
  const sent = Object.entries(rules).map(([kind, { split, first, others }]) =>
    split === 0
      ? `${kind}: ${describeAction(others)}`
      : `${kind}: ${describeAction(first)} to ${split}, ${describeAction(others)} to the others`,
  )
  return [...Object.entries(traits).map(([name, choice]) => `${name}: ${choice}`), ...sent].join('; ') || 'honest'
}
