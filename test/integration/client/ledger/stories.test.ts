// For any sequence of events and any period, a history equals the contracts' state. Set TEST_SEED to try other sequences.
import assert from 'node:assert/strict'
import { after, it } from 'node:test'
import { getAccountHistory } from '#client/ledger/account.ts'
import type { HistoryPeriod } from '#client/ledger/period.ts'
import { getProducerHistory } from '#client/ledger/producer.ts'
import type { AccountRow, ProducerRow } from '#client/ledger/rows.ts'
import { getLatestView, type Network } from '#client/network.ts'
import { at } from '#test/support/at.ts'
import { ETH } from '#test/support/browser/active-network.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { dropLogTimes, openThrough } from '#test/support/ledger/node.ts'
import { type Actor, findFirstBlock, Story } from '#test/support/ledger/story.ts'
import { SMALL } from '#test/support/network/network.ts'
import { randomInt, SEED, useSeed } from '#test/support/randomness.ts'

const RUNS = 3
const EXTRA_STEPS = 20
const CUTS = 6

// A pool stays in the entry queue for some proofs, and the bonds leave room for it.
const chain = await serveNetwork({ parameters: SMALL, producers: 12, rules: { entryQueueDays: 5 } })
after(() => chain.close())

const createActor = async () => chain.as((await chain.createUser(1_000n * ETH)).address)
const actors = [await createActor(), await createActor()] as const
const restore = await chain.save()
const { provider } = chain.ethers
const { deploymentBlock } = await openThrough(chain)
const hasAllContracts = async (block: number) => (await provider.getCode(chain.addresses.views, block)) !== '0x'
const firstBlock = await findFirstBlock(deploymentBlock, await provider.getBlockNumber(), hasAllContracts)

type Row = AccountRow | ProducerRow

const getTime = async (block: number) => (await provider.getBlock(block))?.timestamp ?? assert.fail(`no block ${block}`)
const getAmount = (row: object, field: string): bigint => Reflect.get(row, field) ?? 0n
const getChange = (row: Row): bigint => getAmount(row, 'stakeChange') + getAmount(row, 'bondChange')
const getBalance = (row: Row): bigint => getAmount(row, 'stake') + getAmount(row, 'bond')
const hasBalance = ({ type }: Row): boolean => type === 'opening' || type === 'reward' || type === 'closing'
const sum = (rows: readonly object[], field: string) => rows.reduce((total, row) => total + getAmount(row, field), 0n)

/** Gives the rows of one block an order, because the state does not show theirs. */
const sortEvents = <Event extends { readonly block: number; readonly type: string }>(events: readonly Event[]) =>
  events.toSorted((a, b) => a.block - b.block || a.type.localeCompare(b.type))

const listEvents = (rows: readonly Row[]) =>
  sortEvents(rows.filter((row) => !hasBalance(row)).map(({ time: _, ...event }) => event))

/** Returns the blocks of a period's opening and closing. */
async function findEnds({ from = 0, until = Number.POSITIVE_INFINITY }: HistoryPeriod, head: number) {
  const findBefore = async (time: number) =>
    (await findFirstBlock(deploymentBlock, head, async (block) => (await getTime(block)) >= time)) - 1
  return { opening: await findBefore(from), closing: await findBefore(until) }
}

/** Returns the blocks from `low` to `high` that completed a balance proof or the wind-down. */
async function listMilestones(low: number, high: number): Promise<readonly number[]> {
  const describe = async (blockTag: number) =>
    blockTag < firstBlock
      ? '0 false'
      : `${await chain.accounting.lastProvenSnapshotId({ blockTag })} ${await chain.stakingPool.isWoundDown({ blockTag })}`
  if (low > high || (await describe(low - 1)) === (await describe(high))) return []
  if (low === high) return [low]

  const middle = Math.floor((low + high) / 2)
  return [...(await listMilestones(low, middle)), ...(await listMilestones(middle + 1, high))]
}

type Truth = {
  readonly opening: number
  readonly closing: number
  readonly milestones: readonly number[]
  readonly readBalance: (block: number) => Promise<bigint>
}

async function assertBalances(rows: readonly Row[], { opening, closing, milestones, readBalance }: Truth) {
  assert.partialDeepStrictEqual(rows[0], { type: 'opening', block: opening })
  assert.partialDeepStrictEqual(rows.at(-1), { type: 'closing', block: closing })
  assert.deepEqual(
    rows.toSorted((a, b) => a.block - b.block),
    rows,
  )

  let balance = getBalance(at(rows, 0))
  const balances = new Map<number, bigint>()

  for (const row of rows) {
    balance += getChange(row)
    balances.set(row.block, balance)
    assert.equal(row.time, await getTime(row.block))
    if (row.type === 'reward') assert.ok([...milestones, closing].includes(row.block), `a reward in ${row.block}`)
    if (!hasBalance(row)) continue

    assert.equal(getBalance(row), balance, `the sum up to the ${row.type} in block ${row.block}`)
    assert.equal(balance, await readBalance(row.block), `the ${row.type} in block ${row.block}`)
  }

  // A reward of 0 may be left out, but no other.
  for (const block of milestones.filter((number) => number > opening && number <= closing)) {
    const last = Math.max(...[...balances.keys()].filter((number) => number <= block))
    assert.equal(balances.get(last), await readBalance(block), `the balance after block ${block}`)
  }
}

