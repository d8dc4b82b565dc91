import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { runDoctor } from '#cli/producer/doctor/checks.ts'
import { toAddress } from '#common/parse.ts'
import { getSlotAt } from '#ethereum/spec/slots.ts'
import { systemClock as clock } from '#operator/adapters/clock.ts'
import { createTimelyHeadCheck, EXECUTION_CHECKS, runCheck } from '#operator/app/health/checks.ts'
import { Health, STANDING_BY } from '#operator/app/health/health.ts'
import { watchNodes } from '#operator/app/health/node-checks.ts'
import { toRefusedError } from '#rpc/revert.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { until } from '#test/support/adapters/wait.ts'
import { MAINNET_GENESIS, MAINNET_SPEC } from '#test/support/chain/spec-server.ts'
import { createTempDir } from '#test/support/operator/signer.ts'
import '#test/support/steady-time.ts'
import type { EndpointState } from '#ethereum/ports/health.ts'
import { partialMock } from '#test/support/mock.ts'

const registry = toAddress(`0x${'11'.repeat(20)}`)
const spec = { genesisTimeMs: Number(MAINNET_GENESIS.genesis_time) * 1_000, slotDurationMs: 1_000, slotsPerEpoch: 32 }
const FAULTS = {
  optimistic: /is waiting for its execution client/,
  'events held back': /its events are delayed/,
  'headers held back': /its events are delayed/,
  'events refused': /does not serve events: .*403/,
  'states refused': /does not serve full states: .*403/,
} as const

/** A beacon node with slots of a second, behind a proxy. */
async function startNode(t: TestContext, fault: string) {
  const node = { fault, url: '' }
  const server = new TestServer(({ url = '' }, response) => {
    const isEvents = url.startsWith('/eth/v1/events')
    if (node.fault === (isEvents ? 'events refused' : url.includes('/debug/') && 'states refused'))
      return sendJson(response, {}, 403)
    if (isEvents && node.fault === 'headers held back') return
    if (isEvents)
      return void response.write(node.fault === 'events held back' ? ': open\n\n' : 'event: head\ndata: {}\n\n')

    const head_slot = Math.floor((Date.now() - spec.genesisTimeMs) / 1_000)
    const syncing = {
      head_slot,
      sync_distance: '0',
      is_optimistic: node.fault === 'optimistic',
      el_offline: node.fault === 'el_offline',
    }
    const config = { ...MAINNET_SPEC, SECONDS_PER_SLOT: '1', SLOT_DURATION_MS: '1000' }
    sendJson(response, { data: url.endsWith('/spec') ? config : url.endsWith('/genesis') ? MAINNET_GENESIS : syncing })
  })
  await server.start()
  t.after(() => server.stop())
  return Object.assign(node, { url: server.url })
}

/** Returns why an operator with these nodes is not ready, according to the checks. */
function createOperator(
  t: TestContext,
  beaconUrls: readonly string[],
  states: readonly EndpointState[] = beaconUrls.map(() => 'up'),
) {
  const stop = new AbortController()
  const log = recordingLog()
  t.after(() => stop.abort())

  const health = new Health({ clock, dataDir: createTempDir(t) }, stop.signal)
  health.add({
    beacon: partialMock({
      spec,
      follow() {},
      latest: () => ({ head: { slot: getSlotAt(spec, Date.now()) } }),
      health: () => beaconUrls.map((name, at) => ({ name, state: states[at] })),
    }),
    faults: watchNodes({ beaconUrls, rpcUrls: [], registry, spec, log }, stop.signal),
  })
  health.state = STANDING_BY
  return {
    log,
    reasons: () => health.findObstacles('readiness').map(({ cause, advice }) => `${cause}: ${advice}`),
    warnings: () =>
      health
        .list()
        .filter(({ stops }) => stops.length === 0)
        .map(({ cause }) => cause),
  }
}

describe('doctor and a running operator', { concurrency: true }, () => {
  for (const [fault, sentence] of Object.entries(FAULTS)) {
    it(`both find a beacon node with this fault: ${fault}`, async (t) => {
      const node = await startNode(t, fault)
      const { reasons } = createOperator(t, [node.url])
      const unreachableUrl = 'http://127.0.0.1:9'
      const findings = await runDoctor({
        dataDir: createTempDir(t),
        beaconUrls: [node.url],
        rpcUrls: [unreachableUrl],
        url: unreachableUrl,
        registry,
      })
      const [finding, ...rest] = findings.filter(({ what }) => what === 'beacon node')
      assert.match(finding?.found ?? '', sentence)

      await until('it is not ready', () => reasons().length > 0)
      assert.deepEqual(reasons(), [`the beacon node ${finding?.found}: ${finding?.advice}`])
      assert.deepEqual(rest, [])
      if (fault !== 'optimistic') return
      node.fault = 'none'
      await until('it is ready again', () => reasons().length === 0)
    })
  }

  it('are satisfied by one node that passes, and a warning names the failing one', async (t) => {
    const states: EndpointState[] = ['up', 'up']
    const { reasons, warnings, log } = createOperator(
      t,
      [(await startNode(t, 'optimistic')).url, (await startNode(t, 'none')).url],
      states,
    )
    await until('the fault is found', () => log.lines.some((line) => line.startsWith('node check failed')))
    assert.deepEqual(reasons(), [])
    assert.match(warnings().join(), /^the beacon node http:\S+ is waiting for its execution client$/)

    states[1] = 'down'
    assert.match(reasons().join(), FAULTS.optimistic)
  })
})

it('an operator warns of a working node that says el_offline, and stays ready', async (t) => {
  const { reasons, warnings } = createOperator(t, [(await startNode(t, 'el_offline')).url])
  await until('a warning', () => warnings().some((message) => message.endsWith('execution client as offline')))
  assert.deepEqual(reasons(), [])
})

it('a client that refuses eth_syncing is judged by the age of its head', async (t) => {
  const check = async (ageSeconds: number) => {
    const hash = `0x${'11'.repeat(32)}`
    const timestamp = `0x${(Math.floor(Date.now() / 1_000) - ageSeconds).toString(16)}`

    const request = async (method: string) => {
      if (method !== 'eth_getBlockByNumber') throw toRefusedError(method, { code: -32_601, message: 'not allowed' })
      return { number: '0x1', hash, parentHash: hash, timestamp, gasLimit: '0x1' }
    }

    return (await runCheck(EXECUTION_CHECKS[0] ?? assert.fail(), { rpc: { request }, registry }, t.signal)).status
  }

  assert.equal(await check(86_400), 'failed')
  assert.equal(await check(0), 'passed')
})

describe('createTimelyHeadCheck', () => {
  const CLIENTS = [
    ['passed', 'has the block of the current slot', (slot: number) => slot],
    ['failed', 'is always one block behind', (slot: number) => slot - 1],
    ['unproven', 'gets no new block', () => 99],
  ] as const

  for (const [status, condition, getHeadSlot] of CLIENTS) {
    it(`is ${status} for a client that ${condition}`, async (t) => {
      let now = spec.genesisTimeMs + 100_000
      t.mock.method(Date, 'now', () => now)

      const request = async () => {
        const seconds = spec.genesisTimeMs / 1_000 + getHeadSlot(getSlotAt(spec, now))
        now += 500

        const hash = `0x${'aa'.repeat(32)}`
        return { number: '0x1', hash, parentHash: hash, timestamp: `0x${seconds.toString(16)}`, gasLimit: '0x1' }
      }

      const result = await runCheck(createTimelyHeadCheck(spec), { rpc: { request }, registry }, t.signal)

      assert.equal(result.status, status)
    })
  }
})
