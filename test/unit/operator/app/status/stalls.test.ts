import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Pool } from '#client/rules/network-state.ts'
import type { Epoch, MemberIndex, Milliseconds, PoolId, ProducerId } from '#common/ids.ts'
import type { ChainView } from '#contracts/ports.ts'
import { getEpochStartTime, getSlotStartTime } from '#ethereum/spec/slots.ts'
import { findStall, logStalls } from '#operator/app/status/stalls.ts'
import type { CeremonyRecord } from '#operator/app/status.ts'
import { UNSIGNED_PARTICIPATION } from '#operator/ceremonies/types.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { partialMock } from '#test/support/mock.ts'
import { mockPool } from '#test/support/network-state.ts'

const DAY = 225
const spec = { genesisTimeMs: 1_606_824_023_000, slotsPerEpoch: 32, slotDurationMs: 12_000 }
const parameters = { term: 56 * DAY, deadline: 7 * DAY, attemptLength: 48 }
const TERM_END = parameters.term
const DRAWN = (TERM_END + 3) as Epoch
const ids = (...numbers: number[]) => numbers as ProducerId[]

const serving = mockPool({ stage: 'indexed', clusterStage: 'serving', members: ids(1, 2, 3, 4), termStart: 0 as Epoch })
const rotating: Pool = {
  ...serving,
  clusterStage: 'ceremony',
  ceremony: { drawId: 2, isRotation: true, members: ids(5, 6, 7, 8), since: DRAWN },
}

const createRecord = (changes: Partial<CeremonyRecord>): CeremonyRecord =>
  partialMock<CeremonyRecord>({
    poolId: 1,
    drawId: 2,
    attempt: 5,
    isRotation: true,
    stage: 'participate',
    waitingFor: [],
    blocker: null,
    ...changes,
  })

/** The execution client's finalized block after Gloas, `lag` epochs behind. */
const finalizedTimestampIn = (epoch: number, lag = 2): number =>
  getSlotStartTime(spec, (epoch - lag) * spec.slotsPerEpoch - 1) / 1000

function getStall(pool: Pool, { epoch = TERM_END + DAY + 1, lag = 2, records = [] as CeremonyRecord[] } = {}) {
  const view = { finalizedTimestamp: finalizedTimestampIn(epoch, lag) }
  return findStall(pool, { view, spec, parameters, records, now: getEpochStartTime(spec, epoch) })
}

describe('findStall', () => {
  const waitingFor = [2, 7] as MemberIndex[]

  it('returns nothing until a day after the term, and nothing for a pool that exits', () => {
    assert.equal(getStall(rotating, { epoch: TERM_END + DAY }), undefined)
    assert.equal(getStall({ ...serving, clusterStage: 'retired' }), undefined)
  })

  it('blames finality, and no member, while the chain is not finalizing', () => {
    const stall = getStall(rotating, { lag: 9, records: [createRecord({ waitingFor })] })
    assert.equal(stall?.code, 'NO_FINALITY')
    assert.doesNotMatch(stall.reason, /producers/)
  })

  it("gives this node's own obstacle before any member that is missing", () => {
    const records = [createRecord({ waitingFor, blocker: 'no balance proof: 503' })]
    assert.deepEqual(getStall(rotating, { records }), {
      code: 'BLOCKED',
      reason: 'no balance proof: 503',
      deadline: DRAWN + 7 * DAY,
    })
  })

  it('blames the old cluster, and not this node, if that withholds its participation', () => {
    assert.equal(
      getStall(rotating, { records: [createRecord({ blocker: UNSIGNED_PARTICIPATION })] })?.code,
      'MEMBERS_MISSING',
    )
  })

  it('names the producers that are missing, of both clusters', () => {
    const stall = getStall(rotating, { records: [createRecord({ waitingFor })] })
    assert.equal(stall?.code, 'MEMBERS_MISSING')
    assert.match(stall.reason, /producers 6, 3$/)
  })

  it('says that the draw is missing, that no attempt runs, or why the last one failed', () => {
    assert.equal(getStall(serving)?.code, 'NOT_DRAWN')
    assert.match(getStall(rotating, { records: [createRecord({ drawId: 1 })] })?.reason ?? '', /no attempt has started/)
    assert.match(
      getStall(rotating, { records: [createRecord({ outcome: 'the disk is full' })] })?.reason ?? '',
      /attempt 5 .* disk is full/,
    )
  })

  it('finds a late key generation too, whose deadline counts from the request', () => {
    const ceremony = { drawId: 2, isRotation: false, members: ids(5, 6, 7, 8), since: 103 as Epoch }
    const pool = mockPool({ requested: 100 as Epoch, clusterStage: 'ceremony', ceremony })
    assert.equal(getStall(pool, { epoch: 100 + DAY }), undefined)
    assert.equal(getStall(pool, { epoch: 101 + DAY })?.deadline, 100 + 7 * DAY)
  })
})

describe('logStalls', () => {
  function getLines(poolIn: (epoch: number) => Pool): readonly string[] {
    const log = recordingLog()
    let now = 0 as Milliseconds
    let listener: (view: ChainView) => void = () => {}

    const onChange = (given: typeof listener) => {
      listener = given
      return () => {}
    }

    const chain = { view: () => assert.fail(), onChange }
    const records = () => [createRecord({ blocker: 'no proof of the balance' })]
    logStalls(
      { self: 1 as ProducerId, chain, clock: { now: () => now }, spec, parameters, records, log },
      new AbortController().signal,
    )

    for (let epoch = TERM_END; epoch < TERM_END + 9 * DAY; epoch++) {
      now = getEpochStartTime(spec, epoch)

      const head = { producers: new Map(), pools: new Map([[1 as PoolId, poolIn(epoch)]]) }
      listener({
        head,
        finalized: head,
        headBlock: 0,
        finalizedBlock: 0,
        finalizedTimestamp: finalizedTimestampIn(epoch),
      })
    }

    return log.lines
  }

  const retired: Pool = { ...serving, clusterStage: 'retired' }

  it('warns once a day with the reason, and logs an error when the pool is forced to exit', () => {
    const lines = getLines((epoch) => (epoch > DRAWN + parameters.deadline ? retired : rotating))
    assert.equal(lines.filter((line) => /rotation is stalled.*no proof of the balance/.test(line)).length, 7)
    assert.match(lines.at(-1) ?? '', /missed the deadline.*no proof of the balance/)
    assert.equal(lines.length, 8)
  })

  it('warns when the draw of the next cluster ends the pool', () => {
    const lines = getLines((epoch) => (epoch > DRAWN ? retired : { ...serving, clusterStage: 'drawing' }))
    assert.match(lines.join(), /^pool exits instead of rotating[^,]*, or [^,]*$/)
  })

  it('logs no error when the pool exits for a withdrawal before its deadline', () => {
    assert.equal(getLines((epoch) => (epoch > TERM_END + 2 * DAY ? retired : rotating)).length, 1)
  })
})
