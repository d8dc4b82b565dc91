import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Counter, Histogram, Registry } from 'prom-client'
import { toPoolId, toProducerId, toSlot } from '#common/parse.ts'
import { combineDutyMetrics, createMetrics } from '#operator/app/metrics.ts'
import { createDutyStatistics } from '#operator/app/status/duty-statistics.ts'
import { partialMock } from '#test/support/mock.ts'

describe('duty statistics and metrics', () => {
  it('count the outcomes of duties, and the reasons for missed ones', () => {
    const { observe, summary } = createDutyStatistics()
    for (let i = 0; i < 3; i++) observe.due('attestation', `1/${i + 2}/attestation`)
    observe.completed('attestation', '1/2/attestation')
    observe.missed('attestation', 'TOO_FEW_PARTIALS', '1/3/attestation')
    observe.missed('attestation', 'TOO_FEW_PARTIALS', '1/4/attestation')
    observe.included('attestation', 1, '1/5/attestation')
    observe.notIncluded('proposal', '1/6/proposal')
    assert.deepEqual(summary().counts.attestations, { due: 3, done: 1, missed: 2, included: 1, notIncluded: 0 })
    assert.equal(summary().counts.proposals.notIncluded, 1)
    assert.deepEqual(summary().missedBecause, { TOO_FEW_PARTIALS: 2 })
  })

  it('count a block once if two seats have signed it', async () => {
    const registry = new Registry()
    const metrics = createMetrics(registry)
    const { observe, summary } = createDutyStatistics()

    for (const producer of [3, 5]) {
      const seat = combineDutyMetrics([metrics.forProducer(toProducerId(producer)), observe])
      seat.due('proposal', '1/9/proposal')
      seat.completed('proposal', '1/9/proposal')
      seat.included('proposal', 0, '1/9/proposal')
    }

    assert.deepEqual(summary().counts.proposals, { due: 1, done: 1, missed: 0, included: 1, notIncluded: 0 })
    assert.match(await registry.metrics(), /on_chain_total\{type="proposal",included="yes"\} 1$/m)
  })

  it('count no miss for a duty that another seat has done', () => {
    const { observe, summary } = createDutyStatistics()

    observe.missed('proposal', 'LATE', '1/9/proposal')
    observe.completed('proposal', '1/9/proposal')
    observe.missed('proposal', 'LATE', '1/9/proposal')

    assert.equal(summary().counts.proposals.missed, 0)
  })

  it('count a duty decided after the first round as a round change', () => {
    const { observe, summary } = createDutyStatistics()
    observe.decided('attestation', 1)
    assert.equal(summary().roundChanges, 0)

    observe.decided('attestation', 2)
    observe.decided('proposal', 4)
    assert.equal(summary().roundChanges, 2)
  })

  it('keep the last thousand durations of attestations and proposals, the newest last', () => {
    const { observe, summary } = createDutyStatistics()
    for (let i = 0; i < 1_200; i++) observe.stage('attestation', 'agree', i + 0.123456)
    observe.stage('randao', 'agree', 9_999)
    observe.stage('attestation', 'sign', 9_999)
    observe.latency('randao', 9_999)
    observe.latency('proposal', 7)

    const { consensusMs, dutyMs } = summary()
    assert.equal(consensusMs.length, 1_000)
    assert.equal(consensusMs[0], 200.12)
    assert.equal(consensusMs.at(-1), 1_199.12)
    assert.deepEqual(dutyMs, [7])
  })

  it('are exported to Prometheus', async () => {
    const metrics = createMetrics()
    const statistics = createDutyStatistics()
    const both = combineDutyMetrics([metrics.forProducer(toProducerId(4)), statistics.observe])
    both.due('proposal', '1/7/proposal')
    both.decided('proposal', 2)
    both.missed('proposal', 'NO_RANDAO', '1/8/proposal')
    both.latency('proposal', 40)
    both.messageDropped('not-now')
    metrics.upkeepSent('count')

    const text = await metrics.expose(
      partialMock({
        findings: [{ code: 'NO_BACKUP', severity: 'warning' }],
        clusters: [],
        stop: { verdict: 'yes' },
        ready: true,
        peersConnected: 3,
        peersKnown: 6,
        peersRelayed: 1,
        circuits: 0,
        endpoints: {
          beacon: [
            { name: 'http://one', state: 'up' },
            { name: 'http://two', state: 'down' },
          ],
          execution: [],
        },
        producers: [
          {
            producerId: 4,
            earned: { pooledEth: '1500000000000000000', cdt: '0' },
            bond: { held: '3900000000000000000' },
            participation: 0.5,
          },
          { producerId: 5, earned: null },
        ],
        pools: [
          { stall: null, producerId: 4, phase: 'active', members: [4], share: true },
          { stall: null, producerId: 4, phase: 'active', members: [9], share: false },
        ],
        unknownFork: null,
        forks: { current: { name: 'gloas', at: 1_600_000_000_000 }, next: { name: 'heze', at: 1_900_000_000_000 } },
        missingForkAt: 1_900_000_000_000,
        balance: '500000000000000000',
        gas: {
          spent: '20000000000000000',
          dailyGasBudget: '50000000000000000',
          heldBack: [{ at: 1_700_000_060_000 }, { at: 1_700_000_000_000 }],
        },
        lastProofAt: 1_800_000_000_000,
        head: { block: 5 },
        finalized: { block: null },
      }),
    )

    for (const line of [
      'openpools_operator_balance_eth 0.5',
      'openpools_gas_spent_eth 0.02',
      'openpools_fork_timestamp_seconds{fork="gloas",state="current"} 1600000000',
      'openpools_fork_timestamp_seconds{fork="heze",state="next"} 1900000000',
      'openpools_missing_fork_timestamp_seconds 1900000000',
      'openpools_gas_budget_eth 0.05',
      'openpools_gas_held_back_timestamp_seconds 1700000060',
      'openpools_earned_eth{producer="4"} 1.5',
      'openpools_last_balance_proof_timestamp_seconds 1800000000',
      'openpools_duties_due_total{producer="4",type="proposal"} 1',
      'openpools_duties_due_total{producer="4",type="attestation"} 0',
      'openpools_duties_decided_total{type="proposal",round="later"} 1',
      'openpools_duties_missed_total{producer="4",type="proposal",reason="NO_RANDAO"} 1',
      'openpools_duty_latency_seconds_sum{type="proposal"} 0.04',
      'openpools_duty_messages_dropped_total{reason="not-now"} 1',
      'openpools_upkeep_sent_total{task="count"} 1',
      'openpools_ready 1',
      'openpools_findings{code="NO_BACKUP",severity="warning"} 1',
      'openpools_bond_eth{producer="4"} 3.9',
      'openpools_participation_ratio{producer="4"} 0.5',
      'openpools_active_seats{producer="4",share="yes"} 1',
      'openpools_active_seats{producer="4",share="no"} 0',
      'openpools_endpoint_up{endpoint="beacon",server="http://one"} 1',
      'openpools_endpoint_up{endpoint="beacon",server="http://two"} 0',
      'openpools_pools{producer="4",phase="active"} 2',
      'openpools_synced_block{tag="head"} 5',
    ]) {
      assert.ok(text.split('\n').includes(line), `no line ${line}`)
    }

    assert.equal(statistics.summary().roundChanges, 1)
  })
})

