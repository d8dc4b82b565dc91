import type { Departure, DutyResults, OnEthereum, Stage, WithPools } from '../context.ts'
import { fetchStatus, type Operator, startOperator } from '../operators.ts'
import { getWatchedOperator } from '../report/addresses.ts'
import { until } from '../wait.ts'
import { listBlockLeaders } from '../watch/leaders.ts'
import { describeAttestation } from './attestation.ts'

type Context = WithPools & Partial<Departure>

/**
 * How long to wait for a block proposal of one of the pools. The preferred victim is the leader of that proposal: the
 * cluster member that is first in line to build the block.
 */
const WAIT_FOR_BLOCK_EPOCHS = 7
/**
 * The killed operator stays down for `DEAD_EPOCHS`. If the profile requires a QBFT round change (a change of leader)
 * and none has happened by then, it stays down for up to `WAIT_FOR_ROUND_CHANGE_EPOCHS`.
 */
const DEAD_EPOCHS = 4
const WAIT_FOR_ROUND_CHANGE_EPOCHS = 12
/** Slots between choosing the victim and being sure that it is dead. */
const SLOTS_TO_KILL = 2

/**
 * Returns how many duties each operator saw decided by round change. Leaves out operators that do
 * not answer.
 */
async function fetchRoundChanges({ operators }: OnEthereum): Promise<ReadonlyMap<string, number>> {
  const statuses = await Promise.all(
    operators.map(async (operator) => [operator.name, await fetchStatus(operator)] as const),
  )
  return new Map(
    statuses.flatMap(([name, status]) => (status === undefined ? [] : [[name, status.roundChanges] as const])),
  )
}

/**
 * Returns a lower bound for the duties that were decided by round change since `before`. All members of a cluster count
 * the same duty, so a sum would count it several times. The result is the largest increase at any one operator.
 */
function countRoundChangesSince(before: ReadonlyMap<string, number>, now: ReadonlyMap<string, number>): number {
  return Math.max(0, ...[...now].map(([name, count]) => count - (before.get(name) ?? count)))
}

/**
 * Returns the operators that may be killed: those with a seat, except the leaving operator and the operator whose status
 * page the user watches. Those that share a pool with the watched operator come first, because its page shows them.
 */
function listCandidates({ pools, operators, leaver }: Context): readonly Operator[] {
  const watched = getWatchedOperator(operators)
  const listPools = ({ producerIds }: Operator) =>
    pools.filter(({ members }) => producerIds.some((id) => members.includes(id)))
  const seated = operators.filter(
    (operator) => operator !== leaver && operator !== watched && listPools(operator).length > 0,
  )
  const visible = seated.filter((operator) => listPools(operator).some((pool) => listPools(watched).includes(pool)))
  return [...new Set([...visible, ...seated])]
}

/**
 * Returns the candidate that is first in line to build the next block of one of the pools. Undefined if no candidate
 * leads a block in this epoch or the next.
 */
async function findNextBlockLeader(context: Context): Promise<Operator | undefined> {
  const { beacon, pools, slotsPerEpoch } = context
  const head = (await beacon.header('head'))?.slot ?? 0
  // The duties of later epochs are not known yet.
  const epoch = Math.floor(head / slotsPerEpoch)
  const proposers = (await Promise.all([beacon.proposers(epoch), beacon.proposers(epoch + 1)])).flat()
  const leaders = listBlockLeaders(
    pools,
    proposers.filter(({ slot }) => slot >= head + SLOTS_TO_KILL),
  )
  const candidates = listCandidates(context)
  return leaders.flatMap((leader) => candidates.filter(({ producerIds }) => producerIds.includes(leader)))[0]
}

const getHeadSlot = ({ heads }: Context): number => heads.latest?.slot ?? 0

function chooseVictim(context: Context, signal: AbortSignal): Promise<Operator> {
  const lastSlotToWait = getHeadSlot(context) + WAIT_FOR_BLOCK_EPOCHS * context.slotsPerEpoch
  return until(async () => {
    if (!context.profile.killsBlockLeader || getHeadSlot(context) > lastSlotToWait) return listCandidates(context)[0]
    context.screen.status('waiting for a block of one of the pools, whose leader will be killed')

    // Duties count only from some epochs after the activation, and this block must count.
    const isCounting = context.duties.counts(getHeadSlot(context)).attestations.due > 0
    return isCounting ? findNextBlockLeader(context) : undefined
  }, signal)
}

/**
 * The stage of the devnet scenario that tests fault tolerance: the validators have to go on with their duties while one
 * member of a cluster is killed and restarted.
 */
export const outageStage: Stage<Context, DutyResults> = {
  name: 'one operator is killed, the rest go on',
  timeoutSeconds: 220,
  async run(context, signal) {
    const { slotsPerEpoch, screen, profile } = context
    const victim = await chooseVictim(context, signal)
    const pool = context.pools.find(({ members }) => victim.producerIds.some((id) => members.includes(id)))
    if (pool === undefined) throw new Error(`expected ${victim.name} to have a seat`)

    const before = await fetchRoundChanges(context)
    const killedAt = getHeadSlot(context)
    victim.process?.signal('SIGKILL')
    victim.state = 'killed'

    let changes = 0
    const attestation = await until(async () => {
      changes = Math.max(changes, countRoundChangesSince(before, await fetchRoundChanges(context)))

      const included = describeAttestation(context, pool, killedAt + SLOTS_TO_KILL)
      screen.status(`${victim.name} is down; attestation: ${included ?? 'waiting for the next one'}`)

      const epochs = (getHeadSlot(context) - killedAt) / slotsPerEpoch
      const awaitsRoundChange = profile.requiresRoundChange && changes === 0 && epochs < WAIT_FOR_ROUND_CHANGE_EPOCHS
      return epochs >= DEAD_EPOCHS && !awaitsRoundChange ? included : undefined
    }, signal)

    screen.status(`${victim.name} restarts`)
    startOperator(victim, context.network, context)
    await until(async () => ((await fetchStatus(victim))?.ready ? true : undefined), signal)
    return {
      added: { operatorKilled: victim.name, roundChangesWhileKilled: changes },
      summary: `${attestation}; ${victim.name} is back`,
    }
  },
}
