import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseEther } from 'ethers'
import type { BlockView } from '#client/network.ts'
import { describeLaunch, getLaunch, type Launch } from '#client/reads/launch.ts'

const NOW = 1_000_000
const createProducers = (count: number, { from = NOW, until = NOW + 1, hasOpenPort = true } = {}) =>
  Array.from({ length: count }, () => ({ eligible: { from, until }, hasOpenPort }))
const READY: Launch = {
  step: 'request',
  freeEther: parseEther('32'),
  minPoolSize: parseEther('32'),
  producers: createProducers(7),
}
const describeChanged = (changes: Partial<Launch>): string => describeLaunch({ ...READY, ...changes }, 7, NOW)

test('describeLaunch lists all that a first pool lacks, and rounds the ETH up', () => {
  assert.equal(
    describeChanged({ producers: createProducers(5, { hasOpenPort: false }), freeEther: parseEther('20.000000001') }),
    '5 of 7 producers have checked in; 12 ETH more is needed; no one has an open port',
  )
  assert.equal(describeChanged({ freeEther: READY.minPoolSize - 1n }), '0.01 ETH more is needed')
  assert.equal(describeChanged({ freeEther: parseEther('-1') }), '33 ETH more is needed')
  assert.equal(describeChanged({}), 'an operator has to request the first pool')
})

test('describeLaunch counts no producer whose check-in has expired or never came', () => {
  const absent = [...createProducers(1, { until: NOW }), ...createProducers(1, { until: 0 })]
  assert.equal(
    describeChanged({ producers: [...createProducers(6), ...absent] }),
    '6 of 7 producers have checked in (8 registered)',
  )
})

test('describeLaunch waits for the seventh oldest producer, not for the youngest', () => {
  const recent = [7_200, 600].flatMap((seconds) => createProducers(1, { from: NOW + seconds, until: 2 * NOW }))
  assert.equal(
    describeChanged({ producers: [...recent, ...createProducers(6)] }),
    'the first draw is possible in 10 minutes',
  )
})

test('describeLaunch asks for no more ETH once a pool is requested, and for an open port until it has deposited', () => {
  const requested = { freeEther: 0n, producers: createProducers(7, { hasOpenPort: false }) }
  assert.equal(
    describeChanged({ ...requested, step: 'keyGeneration' }),
    'the first cluster is generating its key; no one has an open port',
  )
  assert.equal(describeChanged({ ...requested, step: 'entryQueue' }), 'the first deposit is in Ethereum’s entry queue')
})

test('getLaunch reads only the oldest of 1,000 producers, unless they are not enough for a launch', async () => {
  async function countRead(isCheckedIn: (id: number) => boolean, hasOpenPort: (id: number) => boolean) {
    const toProducer = (id: number) => ({
      bondUnlocksAt: 0n,
      eligibleFrom: 0n,
      eligibleUntil: BigInt(isCheckedIn(id) ? NOW + 1 : 0),
      peerAddress: hasOpenPort(id) ? '/ip4/203.0.113.7/tcp/8640/p2p/peer' : '/p2p/peer',
    })
    const answers: Readonly<Record<string, (ids: readonly number[]) => unknown>> = {
      lastIds: () => ({ producerId: 1_000n, poolId: 0n }),
      isWoundDown: () => false,
      freeEther: () => 0n,
      minPoolSize: () => 1n,
      producers: (ids) => ids.map(toProducer),
    }
    const read = async (_: string, method: string, ids: readonly number[]) =>
      (answers[method] ?? assert.fail(method))(ids)
    return (await getLaunch({ read: read as unknown as BlockView['read'] }, 7, NOW))?.producers.length
  }

  const [all, newest] = [() => true, (id: number) => id > 900]
  assert.equal(await countRead(all, all), 14)
  assert.equal(await countRead(newest, all), 1_000)
  assert.equal(await countRead(all, newest), 1_000)
})
