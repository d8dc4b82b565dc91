import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { silentLog } from '#common/log.ts'
import { toRoot } from '#common/parse.ts'
import { raceAbort } from '#common/time.ts'
import { getOperatorTimeLimitMs, limitDownload, MAX_STATE_BYTES } from '#ethereum/beacon/api/download.ts'
import { createBeaconNode } from '#ethereum/beacon/node.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { MAINNET_NETWORK, MAINNET_SPEC } from '#test/support/chain/spec-server.ts'
import { partialMock } from '#test/support/mock.ts'
import { loadState } from '#upkeep/proofs/load-state.ts'

const MINUTE = 60_000
const EPOCH_MS = 32 * 12_000
const NO_TIME_LIMIT = Number.POSITIVE_INFINITY
const STEP_MS = 5_000
const STATE_BYTES = 280_000_000
const stateRoot = toRoot(`0x${'11'.repeat(32)}`)
const otherRoot = toRoot(`0x${'22'.repeat(32)}`)
const spec = partialMock<ChainSpec>({
  genesisValidatorsRoot: MAINNET_NETWORK.genesisValidatorsRoot,
  genesisTimeMs: 0,
  slotDurationMs: 12_000,
  slotsPerEpoch: 32,
  values: MAINNET_SPEC,
})
const zeros = new Uint8Array(STATE_BYTES / 10)

/** How a node sends a state: steadily in so many minutes, unless it has a fault. All faults but the first come halfway. */
type Download = { readonly minutes: number; readonly fault?: 'never answers' | 'stalls' | 'breaks off' | 'ends early' }

function createBody({ minutes, fault }: Download, onEnd: () => void, signal: AbortSignal): ReadableStream<Uint8Array> {
  const bytesPerStep = Math.ceil((STATE_BYTES * STEP_MS) / (minutes * MINUTE))
  let left = fault === undefined ? STATE_BYTES : STATE_BYTES / 2
  return new ReadableStream({
    start(body) {
      signal.addEventListener('abort', () => {
        onEnd()
        body.error(signal.reason)
      })
    },
    async pull(body) {
      if (left === 0) {
        if (fault === 'stalls') return
        onEnd()
        return fault === 'breaks off' ? body.error(new TypeError('terminated')) : body.close()
      }

      await new Promise((resolve) => setTimeout(resolve, STEP_MS))

      const chunk = zeros.subarray(0, Math.min(left, bytesPerStep))
      left -= chunk.length
      body.enqueue(chunk)
    },
    cancel: onEnd,
  })
}

/** Loads a state of mainnet's size through the real client, on a fake clock. The nodes are asked in order. */
async function load(
  t: TestContext,
  nodes: Readonly<Record<string, Download>>,
  timeLimitMs = getOperatorTimeLimitMs(spec),
) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] })
  t.mock.method(performance, 'now', () => Date.now())

  const events: string[] = []
  t.mock.method(globalThis, 'fetch', async (url: string, { signal }: { readonly signal: AbortSignal }) => {
    const { hostname, pathname } = new URL(url)
    if (!pathname.includes('/debug/')) return new Response('', { status: 504 })

    const download = nodes[hostname] ?? assert.fail(url)

    const onEnd = (): void => {
      if (events.at(-1) !== `${hostname} ends`) events.push(`${hostname} ends`)
    }

    events.push(`${hostname} begins`)

    if (download.fault === 'never answers') return raceAbort(new Promise(() => {}), signal).finally(onEnd)

    const headers = {
      'content-type': 'application/octet-stream',
      'content-length': String(STATE_BYTES),
      'eth-consensus-version': 'gloas',
    }
    return new Response(createBody(download, onEnd, signal), { headers })
  })

  const progress: string[] = []
  const slowUrls: string[] = []
  const urls = Object.keys(nodes).map((name) => `http://${name}`)
  const loading = loadState(
    { stateRoot, slot: 7 },
    {
      nodes: urls.map((url) => ({ ...createBeaconNode({ url, spec, log: silentLog }), url })),
      open: ({ bytes }) => ({ root: bytes.length === STATE_BYTES ? stateRoot : otherRoot }),
      onProgress: (sentence) => progress.push(sentence),
      onSlow: (url) => slowUrls.push(url),
      timeLimitMs,
    },
  )

  const settled = Promise.allSettled([loading])

  while ((await Promise.race([settled, nextTurn()])) === undefined) {
    assert.ok(Date.now() < 60 * MINUTE, 'the download does not end')

    t.mock.timers.tick(STEP_MS)
  }

  return { loading, events, progress, slowUrls }
}

