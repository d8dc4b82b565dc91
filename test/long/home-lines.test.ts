import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, describe, it, type TestContext } from 'node:test'
import { enterHomeNamespaces, startHomes } from '#devnet/scenario/network/homes.ts'
import { getPublicHost } from '#devnet/scenario/network/links.ts'
import { runShell } from '#devnet/scenario/network/namespaces.ts'
import { Processes } from '#devnet/scenario/processes.ts'
import { assertDelivers, getPeerStatus, startTestNetwork } from '#test/support/p2p/test-network.ts'
import { oneCluster, registeredAt } from '../support/adapters/peers.ts'
import { until } from '../support/adapters/wait.ts'
import type { PeerReport } from '../support/processes/peer-process.ts'

const noHomes = enterHomeNamespaces()
const PORT = 8640
const SLOW_MS = 90_000
const [OPEN, HIDDEN] = [
  [1, 2, 3],
  [4, 5],
] as const
const ALL = [...OPEN, ...HIDDEN]

describe('five nodes behind routers, with delay and loss', { skip: noHomes ?? false }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'home-lines-'))
  const processes = new Processes()
  const site = startHomes({ homes: ALL.length, processes, dataDir: folder })
  const seen = new Map<number, PeerReport>()
  const inRouter = (home: number, commands: string): void =>
    runShell(`nsenter --net=/dev/shm/router-${home} sh -ec '${commands}'`)
  const drop = (home: number, what: string): void =>
    inRouter(
      home,
      `nft "add table ip wall; add chain ip wall through { type filter hook forward priority 0; }; add rule ip wall through ${what} drop"`,
    )
  const cards = await Promise.all(
    ALL.map((home) => registeredAt(home, home <= OPEN.length ? `/ip4/${getPublicHost(home)}/tcp/${PORT}` : '')),
  )
  const children = ALL.map((home) => {
    const [command = '', ...flags] = site.createHome(home, { port: PORT, isOpen: home <= OPEN.length }).launcher
    const child = spawn(command, [...flags, process.execPath, 'test/support/processes/peer-process.ts', String(home)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    createInterface({ input: child.stdout }).on('line', (line) => seen.set(home, JSON.parse(line)))
    return child
  })
  after(async () => {
    for (const child of children) child.kill()
    await processes.stopAll()
    rmSync(folder, { recursive: true })
  })

  const getPeer = (from: number, to: number) => seen.get(from)?.peers.find(({ producers }) => producers[0] === to)

  /** Waits until these nodes have all received a message from each other that was sent after this call. */
  async function waitForFullMesh(t: TestContext, what: string, homes: readonly number[] = ALL): Promise<void> {
    // Here `Date.now` stands still in each stall. It would be behind the clock of the nodes.
    const since = new Date()
    const hasReceivedAll = (to: number): boolean =>
      homes.every((from) => from === to || (seen.get(to)?.lastSentAt[from] ?? 0) > since.getTime())
    await until(what, () => homes.every(hasReceivedAll), SLOW_MS)

    const end = new Date()
    t.diagnostic(`${what}: ${end.getTime() - since.getTime()} ms`)
  }

  it('meet, although one router lets nobody in at the registered port', async (t) => {
    drop(3, 'iifname wan ct state new')
    await until('the start', () => seen.size === ALL.length, SLOW_MS)
    for (const child of children) child.stdin.write(`${JSON.stringify(cards)}\n`)
    await waitForFullMesh(t, 'all have met')
    await until('two circuits', () => (getPeer(4, 5)?.relays.length ?? 0) >= 2 && getPeer(4, 2)?.by === 'tcp', SLOW_MS)
    assert.equal(getPeer(4, 5)?.by, 'relay')
    assert.equal(getPeer(4, 3)?.by, 'relay')
  })

  it('go on when the line of a relay breaks', async (t) => {
    const relay = OPEN.find((home) => getPeer(4, home)?.peerId === getPeer(4, 5)?.relays[0]) ?? assert.fail('no relay')
    inRouter(
      relay,
      'nft "add table ip cut; add chain ip cut through { type filter hook forward priority 0; policy drop; }"',
    )
    await waitForFullMesh(t, 'the hidden nodes hear each other again', HIDDEN)
    inRouter(relay, 'nft delete table ip cut')
    await waitForFullMesh(t, 'the relay is back')
  })

  for (const [home, label] of [
    [4, 'without an open port'],
    [2, 'whose old address stays registered'],
  ] as const) {
    it(`go on when a node ${label} gets a new address`, async (t) => {
      inRouter(home, `ip address flush dev wan; ip address add 11.${home}.0.77/8 dev wan`)
      await waitForFullMesh(t, 'all hear each other again')
    })
  }

  it('have refused nobody', () => {
    assert.deepEqual(
      [...seen.values()].flatMap(({ peers }) => peers.filter(({ bannedUntil }) => bannedUntil > 0)),
      [],
    )
  })

  it('a node that listens on all addresses is reached by IPv6 and IPv4', async (t) => {
    const [six, four, open] = await startTestNetwork(t, ['hidden', 'hidden', 'hidden'], [])

    for (const [from, host] of [
      [open, 'ip4/127.0.0.1'],
      [six, 'ip6/::1'],
      [four, 'ip4/127.0.0.1'],
    ] as const) {
      from.node.follow(oneCluster([...open.registrations.slice(0, 2), await registeredAt(3, `/${host}/tcp/${PORT}`)]))
    }

    for (const from of [six, four]) await assertDelivers(from, open)
    await until(
      'direct connections',
      () => [six, four].every((from) => getPeerStatus(from, open)?.by === 'tcp'),
      SLOW_MS,
    )
    assert.ok(open.node.addresses().some((address) => address.startsWith(`/ip6/::1/tcp/${PORT}`)))
  })
})