/** Checks all histories for consecutive periods that cover the whole story. Returns the types of their rows. */
async function assertHistories(network: Network, story: Story, cuts: readonly number[] = []) {
  const view = await getLatestView(network)
  const head = view.block.number
  const milestones = await listMilestones(firstBlock, head)
  const types = new Set<string>()
  const expected = new Map<Actor, Awaited<ReturnType<Story['listEvents']>>>()
  for (const actor of actors) expected.set(actor, await story.listEvents(actor, head))

  for (const [index, until] of [...cuts, undefined].entries()) {
    const period = { from: cuts[index - 1], until }
    const ends = await findEnds(period, head)
    const isInside = ({ block }: { readonly block: number }) => block > ends.opening && block <= ends.closing

    for (const actor of actors) {
      const { rows, earned, isExact } = await getAccountHistory(network, view, actor.address, period)
      const events = expected.get(actor)?.filter(isInside) ?? []
      const readBalance = (block: number) => story.readStake(actor, block)
      assert.deepEqual(listEvents(rows), sortEvents(events))
      await assertBalances(rows, { ...ends, milestones, readBalance })
      assert.partialDeepStrictEqual(rows[0], await story.readTokens(actor, ends.opening))
      assert.partialDeepStrictEqual(rows.at(-1), await story.readTokens(actor, ends.closing))

      const growth = (await readBalance(ends.closing)) - (await readBalance(ends.opening))
      assert.equal(earned, growth - sum(events, 'stakeChange') - sum(events, 'exitFee') - sum(events, 'requestLoss'))
      assert.equal(isExact, true)
      for (const { type } of rows) types.add(type)
    }

    for (const id of story.producerIds) {
      const { rows, isExact } = await getProducerHistory(network, view, id, period)
      assertProducerEvents(rows, story.listProducerEvents(id).filter(isInside))
      await assertBalances(rows, { ...ends, milestones, readBalance: (block) => story.readBond(id, block) })
      assert.equal(isExact, true)
      for (const { type } of rows) types.add(type)
    }
  }

  return types
}

/** The truth of a penalty and of a shared loss has the price of the slot before, so it may differ by a millionth. */
function assertProducerEvents(rows: readonly ProducerRow[], events: ReturnType<Story['listProducerEvents']>): void {
  const actual = listEvents(rows)
  const expected = sortEvents(events).map((event, index) => {
    const bondChange = getAmount(actual[index] ?? {}, 'bondChange')
    const error = bondChange - getAmount(event, 'bondChange')
    const isLoss = event.type === 'penalty' || event.type === 'shared loss'
    return isLoss && (error < 0n ? -error : error) <= -bondChange / 1_000_000n ? { ...event, bondChange } : event
  })
  assert.deepEqual(actual, expected)
}

/**
 * Returns times that fall on a block, just after one, or far from any. One is the latest block's, so that a period has
 * the waiting requests but must not show their losses.
 */
async function pickCuts(): Promise<readonly number[]> {
  const head = await provider.getBlockNumber()
  const cuts = new Set([await getTime(head)])

  while (cuts.size < CUTS) {
    const time = (await getTime(randomInt(firstBlock, head))) + at([0, 1, 5_000], randomInt(3))
    if (time <= (await getTime(head))) cuts.add(time)
  }

  return [...cuts].sort((a, b) => a - b)
}

function shuffle(names: readonly string[]): readonly string[] {
  const left = [...names]
  return names.flatMap(() => left.splice(randomInt(left.length), 1))
}

/** A new type does not compile without its entry. */
const ALL_TYPES: Readonly<Record<Row['type'], true>> = {
  opening: true,
  closing: true,
  reward: true,
  deposit: true,
  'transfer in': true,
  'transfer out': true,
  'withdrawal request': true,
  'withdrawal claim': true,
  'withdrawal reversed': true,
  'request out': true,
  'request in': true,
  'request loss': true,
  'request loss so far': true,
  'request gain': true,
  'wind-down redemption': true,
  'wind-down payment': true,
  'producer pay': true,
  'upkeep pay': true,
  'dispute reward': true,
  'CDT earnings': true,
  bond: true,
  'bond withdrawal': true,
  pay: true,
  penalty: true,
  'shared loss': true,
}

it('the histories of random stories equal the contracts’ state', async (parent) => {
  const seen = new Set<string>()

  for (let run = 1; run <= RUNS; run++) {
    await parent.test(`in story ${run}`, async (t) => {
      t.after(useSeed(`${SEED} ${run}`))
      await restore()
      const story = new Story(chain, actors, firstBlock)
      // One network serves the whole story, so its cache is tested too.
      const network = await openThrough(chain, run % 2 === 0 ? dropLogTimes : undefined)
      const names = Object.keys(story.steps)
      const pickSteps = () => Array.from({ length: EXTRA_STEPS }, () => at(names, randomInt(names.length)))

      await story.begin()
      await story.varyRate()
      for (const name of shuffle([...names, ...pickSteps()])) await story.run(name)
      await assertHistories(network, story)

      await story.loseEverything()
      for (const type of await assertHistories(network, story, await pickCuts())) seen.add(type)

      for (const name of shuffle(names)) await story.run(name)
      await story.end()
      await assertHistories(network, story, await pickCuts())
      for (const type of await assertHistories(await openThrough(chain), story)) seen.add(type)
    })
  }

  await parent.test('which have every type of row', () => assert.deepEqual(seen, new Set(Object.keys(ALL_TYPES))))
})