it('export every series at 0 before its first event, which Prometheus would otherwise miss', async () => {
  const registry = new Registry()
  const metrics = createMetrics(registry)
  const duties = metrics.forProducer(toProducerId(4))
  const counting = registry.getMetricsAsArray().filter(({ name }) => !/^openpools_(nodejs|process)_/.test(name))

  const series = async () => {
    const own = counting.filter(
      (metric: unknown) => metric instanceof Counter || metric instanceof Histogram,
    ) as unknown as Counter[]
    return Promise.all(own.map(async (metric) => (await metric.get()).values.length))
  }

  const before = await series()
  assert.ok(before.length >= 10 && !before.includes(0))

  duties.missed('proposal', 'NO_RANDAO', '1/9/proposal')
  duties.notIncluded('attestation', '1/10/attestation')
  duties.included('sync-message', 1, '1/11/sync-message')
  duties.decided('attestation', 2)
  duties.messageDropped('not-now')
  duties.stage('payload', 'sign', 1)
  duties.latency('proposal', 1)
  metrics.upkeepSent('pools.report')
  assert.deepEqual(await series(), before)
})

it('export the builder and the value of each of the latest 32 blocks, and the value of the local block', async () => {
  const registry = new Registry()
  const { proposed } = createMetrics(registry).forProducer(toProducerId(4))
  const block = {
    poolId: toPoolId(2),
    builtBy: toProducerId(9),
    value: 5n * 10n ** 17n,
    valueSource: 'bid',
    ownValue: 10n ** 18n,
  } as const
  for (let slot = 1; slot <= 40; slot++) proposed({ ...block, slot: toSlot(slot) })

  const lines = (await registry.metrics()).split('\n').filter((line) => line.includes('block_value_eth{'))
  assert.equal(lines.length, 2 * 32)
  assert.ok(lines.includes('openpools_block_value_eth{pool="2",slot="40",built_by="9",source="bid"} 0.5'))
  assert.ok(lines.includes('openpools_own_block_value_eth{pool="2",slot="40",built_by="9"} 1'))
})

it('list a block once for all seats, with the builder that only its leader knows', () => {
  const { observe, summary } = createDutyStatistics()
  const block = { poolId: toPoolId(2), slot: toSlot(7), valueSource: 'promise' } as const
  const report = { ...block, builtBy: toProducerId(9), value: 5n, ownValue: undefined }

  observe.proposed({ ...report, builder: 'relay.example' })
  observe.proposed(report)

  assert.deepEqual(summary().blocks, [{ ...block, value: '5', builder: 'relay.example' }])
})
