import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, describe, it } from 'node:test'
import { enterHomeNamespaces, type Home, readTraffic, startHomes } from '#devnet/scenario/network/homes.ts'
import { computeRoundTripMs, getPublicHost, LINK } from '#devnet/scenario/network/links.ts'
import { Processes } from '#devnet/scenario/processes.ts'
import { createMainnetProfile, hasOpenPort } from '#devnet/scenario/profile.ts'
import { until } from '#devnet/scenario/wait.ts'

const namespaceError = enterHomeNamespaces()
const PORT = 8640
const BYTES = 300_000

it('the mainnet profile covers the whole range of round-trip times, and has eight operators behind NAT', () => {
  const profile = createMainnetProfile()
  const homes = Array.from({ length: profile.operators }, (_, index) => index + 1)
  const trips = homes.flatMap((home) =>
    homes.filter((other) => other !== home).map((other) => computeRoundTripMs(home, other, homes.length)),
  )
  assert.deepEqual(Math.min(...trips), LINK.minRoundTripMs)
  assert.deepEqual(Math.max(...trips), LINK.maxRoundTripMs)
  assert.equal(homes.filter((home) => !hasOpenPort(profile, home - 1)).length, 8)
})

describe('startHomes', { skip: namespaceError ?? false }, () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'homes-'))
  const processes = new Processes()
  const site = startHomes({ homes: 2, processes, dataDir })
  const [open, closed] = [true, false].map((isOpen, index) => site.createHome(index + 1, { port: PORT, isOpen })) as [
    Home,
    Home,
  ]
  const stop = new AbortController()
  after(async () => {
    stop.abort()
    await processes.stopAll()
    rmSync(dataDir, { recursive: true })
  })

  /** Runs a script in a home, and returns its first line. */
  async function runIn({ launcher: [command = '', ...flags] }: Home, script: string): Promise<string> {
    const child = spawn(command, [...flags, process.execPath, '-e', script], {
      signal: stop.signal,
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    child.on('error', () => undefined)
    return String((await once(createInterface({ input: child.stdout }), 'line'))[0])
  }

  const serve = `net.createServer((s) => s.end(s.remoteAddress.padEnd(${BYTES}))).listen(${PORT}, '0.0.0.0', () => console.log())`
  const fetchFrom = (home: number, fallback = '') => `let text = ''; net.connect(${PORT}, '${getPublicHost(home)}')
    .on('data', (part) => text += part).on('end', () => console.log(text.trim(), text.length)); ${fallback}`

  it('lets a home behind NAT connect to an open one, and blocks connections to it', async () => {
    await Promise.all([runIn(open, serve), runIn(closed, serve)])
    assert.equal(await runIn(closed, fetchFrom(1)), `${getPublicHost(2)} ${BYTES}`)
    assert.equal(await runIn(open, fetchFrom(2, 'setTimeout(() => console.log("silence"), 1500)')), 'silence')

    // The bytes went through the simulated internet, in packets of Ethernet's size.
    await until(async () => (readTraffic(site)?.packets ?? 0) > BYTES / 1500 || undefined, stop.signal)
  })
})
