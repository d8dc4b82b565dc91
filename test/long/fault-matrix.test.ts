// Breaks each kind of request of a real operator and its signer, for good. Either the work still succeeds, or the
// operator is not ready and names the cause. One operator serves all four members, so that none can cover for another.
// FAULT_ROWS selects rows by a regular expression, and FAULT_MODE selects "fails" or "hangs".

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import type { Finding } from '#client/operator/status.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { RUNNING } from '#operator/app/health/health.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import { FaultInjector, type FaultMode, getMarker } from '#test/support/faults/injector.ts'
import { type Expectation, ROWS } from '#test/support/faults/rows.ts'
import { startVictim, type Victim } from '#test/support/faults/victim.ts'
import { startRedis, WITHOUT_REDIS } from '#test/support/processes/redis.ts'
import { RunningCluster } from '#test/support/processes/running-cluster.ts'
import { Accounting__factory, Clusters__factory } from '#typechain/index.ts'

const SLOT_SECONDS = 2
const SLOTS_PER_EPOCH = 4
/** Three epochs, and two more for the retry that confirms a failure and for the poll of the status. */
const NOTICE_SLOTS = 5 * SLOTS_PER_EPOCH
/** A request takes up to 15 seconds to time out, which is hardly more than a slot on mainnet. */
const TIMEOUT_SLOTS = Math.ceil(15 / SLOT_SECONDS)
/**
 * A stalled download of a snapshot's state is given up after four minutes, and the proof for a rotation waits behind it.
 * That is less than an epoch on mainnet.
 */
const STALLED_STATE_SLOTS = Math.ceil(240 / SLOT_SECONDS)
/** More than a term and its rotation. */
const MAX_WAIT_SLOTS = 100
/** In this time, a healthy operator fills a draw and completes a balance proof. */
const UPKEEP_SLOTS = 50
const BALANCE_REQUEST = 'client eth_getBalance'
/** One row of each group is injected at a time. */
const GROUPS = [/^(signer-)?client /, /^beacon /, /^(signer|disk) /]
/** How the operator words a request that gets no answer, by its target. */
const SILENCE: Readonly<Record<string, (name: string) => RegExp | string>> = {
  client: (method) => `${method}: timed out after 15000|(execution client|transaction|receipt|nonce) is hanging`,
  'signer-client': () => /timed out after 10000|reading of the chain.* is hanging/,
  beacon: () =>
    /^(?!.*eth_).*(timed out after|events are delayed|due to timeout|(for a rotation|recent beacon state).* is hanging|the (sync-message|proposal|payload|preferences) duty.*: (beacon node did not accept it|no data from the beacon node))/,
  signer: (call) => `(${call}|reading of the chain|for its tasks).* is hanging|signer process has not responded`,
}
const { FAULT_ROWS = '', FAULT_MODE = '' } = process.env

type Lane = {
  readonly mode: FaultMode
  readonly cluster: RunningCluster
  readonly injector: FaultInjector
  readonly victim: Victim
}

const expects = (kind: string, ...wanted: readonly Expectation[]): boolean => wanted.some((each) => ROWS[kind] === each)

/** Returns the rows with an expectation. Only requests that go over a network can hang. */
const selectRows = (mode: FaultMode, ...wanted: readonly Expectation[]): readonly string[] =>
  Object.keys(ROWS).filter(
    (kind) => expects(kind, ...wanted) && kind.match(FAULT_ROWS) && !(mode === 'hangs' && kind.startsWith('disk')),
  )

/** Polls until `probe` returns true. Returns false after `slots`. A stall of the machine counts as one slot. */
async function within({ cluster }: Lane, slots: number, probe: () => Promise<boolean> | boolean): Promise<boolean> {
  let left = slots * SLOT_SECONDS * 1_000
  let last = performance.now()
  return cluster
    .eventually(async () => {
      if (await probe()) return { isMet: true }
      left -= Math.min(SLOT_SECONDS * 1_000, performance.now() - last)
      last = performance.now()
      return left > 0 ? undefined : { isMet: false }
    })
    .then(({ isMet }) => isMet)
}

async function recover(lane: Lane): Promise<void> {
  let status: OperatorStatus | undefined

  const isReady = async (): Promise<boolean> => {
    lane.victim.revive()
    status = await lane.victim.readStatus()
    return status?.ready === true
  }

  assert.ok(await within(lane, MAX_WAIT_SLOTS, isReady), `it does not recover: ${JSON.stringify(status?.notReady)}`)
}

const toText = ({ title, cause }: Finding): string => `${title}: ${cause}`

type Outcome = { readonly isNoticed: boolean; readonly text: string }

