import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { parseEther } from 'ethers'
import { type Operator, startOperator } from '#devnet/scenario/operators.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'

const NODE_OPTIONS = `--import=${import.meta.resolve('../support/processes/cut-circuits.ts')}`

/** Returns the slots in which an operator has chosen the block of one of these leaders. */
function listTurns({ dataDir }: Operator, leaders: readonly Operator[]): readonly number[] {
  const lines = readFileSync(join(dataDir, 'operator.log'), 'utf8').match(/^.*"block chosen".*\n/gm) ?? []
  return lines
    .map((line): { readonly duty: string; readonly builtBy: number } => JSON.parse(line))
    .filter(({ builtBy }) => leaders.some(({ producerId }) => producerId === builtBy))
    .map(({ duty }) => Number(duty.split('/')[1]))
}

it('a cluster whose circuits lose all messages of duties', { timeout: 2_400_000 }, async (t) => {
  const cluster = new RunningCluster()
  t.after(() => cluster.stop())
  // This is the smallest cluster with two relays in which a member without an open port has no quorum without circuits.
  await cluster.start({
    producers: [1, 1, 1, 1, 1],
    closedPorts: 3,
    slotSeconds: 2,
    choices: { clusterSize: 5n, maxPoolSize: parseEther('128') },
    start: (operator, network) => startOperator(operator, network, cluster.watchers, { env: { NODE_OPTIONS } }),
  })

  const {
    operators,
    beacon,
    duties,
    slotsPerEpoch,
    validators: [validator = 0],
  } = cluster.parts
  const closed = operators.filter(({ home }) => home.publicHost === undefined)
  const open = operators.filter((operator) => !closed.includes(operator))

  /** Returns, for each past turn of a leader without an open port, whether the chain has the block. */
  function listOutcomes(fromSlot: number): Promise<readonly boolean[]> {
    // If both members with an open port have chosen such a leader, neither of them has published a block.
    const [first = [], second = []] = open.map((operator) => listTurns(operator, closed))
    const slots = first.filter((slot) => second.includes(slot) && slot >= fromSlot && slot < cluster.slotNow())
    return Promise.all(slots.map(async (slot) => (await beacon.block(String(slot)))?.proposerIndex === validator))
  }

  await t.test('attests', () => cluster.attestOn())

  await t.test('publishes the block of a leader without an open port', async () => {
    await cluster.eventually(async () => (await listOutcomes(0)).includes(true) || undefined)
  })

  for (const { process } of operators) process?.signal('SIGWINCH')

  const epoch = Math.floor(cluster.slotNow() / slotsPerEpoch) + 2

  await t.test('does not attest without forwarding', async () => {
    const tally = () => duties.attestationsSince({ validator, epoch, head: cluster.slotNow() })
    await cluster.eventually(async () => tally().due >= 3 || undefined)

    assert.equal(tally().included, 0)
  })

  await t.test('publishes no block of such a leader without forwarding', async () => {
    // Such a leader does not even get the RANDAO reveal, so the members with an open port take all turns.
    const hasSeenSixProposals = (operator: Operator): boolean =>
      listTurns(operator, operators).filter((slot) => slot >= epoch * slotsPerEpoch).length >= 6
    await cluster.eventually(async () => open.every(hasSeenSixProposals) || undefined)

    assert.ok(!(await listOutcomes(epoch * slotsPerEpoch)).includes(true))
  })
})
