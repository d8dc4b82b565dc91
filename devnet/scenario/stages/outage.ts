import { fetchStatus, type Operator, startOperator } from '../operators.ts'
import { until } from '../wait.ts'
import { listBlockLeaders } from '../watch/leaders.ts'
import type { DutyResults, OnEthereum, Stage, WithPools } from '../world.ts'

/** Attestations that must have been due for every pool before a member is killed, and before the stage ends. */
const ATTESTATIONS_BEFORE_KILL = 3
const MIN_ATTESTATIONS = 10
/**
 * How long to wait for a block proposal of one of the pools. The preferred victim is the leader of that proposal: the
 * cluster member that is first in line to build the block.
 */
const WAIT_FOR_BLOCK_EPOCHS = 4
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
 * Returns the operator that is first in line to build the next block of one of the pools, skipping blocks that the
 * leaving operator leads. Undefined if there is no such block in this epoch or the next.
 */
async function findNextBlockLeader({
  beacon,
  pools,
  operators,
  slotsPerEpoch,
  leaver,
}: WithPools): Promise<Operator | undefined> {
  const head = (await beacon.header('head'))?.slot ?? 0
  // The duties of later epochs are not known yet.
  const epoch = Math.floor(head / slotsPerEpoch)
  const proposers = (await Promise.all([beacon.proposers(epoch), beacon.proposers(epoch + 1)])).flat()
  const leaders = listBlockLeaders(
    pools,
    proposers.filter(({ slot }) => slot >= head + SLOTS_TO_KILL),
  )
  const leader = leaders.find((leader) => !leaver.producerIds.includes(leader))
  return operators.find(({ producerIds }) => producerIds.some((id) => id === leader))
}

/** Returns an operator that is a member of some cluster. It is the victim if no pool proposes a block in time. */
function findSeatedOperator({ pools, operators, leaver }: WithPools): Operator | undefined {
  const seated = new Set(pools.flatMap(({ members }) => members))
  return operators.find((operator) => operator !== leaver && operator.producerIds.some((id) => seated.has(id)))
}

async function readProgress(
  world: WithPools,
): Promise<{ readonly head: number; readonly minDue: number; readonly line: string }> {
  const head = (await world.beacon.header('head'))?.slot ?? 0
  const { attestations, proposals, attestationsByValidator } = world.duties.counts(head)
  const minDue = Math.min(
    ...world.pools.map(({ validatorIndex }) => attestationsByValidator.get(validatorIndex)?.due ?? 0),
  )
  const line = `attestations ${attestations.included}/${attestations.due}  proposals ${proposals.included}/${proposals.due}`
  return { head, minDue, line }
}

/**
 * The stage of the devnet scenario that tests fault tolerance: the validators have to go on with their duties while one
 * member of a cluster is killed and restarted.
 */
export const dutiesStage: Stage<WithPools, DutyResults> = {
  name: 'duties go on, one operator is killed',
  timeoutSeconds: 220,
  async run(world, signal) {
    const { slotsPerEpoch } = world
    const waitForAttestations = (attestations: number) =>
      until(async () => {
        const { minDue, line } = await readProgress(world)
        world.screen.status(line)
        return minDue >= attestations ? true : undefined
      }, signal)
    await waitForAttestations(ATTESTATIONS_BEFORE_KILL)

    const lastSlotToWait = (await readProgress(world)).head + WAIT_FOR_BLOCK_EPOCHS * slotsPerEpoch
    const victim = await until(async () => {
      const { head, line } = await readProgress(world)
      world.screen.status(`${line}  the leader of the next block will be killed`)
      return (await findNextBlockLeader(world)) ?? (head >= lastSlotToWait ? findSeatedOperator(world) : undefined)
    }, signal)
    const before = await fetchRoundChanges(world)
    const killedAt = (await readProgress(world)).head
    victim.process?.signal('SIGKILL')
    victim.state = 'killed'
    let changes = 0
    await until(async () => {
      const { head, line } = await readProgress(world)
      changes = Math.max(changes, countRoundChangesSince(before, await fetchRoundChanges(world)))
      world.screen.status(`${line}  ${victim.name} is dead, ${changes} decided by round change`)
      const epochs = (head - killedAt) / slotsPerEpoch
      const awaitsRoundChange =
        world.profile.requiresRoundChange && changes === 0 && epochs < WAIT_FOR_ROUND_CHANGE_EPOCHS
      return epochs >= DEAD_EPOCHS && !awaitsRoundChange ? true : undefined
    }, signal)
    startOperator(victim, world.network, world)
    await until(async () => {
      world.screen.status(`${(await readProgress(world)).line}  ${victim.name} restarts`)
      return (await fetchStatus(victim))?.ready ? true : undefined
    }, signal)
    await waitForAttestations(MIN_ATTESTATIONS)
    const { line } = await readProgress(world)
    const summary = `${line.replace('  ', ', ')}, ${changes} by round change`
    return { added: { operatorKilled: victim.name, roundChangesWhileKilled: changes }, summary }
  },
}