/** Injects a fault until the operator names it, or for as long as that may take. */
async function tryRow(lane: Lane, kind: string, slotsUntilHit = MAX_WAIT_SLOTS): Promise<Outcome> {
  const { mode, injector, victim } = lane
  const [target = '', name = ''] = kind.split(' ')
  const cause =
    mode === 'hangs' ? (SILENCE[target]?.(name) ?? assert.fail()) : target === 'disk' ? /EIO|i\/o/i : getMarker(kind)
  let said: readonly string[] = []

  const findNaming = async (): Promise<string | undefined> => {
    // A folded finding counts only by what it stops itself, because it may lie under the fault of another row.
    const findings = (await victim.readStatus())?.findings.flatMap((root) => [root, ...root.consequences]) ?? []
    said = findings.map((finding) => `${finding.code} ${toText(finding)}`)

    const counted = findings.filter(({ stops }) => ROWS[kind] === 'rare' || stops.includes('readiness'))
    return [...counted.map(toText), victim.readLastWords() ?? ''].find((text) => text.match(cause))
  }

  // What an earlier row has left behind must not count for this one.
  await within(lane, NOTICE_SLOTS, async () => (await findNaming()) === undefined)
  if (expects(kind, 'start', 'first start', 'either after a restart')) await victim.stopOperator()
  if (ROWS[kind] === 'first start') victim.eraseOperatorState()
  injector.inject(kind)
  victim.revive()

  try {
    if (!(await within(lane, slotsUntilHit, () => injector.wasHit(kind))))
      return { isNoticed: false, text: 'its fault was never hit' }

    const hitAt = performance.now()

    if (expects(kind, 'either', 'either after a restart')) {
      // A starting operator knows no check-in yet, so an old check-in would pass for progress.
      const hasStarted = async (): Promise<boolean> => (await victim.readStatus())?.state === RUNNING
      await within(lane, MAX_WAIT_SLOTS, async () => (await findNaming()) !== undefined || hasStarted())

      const listStuck = await watchWork(lane)
      const isStateStalled = mode === 'hangs' && kind === 'beacon getStateV2'
      const isFine = await within(
        lane,
        MAX_WAIT_SLOTS + (isStateStalled ? STALLED_STATE_SLOTS : 0),
        async () => (await findNaming()) !== undefined || (await listStuck()).length === 0,
      )
      return { isNoticed: isFine, text: isFine ? ((await findNaming()) ?? 'the work succeeds') : said.join('\n') }
    }

    let naming: string | undefined
    const isNoticed = await within(lane, NOTICE_SLOTS + (mode === 'hangs' ? TIMEOUT_SLOTS : 0), async () => {
      naming = await findNaming()
      return naming !== undefined
    })
    const seconds = Math.round((performance.now() - hitAt) / 1_000)
    return {
      isNoticed,
      text: isNoticed ? `after ${seconds} s: ${naming?.slice(-200)}` : `the findings are:\n${said.join('\n')}`,
    }
  } finally {
    injector.repair(kind)
    // The operator ends a moment after its signer. If it were still running now, it would stay down for the next row.
    if (victim.readLastWords() !== undefined) await victim.stopOperator()
    victim.revive()
  }
}

/** Tries many rows at once. One fault can hide another, so a row that is not noticed here is later tried alone. */
async function tryTogether(lane: Lane, kinds: readonly string[]): Promise<ReadonlyMap<string, Outcome>> {
  const outcomes = new Map<string, Outcome>()
  await Promise.all(
    GROUPS.map(async (group) => {
      for (const kind of kinds.filter((each) => group.test(each))) {
        outcomes.set(kind, await tryRow(lane, kind, MAX_WAIT_SLOTS / 2))
        console.error(`${kind} ${lane.mode}, beside others: ${outcomes.get(kind)?.text}`)
      }
    }),
  )
  return outcomes
}

const measureWork = ({ duties, producers, ceremonies }: OperatorStatus) => ({
  attestations: duties.attestations.included,
  blocks: duties.proposals.included,
  checkIn: producers[0]?.checkedInAt ?? 0,
  ceremony: Math.max(0, ...ceremonies.flatMap(({ isRegistered, drawId }) => (isRegistered ? drawId : []))),
})

/** Returns a function that lists the kinds of work that have not succeeded since now. */
async function watchWork({ cluster, victim }: Lane): Promise<() => Promise<readonly string[]>> {
  const read = async () => Object.entries(measureWork(await cluster.eventually(victim.readStatus)))
  const before = new Map(await read())
  return async () => (await read()).flatMap(([work, count]) => (count > (before.get(work) ?? 0) ? [] : work))
}

/** Injects all these faults at once. One may keep a later request from being made, so that one gets a further round. */
async function assertHarmless(t: TestContext, lane: Lane, kinds: readonly string[]): Promise<void> {
  const { injector, victim } = lane
  if (kinds.length === 0) return
  await recover(lane)
  for (const kind of kinds) injector.inject(kind)

  let hit: readonly string[] = []

  try {
    // Some requests are made only once a minute, and work that was under way proves nothing.
    await within(lane, 70 / SLOT_SECONDS, () => kinds.every((kind) => injector.wasHit(kind)))
    hit = kinds.filter((kind) => injector.wasHit(kind))

    const listStuck = await watchWork(lane)
    const isWorking = await within(lane, MAX_WAIT_SLOTS, async () => (await listStuck()).length === 0)
    assert.ok(
      isWorking,
      `no progress in ${await listStuck()}: ${JSON.stringify((await victim.readStatus())?.findings.map(toText))}`,
    )
    assert.ok(hit.length > 0, `never hit: ${kinds}`)

    t.diagnostic(`harmless together: ${hit.join(', ')}`)
  } finally {
    for (const kind of kinds) injector.repair(kind)
  }

  await assertHarmless(
    t,
    lane,
    kinds.filter((kind) => !hit.includes(kind)),
  )
}

