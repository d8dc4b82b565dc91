import { it } from 'node:test'
import { silentLog as log } from '#common/log.ts'
import { toAddress } from '#common/parse.ts'
import { watchNodes } from '#operator/app/health/node-checks.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { until } from '#test/support/adapters/wait.ts'

const registry = toAddress(`0x${'11'.repeat(20)}`)
const spec = { genesisTimeMs: 0, slotDurationMs: 100, slotsPerEpoch: 2 }

it('watchNodes reports a check that never gets an answer, until it gets one', async (t) => {
  let isCutOff = true
  const server = new TestServer(({ url = '' }, response) =>
    isCutOff && url.includes('/debug/') ? response.destroy() : sendJson(response, { data: {} }),
  )
  await server.start()
  t.after(() => server.stop())

  const faults = watchNodes({ beaconUrls: [server.url], rpcUrls: [], registry, spec, log }, t.signal)
  const isReported = (): boolean => faults.beacon(0).some(({ found }) => found.includes('/debug/beacon/states'))
  await until('the fault is reported', isReported)
  isCutOff = false
  await until('the fault is cleared', () => !isReported())
})
