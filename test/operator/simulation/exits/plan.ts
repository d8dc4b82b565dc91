import { faultsOf } from '../../../../client/cluster.ts'
import type { ProducerId } from '../../../../client/ids.ts'
import type { Random } from '../random.ts'

/** Epochs between two proofs of a balance: `countInterval`. */
export const INTERVAL = 4
/** A sync committee's time, 27 hours on mainnet. */
const COMMITTEE_EPOCHS = 5
const NEVER = Number.POSITIVE_INFINITY
/** Epochs after which an idle cluster may serve one. */
const SERVED_AGAIN = 16
/** Epochs of a schedule, unless the pool is asked to exit before. */
export const EPOCHS = 44

/**
 * What a pool goes through. storms: its members crash, and the network loses their messages, up to three fifths of the time. committee:
 * the beacon chain draws the validator for a sync committee, whose duties nobody does. leak: the chain does not finalize, and nobody
 * earns. withdrawal: stakers take ETH out of the pool, which the beacon chain pays late. silent: more members than f are gone for good. stuck: the members serve the pool, but the next cluster never takes its key.
 */
export type Fate = 'storms' | 'committee' | 'leak' | 'withdrawal' | 'silent' | 'stuck'
const FATES: readonly Fate[] = ['storms', 'storms', 'committee', 'leak', 'withdrawal', 'silent', 'silent', 'stuck']

/**
 * Parts per million that a validator's balance changes by in an epoch, as on mainnet in a day of four epochs: 82 earned, 45 lost while
 * absent, 300 lost in a sync committee.
 */
const [EARNED, ABSENT, COMMITTEE] = [20, -11, -75]

export type Plan = {
  readonly fate: Fate
  /** What happens to the balance in each epoch, in parts per million. */
  readonly changes: readonly number[]
  /** When stakers ask for ETH that the pool has to give. */
  readonly withdrawalIn: number
  /** From which epoch on more than f members are gone. */
  readonly silentFrom: number
  /** Producers that do no upkeep. The first wants a served pool to exit, and an idle one to stay. Up to f of its members are among them. */
  readonly liars: readonly ProducerId[]
  /** Producers whose machines are gone from `silentFrom` on. */
  readonly gone: readonly ProducerId[]
  /** Slots by which nodes lag behind, and blocks that a transaction waits for, at the most. */
  readonly lag: number
  /** Chance that an operator is down in an epoch. */
  readonly downtime: number
  /** Chance that a slot has no block. */
  readonly missed: number
}

type PlanOptions = { readonly seed: number; readonly members: readonly ProducerId[]; readonly producers: readonly ProducerId[] }

/** Draws what happens to a pool. Schedules take turns with the fates. */
export function drawPlan(random: Random, { seed, members, producers }: PlanOptions): Plan {
  const fate = FATES[seed % FATES.length] ?? 'storms'
  const silentFrom = fate === 'silent' ? random.int(0, 8) : NEVER
  const absent = absences(random, fate === 'storms' ? 0.6 : 0.25)
  const committeeFrom = fate === 'committee' ? random.int(2, EPOCHS - COMMITTEE_EPOCHS) : NEVER
  const f = faultsOf(members.length)
  const [within, others] = [random.shuffle(members), random.shuffle(producers.filter((id) => !members.includes(id)))]
  const liars = [...within.splice(0, random.int(0, f)), ...others.slice(0, random.int(0, f))]
  // With a liar's help, a cluster that serves an epoch now and then keeps its pool: decision 0029.
  const servedAgain = liars.length === 0 ? random.int(0, SERVED_AGAIN - 1) : NEVER
  const changes = Array.from({ length: EPOCHS }, (_, epoch) => {
    if (epoch >= committeeFrom && epoch < committeeFrom + COMMITTEE_EPOCHS) return COMMITTEE
    if (epoch >= silentFrom) return epoch % SERVED_AGAIN === servedAgain ? EARNED : ABSENT
    if (absent.has(epoch)) return ABSENT
    return fate === 'leak' ? 0 : EARNED
  })
  return {
    fate,
    changes,
    withdrawalIn: fate === 'withdrawal' ? random.int(1, EPOCHS / 2) : NEVER,
    silentFrom,
    liars,
    gone: fate === 'silent' ? within.slice(0, random.int(f + 1 - (members.length - within.length), within.length)) : [],
    lag: random.int(0, 3),
    downtime: random.next() * 0.4,
    missed: random.next() * 0.2,
  }
}

/** Draws epochs without duties. They come in a row, and are at most `share` of any four intervals. */
function absences(random: Random, share: number): ReadonlySet<number> {
  const window = 4 * INTERVAL
  const absent = new Set<number>()
  for (let epoch = 0, isAbsent = false; epoch < EPOCHS; epoch++) {
    isAbsent = random.chance(isAbsent ? 0.9 : 0.5)
    const before = [...absent].filter((one) => one > epoch - window).length
    if (isAbsent && before + 1 <= share * window) absent.add(epoch)
  }
  return absent
}
