import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ClusterSummary, StopAdvice } from '#client/operator/status.ts'
import { adviseOnStop, type StopFacts } from '#operator/app/status/stop-advice.ts'
import { type DeepPartial, partialMock } from '#test/support/mock.ts'
import { mockChange, SEATS, toClusters } from '#test/support/operator/status.ts'

const outlook = { isKnown: true, blocks: [], syncCommittee: [] }
const advise = (change: DeepPartial<StopFacts>): StopAdvice =>
  adviseOnStop(
    partialMock({
      now: 0,
      role: 'active',
      seesChain: true,
      clusters: toClusters([SEATS.signing]),
      outlooks: [outlook],
      ceremonyPoolIds: [],
      disconnected: new Map(),
      ...change,
    }),
  )

const afterOutage = (attestations: number) => ({
  clusters: toClusters([mockChange(SEATS['no agreement'], SEATS.signing, attestations)]),
})

/** Pool 1 has twelve other signers, and needs eleven. */
const withDisconnected = (...ids: number[]) => ({ disconnected: new Map([[1, ids]]) })
/** Four open ports outside pool 1, and so many circuits that they could just take them over. */
const withRelaying = (change: DeepPartial<StopFacts['relaying']>) => ({
  relaying: { circuits: 512, otherRelays: [[21], [22], [23], [24]], refused: [], isOnlyOpenPort: false, ...change },
})

const VERDICTS: Readonly<Record<ClusterSummary['state'], StopAdvice['verdict']>> = {
  signing: 'yes',
  'no agreement': 'unknown',
  'no spare': 'no',
  'no quorum': 'no',
  'lacks own seat': 'no',
  'cut off': 'unknown',
  unknown: 'unknown',
}

const CASES: readonly (readonly [StopAdvice['verdict'], condition: string, DeepPartial<StopFacts>, reason: RegExp])[] =
  [
    ['better not', 'it has two of 13 signers', { clusters: toClusters([SEATS.signing], [1, 2]) }, /no member to spare/],
    [
      'yes',
      'all others sign, and are exactly a quorum',
      {
        clusters: toClusters([SEATS.signing], [1, 2]).map((cluster) => ({
          ...cluster,
          members: cluster.heard,
          silent: [],
        })),
      },
      /no member to spare/,
    ],
    ['better not', 'a pool has only just recovered', afterOutage(2), /too few other members/],
    ['yes', 'a pool has signed three times since an outage', afterOutage(3), /enough members/],
    [
      'unknown',
      'it has seen only two attestations',
      { clusters: toClusters([{ ...SEATS.signing, recent: SEATS.signing.recent.slice(-2) }]) },
      /too few recent/,
    ],
    ['no', 'it has three of 13 signers', { clusters: toClusters([SEATS.signing], [1, 2, 3]) }, /pool 1 /],
    [
      'better not',
      'a block is coming',
      { outlooks: [{ ...outlook, blocks: [{ poolId: 4, at: 90_000 }] }] },
      /pool 4 .*1 min 30 s/,
    ],
    [
      'better not',
      'a pool is in the sync committee',
      { outlooks: [{ ...outlook, syncCommittee: [4] }] },
      /sync committee/,
    ],
    ['better not', 'a ceremony runs', { ceremonyPoolIds: [4] }, /ceremony of pool 4/],
    ['unknown', 'its duties are not known', { outlooks: [{ ...outlook, isKnown: false }] }, /does not currently know/],
    ['unknown', 'a node is down', { seesChain: false }, /does not currently know/],
    ['unknown', 'it is starting', { role: 'starting', clusters: [] }, /start/],
    ['yes', 'it is a standby', { role: 'standby' }, /needs the signer/],
    ['yes', 'it has no seat', { clusters: [] }, /no pool/],
    ['better not', 'its spare signer has disconnected', withDisconnected(2), /no member to spare/],
    ['no', 'two of twelve other signers have disconnected', withDisconnected(2, 3), /pool 1 have disconnected/],
    ['yes', 'a member that does not sign has disconnected', withDisconnected(6), /enough members/],
    [
      'no',
      'it is the only relay',
      { clusters: [], ...withRelaying({ circuits: 1, otherRelays: [] }) },
      /no other open port/,
    ],
    [
      'better not',
      'it has the only open port, and no circuit yet',
      withRelaying({ circuits: 0, otherRelays: [], isOnlyOpenPort: true }),
      /may need it as a relay/,
    ],
    ['yes', 'it has no open port', withRelaying({ circuits: 0, otherRelays: [] }), /enough members/],
    ['yes', 'other relays have room for its circuits', withRelaying({}), /enough members/],
    ['better not', 'it has more circuits than other relays would take', withRelaying({ circuits: 513 }), /busy relay/],
    ['better not', 'it has no room for its own members', withRelaying({ refused: ['members'] }), /busy relay/],
    [
      'better not',
      'it is one of few relays, and full',
      withRelaying({ circuits: 128, otherRelays: [[2], [3], [4]], refused: ['others'] }),
      /busy relay/,
    ],
    [
      'better not',
      'it is full, and its pool has no other open port',
      withRelaying({ refused: ['others'] }),
      /only open port in pool 1,/,
    ],
    [
      'yes',
      'it is full, but its pool has another open port',
      withRelaying({ otherRelays: [[2], [22], [23], [24]], refused: ['others'] }),
      /enough members/,
    ],
  ]

describe('adviseOnStop', () => {
  for (const [state, verdict] of Object.entries(VERDICTS)) {
    it(`says "${verdict}" for a pool in the state "${state}"`, () => {
      assert.equal(advise({ clusters: toClusters([SEATS[state as keyof typeof SEATS]]) }).verdict, verdict)
    })
  }

  for (const [verdict, condition, change, reason] of CASES) {
    it(`says "${verdict}" if ${condition}`, () => {
      const advice = advise(change)

      assert.equal(advice.verdict, verdict)
      assert.match(advice.reasons.join(), reason)
    })
  }
})