describe('loadState, for a state of 280 MB', () => {
  it('stays with the first of two nodes, even if its download takes seven minutes', async (t) => {
    const { loading, events } = await load(t, { a: { minutes: 7 }, b: { minutes: 7 } })

    assert.deepEqual(await loading, { root: stateRoot })
    assert.deepEqual(events, ['a begins', 'a ends'])
  })

  const badDownloads: Readonly<Record<string, Download>> = {
    'never answers': { minutes: 7, fault: 'never answers' },
    stalls: { minutes: 7, fault: 'stalls' },
    'breaks off': { minutes: 7, fault: 'breaks off' },
    'sends a wrong state': { minutes: 7, fault: 'ends early' },
    trickles: { minutes: 10_000 },
  }

  for (const [behavior, download] of Object.entries(badDownloads)) {
    it(`hangs up on a node that ${behavior}, reports it as slow, and only then asks the next`, async (t) => {
      const { loading, events, slowUrls } = await load(t, { a: download, b: { minutes: 7 } })

      assert.deepEqual(await loading, { root: stateRoot })
      assert.deepEqual(events, ['a begins', 'a ends', 'b begins', 'b ends'])
      assert.deepEqual(slowUrls, ['http://a'])
    })
  }

  it('gives up within three epochs in an operator, if one node stalls and two others are slow', async (t) => {
    const { loading } = await load(t, { a: { minutes: 7, fault: 'stalls' }, b: { minutes: 16 }, c: { minutes: 16 } })

    await assert.rejects(loading, { code: 'TIMEOUT' })
    assert.ok(Date.now() < 3 * EPOCH_MS, 'the fake clock starts at zero')
  })

  it('does not report the second node as slow if the first has used up most of the time limit', async (t) => {
    const { slowUrls } = await load(t, { a: { minutes: 14, fault: 'ends early' }, b: { minutes: 14 } })

    assert.deepEqual(slowUrls, ['http://a'])
  })

  it('completes a download of 38 minutes, which is 1 Mbit/s, if it has no time limit', async (t) => {
    const { loading } = await load(t, { a: { minutes: 38 } }, NO_TIME_LIMIT)

    assert.deepEqual(await loading, { root: stateRoot })
  })

  it('gives up on a download at half of 1 Mbit/s even without a time limit, and names the minimum speed', async (t) => {
    const { loading } = await load(t, { a: { minutes: 80 } }, NO_TIME_LIMIT)

    await assert.rejects(loading, { code: 'TIMEOUT', message: /slower than 1 Mbit/ })
  })

  it('reports how many megabytes have arrived after 30 seconds', async (t) => {
    const { progress } = await load(t, { a: { minutes: 1 } })

    assert.match(progress[1] ?? '', /^downloading a beacon state: 1\d\d\.\d of 280\.0 MB after 30 s$/)
  })
})

describe('limitDownload', () => {
  for (const status of [200, 500]) {
    it(`rejects an endless body with status ${status}`, async () => {
      const endless = new Response(new ReadableStream({ pull: (body) => body.enqueue(zeros) }), { status })
      let received = 0

      const reading = limitDownload(async (meter) => {
        for await (const chunk of meter(endless).body ?? []) received += chunk.length
      })

      await assert.rejects(reading, { code: 'MALFORMED' })
      assert.ok(received <= MAX_STATE_BYTES)
    })
  }
})