/** Returns a function that lists the kinds of upkeep that the chain has seen since now. */
async function watchUpkeep(t: TestContext, { cluster }: Lane): Promise<() => Promise<readonly string[]>> {
  const provider = await connectProvider(cluster.parts.chain.executionUrl)
  t.after(() => provider.destroy())

  const fromBlock = await provider.getBlockNumber()
  const topics = {
    draw: Clusters__factory.createInterface().getEvent('DrawFilled').topicHash,
    proof: Accounting__factory.createInterface().getEvent('BalanceProofCompleted').topicHash,
  }

  return async () => {
    const logs = await provider.getLogs({ fromBlock, topics: [Object.values(topics)] })
    return Object.entries(topics).flatMap(([work, topic]) => (logs.some((log) => log.topics[0] === topic) ? work : []))
  }
}

/** Without its balance, an operator could spend the reserve for check-ins on upkeep. Its own work must not stop. */
async function testUnknownBalance(t: TestContext, lane: Lane): Promise<void> {
  const { injector } = lane
  await recover(lane)
  injector.inject(BALANCE_REQUEST)
  t.after(() => injector.repair(BALANCE_REQUEST))
  // Work that was under way proves nothing.
  await within(lane, NOTICE_SLOTS, () => false)

  const listStuck = await watchWork(lane)
  const listUpkeep = await watchUpkeep(t, lane)

  await t.test('draws and balance proofs stop', async () => {
    await within(lane, UPKEEP_SLOTS, () => false)

    assert.deepEqual(await listUpkeep(), [])
  })

  await t.test('attestations, blocks and check-ins continue', async () => {
    // A ceremony needs a draw.
    const listMissing = async () => (await listStuck()).filter((work) => work !== 'ceremony')
    await within(lane, MAX_WAIT_SLOTS, async () => (await listMissing()).length === 0)

    assert.deepEqual(await listMissing(), [])
  })
}

describe('the fault matrix', { concurrency: true, skip: WITHOUT_REDIS, timeout: 7_200_000 }, () => {
  for (const mode of (['fails', 'hangs'] as const).filter((each) => each.includes(FAULT_MODE))) {
    it(`a request that ${mode}`, { concurrency: 1 }, async (t) => {
      const redis = await startRedis()
      t.after(() => redis.server.kill('SIGKILL'))

      const cluster = new RunningCluster()
      const injector = new FaultInjector(mode, join(cluster.folder, 'faults'))
      t.after(() => cluster.stop().finally(() => injector.close()))

      const started = Promise.withResolvers<Victim>()
      const isActive = cluster.start({
        producers: [4],
        // Few, so that the pool proposes often. With fewer, the pool and an epoch's last slot can hold over a third of
        // the stake. A fault that silences the pool then delays finality, and the signer's refusals hide that fault.
        chainValidators: 19,
        slotSeconds: SLOT_SECONDS,
        choices: { term: 4n, checkInValidity: 60n },
        async start(operator, network) {
          started.resolve(await startVictim(cluster, injector, { operator, network, redisPort: redis.port }))
        },
      })
      isActive.catch(started.reject)

      const lane = { mode, cluster, injector, victim: await started.promise }

      const testRows = async (
        kinds: readonly string[],
        outcomes: ReadonlyMap<string, Outcome> = new Map(),
      ): Promise<void> => {
        for (const kind of kinds) {
          await t.test(`${kind} ${mode}`, async (row) => {
            const earlier = outcomes.get(kind)
            const { isNoticed, text } = earlier?.isNoticed
              ? earlier
              : await recover(lane).then(() => tryRow(lane, kind))
            assert.ok(isNoticed, text)

            row.diagnostic(text)
          })
        }
      }

      await testRows(selectRows(mode, 'deposit'))
      await testRows(selectRows(mode, 'start', 'first start'))
      await recover(lane)
      await isActive
      await cluster.attestOn()

      const kinds = selectRows(mode, 'noticed', 'rare')
      await testRows(kinds, await tryTogether(lane, kinds))
      await t.test('the others are harmless', (row) => assertHarmless(row, lane, selectRows(mode, 'harmless')))
      await testRows(selectRows(mode, 'either', 'either after a restart'))
      // This comes last, because upkeep backs off for many epochs afterwards.
      if (kinds.includes(BALANCE_REQUEST))
        await t.test('without the gas balance', (row) => testUnknownBalance(row, lane))
      await t.test('no request was made that lacks a row', () => {
        assert.deepEqual(
          [...injector.seen].filter((kind) => !(kind in ROWS)),
          [],
        )
      })
    })
  }
})
