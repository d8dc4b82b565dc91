import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { formatCeremonyTable } from '#cli/producer/status/ceremony-table.ts'
import type { NetworkState } from '#client/rules/network-state.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { toCeremonyStatus } from '#operator/app/status/ceremony-status.ts'
import type { CeremonyRecord, OperatorStatus } from '#operator/app/status.ts'
import { partialMock } from '#test/support/mock.ts'

const NOW = Date.UTC(2026, 0, 2)
const formatTable = (ceremonies: readonly object[], pools: readonly object[] = []): string =>
  formatCeremonyTable(partialMock<OperatorStatus>({ ceremonies, pools }), NOW).join('\n')

describe('formatCeremonyTable', () => {
  const open = {
    producerId: 9,
    poolId: 7,
    drawId: 2,
    attempt: 1,
    isRotation: false,
    stage: 'agree',
    since: NOW - 2_000,
    waitingFor: [3, 4],
    blocker: null,
    timeoutAt: NOW + 4_000,
    members: [5, 9, 1, 2],
    oldMembers: [],
    isRegistered: false,
    deadlineAt: NOW + 200_000,
    qualified: null,
    complaints: [],
    faults: [],
  }
  const fault = { member: 4, rule: 'BAD_SHARE', reason: 'member 4 dealt member 2 a bad share' }
  const complaint = { member: 2, dealer: 4, guilty: 'dealer', fault: 'share' }

  it('shows a ceremony: its stage, the cluster, who is missing, the time left', () => {
    const text = formatTable([open])
    assert.match(text, /^pool 7, producer 9, key generation, draw 2\n {2}stage +agree \(4 of 8\), for 2 s$/m)
    assert.match(text, /^ {2}cluster +1: producer 5, 2: producer 9 \(this one\), 3: producer 1, 4: producer 2$/m)
    assert.match(
      text,
      /^ {2}waiting for +member 3 \(producer 1\), member 4 \(producer 2\); it continues without them in 4 s$/m,
    )
    assert.match(text, /^ {2}time left +3 min 20 s$/m)
    assert.match(formatTable([{ ...open, deadlineAt: NOW - 1 }]), /time left +none: the deadline has passed/)
    assert.match(formatTable([{ ...open, timeoutAt: null }]), /member 4 \(producer 2\)$/m)
    assert.doesNotMatch(text, /dealings of|complaint|fault/)
  })

  it('says what key generations wait for before they begin', () => {
    const pools = [7, 8].map((poolId) => ({ poolId, phase: 'key generation' }))
    const text = formatTable([open], [...pools, { poolId: 9, phase: 'active' }])
    assert.deepEqual(text.match(/^pool \d, key generation: .*$/gm), [
      'pool 8, key generation: starts once its cluster’s draw is final',
    ])
  })

  it('shows whose dealings count, who complained about whom, the verdict, and the rules broken', () => {
    const text = formatTable([{ ...open, qualified: [1, 2], complaints: [complaint], faults: [fault] }])
    assert.match(text, /^ {2}dealings of +member 1 \(producer 5\), member 2 \(producer 9\)$/m)
    assert.match(
      text,
      /^ {2}complaint +member 2 \(producer 9\) about member 4 \(producer 2\): member 4 \(producer 2\) is at fault \(share\)$/m,
    )
    assert.match(text, /^ {2}fault +member 4 dealt member 2 a bad share \(BAD_SHARE\)$/m)

    const falseComplaint = formatTable([{ ...open, complaints: [{ ...complaint, guilty: 'complainer' }] }])
    assert.match(falseComplaint, /: member 2 \(producer 9\) is at fault \(share\)$/m)
  })

  it('shows both clusters of a rotation, and what it waits for once all have done their part', () => {
    const rotation = { ...open, attempt: 2, isRotation: true, members: [5, 9], oldMembers: [1, 2], waitingFor: [3] }
    const text = formatTable([rotation])
    assert.match(text, /^pool 7, producer 9, rotation, draw 2, attempt 2$/m)
    assert.match(
      text,
      /^ {2}new cluster +1: producer 5, 2: producer 9 \(this one\)\n {2}old cluster +3: producer 1, 4: producer 2$/m,
    )
    assert.match(text, /^ {2}waiting for +member 3 \(producer 1\)/m)
    assert.match(
      formatTable([{ ...rotation, blocker: 'the chain is not finalizing' }]),
      /^ {2}waiting for +its own next step: the chain is not finalizing$/m,
    )
    assert.match(
      formatTable([{ ...rotation, stage: 'publish', waitingFor: [] }]),
      /^ {2}waiting for +its result to land on chain$/m,
    )
    assert.match(
      formatTable([{ ...rotation, isRegistered: true }]),
      /^ {2}waiting for +its on-chain result to finalize$/m,
    )
  })

  it('shows the outcomes of the latest ceremonies, the newest first, with member and rule', () => {
    const over = { ...open, members: [], deadlineAt: null }
    const good = { ...over, poolId: 1, stage: 'confirm', faults: [fault], outcome: 'registered' }
    const bad = {
      ...over,
      poolId: 2,
      faults: [fault],
      failureCode: 'TIMED_OUT',
      outcome: `${fault.reason} (BAD_SHARE); no dealing of member 3`,
    }
    assert.deepEqual(formatTable([good, bad]).split('\n'), [
      'pool 2, producer 9, key generation, draw 2: failed at "agree": member 4 dealt member 2 a bad share (BAD_SHARE); no dealing of member 3',
      'pool 1, producer 9, key generation, draw 2: registered',
      '  fault      member 4 dealt member 2 a bad share (BAD_SHARE)',
    ])
  })
})

describe('toCeremonyStatus', () => {
  const spec = partialMock<ChainSpec>({ genesisTimeMs: 1_000, slotsPerEpoch: 4, slotDurationMs: 500 })
  const record = partialMock<CeremonyRecord>({
    poolId: 7,
    drawId: 2,
    attempt: 1,
    stage: 'join',
    waitingFor: [],
    blocker: null,
    deadline: 10,
  })
  const known = (pool: object) => ({
    state: partialMock<NetworkState>({ pools: new Map([[7, { id: 7, terms: [], members: [], ...pool }]]) }),
    spec,
  })
  const empty = { members: [], oldMembers: [], isRegistered: false, deadlineAt: null }

  it('adds the members and the deadline while this ceremony is open on chain', () => {
    const open = { drawId: 2, members: [5, 9], since: 2 }
    const first = { ...empty, members: [5, 9], deadlineAt: 23_000 }
    assert.deepEqual(toCeremonyStatus(record, known({ ceremony: open })), { ...record, ...first })

    const rotation = { ...record, isRotation: true }
    const rotating = known({ ceremony: open, members: [1, 2], terms: [{ drawId: 1, from: 0 }] })
    assert.deepEqual(toCeremonyStatus(rotation, rotating), { ...rotation, ...first, oldMembers: [1, 2] })

    for (const ended of [known({ ceremony: { ...open, drawId: 3 } }), known({})]) {
      assert.deepEqual(toCeremonyStatus(record, ended), { ...record, ...empty })
    }

    assert.equal(toCeremonyStatus(record, { state: undefined, spec: undefined }).deadlineAt, null)
  })

  it('keeps the members once the result is on chain', () => {
    const pool = {
      members: [5, 9],
      terms: [
        { drawId: 1, from: 0 },
        { drawId: 2, from: 40 },
      ],
    }
    assert.deepEqual(toCeremonyStatus(record, known(pool)), {
      ...record,
      ...empty,
      members: [5, 9],
      isRegistered: true,
    })
  })
})
