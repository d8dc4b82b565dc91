import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { describe, it, type TestContext } from 'node:test'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { checkPort } from '#cli/producer/doctor/port.ts'
import { toProducerId } from '#common/parse.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { startNetwork } from '#operator/adapters/p2p/network.ts'
import { PORT_CHECK, requestDial } from '#operator/adapters/p2p/port-check.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { getPeerSeed } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'

const at = (port: number, host = '127.0.0.1'): string => `/ip4/${host}/tcp/${port}`
const getPort = (address: Multiaddr): number => Number(address.getComponents()[1]?.value)
const freePort = async (): Promise<number> => (await reserveFreePorts({ host: '127.0.0.1', count: 1 }))[0] ?? 0
/** What both sides say first: each line with its length (multistream-select). */
const GREETING = Buffer.from(
  ['/multistream/1.0.0', PORT_CHECK].map((line) => `${String.fromCharCode(line.length + 1)}${line}\n`).join(''),
)

/** Starts an operator's node that knows nobody. Returns its address. */
async function startNode(t: TestContext, producer: number, host = '127.0.0.1'): Promise<Multiaddr> {
  const options = {
    ownProducerIds: [toProducerId(producer)],
    seed: getPeerSeed(producer),
    listen: [at(0, host)],
    log: recordingLog(),
  }
  const network = await startNetwork(options)
  t.after(() => network.close())
  return multiaddr(network.addresses().find((address) => address.includes('127.0.0.1')))
}

async function serve(t: TestContext, onSocket: (socket: Socket) => void): Promise<Multiaddr> {
  const server = createServer((socket) => onSocket(socket.on('error', () => undefined))).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => server.close())
  return multiaddr(at((server.address() as AddressInfo).port))
}

/** Starts a node that gives this answer, and whose dial never arrives. */
const startBlocked = (t: TestContext, answer: string): Promise<Multiaddr> =>
  serve(t, (socket) => socket.once('data', () => socket.once('data', () => socket.write(answer)).write(GREETING)))

/** Sends a request and then more bytes, without waiting. Returns the answer when the node has ended the connection. */
async function sendRawRequest(node: Multiaddr, request: Uint8Array, trailing = new Uint8Array()): Promise<string> {
  const received: Buffer[] = []
  const socket = connect(getPort(node), '127.0.0.1').on('error', () => undefined)
  socket.write(Buffer.concat([GREETING, request]))
  socket.on('data', (bytes: Buffer) => {
    received.push(bytes)
    if (Buffer.concat(received).length > GREETING.length) socket.write(trailing)
  })
  await new Promise((resolve) => socket.on('close', resolve))
  return Buffer.concat(received).subarray(GREETING.length).toString()
}

describe('servePortChecks', () => {
  it("dials only the client's own IP address, and sends no data", async (t) => {
    const sent: number[] = []
    const listener = await serve(t, (socket) => socket.resume().on('close', () => sent.push(socket.bytesRead)))
    assert.equal(await requestDial(await startNode(t, 1), multiaddr(at(getPort(listener), '127.0.0.9'))), '127.0.0.1')

    await until('the dial', () => sent.length > 0)
    assert.deepEqual(sent, [0])
  })

  it('does not dial an internal address of a scope that the node does not have', async (t) => {
    assert.equal(
      await requestDial(await startNode(t, 1, '0.0.0.0'), await serve(t, () => assert.fail('dialed'))),
      undefined,
    )
  })

  it('limits the dials of all clients together', async (t) => {
    const node = await startNode(t, 1)
    stopClock(t)

    const startedAt = Date.now()
    let dials = 0
    const port = getPort(await serve(t, () => dials++))
    let answers = 0

    // One address gets eight handshakes in two seconds.
    for (let round = 0; round < 4; round++) {
      const output = await Promise.all(
        Array.from({ length: 8 }, () => sendRawRequest(node, Uint8Array.of(port >> 8, port))),
      )
      answers += output.filter((answer) => answer === '127.0.0.1').length
      t.mock.timers.tick(2_100)
    }

    await until('the dials', () => dials >= answers)
    assert.ok(answers > 0 && dials <= 16 + (Date.now() - startedAt) / 5_000, `${dials} dials, ${answers} answers`)
  })

  it('closes the connection after silence, half a port, port 0 or a flood, and serves the next client', async (t) => {
    const node = await startNode(t, 1)
    const requests = [
      sendRawRequest(node, Uint8Array.of()),
      sendRawRequest(node, Uint8Array.of(7)),
      sendRawRequest(node, Uint8Array.of(0, 0)),
    ]
    const [silence, half] = await Promise.all([
      ...requests,
      sendRawRequest(node, Uint8Array.of(0, 9), new Uint8Array(2 ** 24)),
    ])
    assert.equal(silence, '')
    assert.equal(half, '')
    assert.equal(await requestDial(node, multiaddr(at(9))), '127.0.0.1')
  })
})

describe('checkPort', { concurrency: true }, () => {
  it('counts the nodes whose dial arrives, and leaves out those that do not answer', async (t) => {
    const nodes = [await startNode(t, 1), await startNode(t, 2), await startBlocked(t, '127.0.0.1'), multiaddr(at(9))]
    assert.deepEqual(await checkPort(at(await freePort()), nodes), { found: 'reached by 2 of 3 other operators' })
  })

  it('gives advice if no dial arrives, even though the port is open locally', async (t) => {
    const { found, advice } = await checkPort(at(await freePort()), [await startBlocked(t, '127.0.0.1')])
    assert.match(`${found}: ${advice}`, /^reached by 0 of 1 other operators: this is a loopback address/)
  })

  it('does not count a dial of another IP address than the given one', async (t) => {
    const { found } = await checkPort(at(await freePort(), '127.0.0.9'), [await startNode(t, 1)])
    assert.match(found, /^another operator sees this machine at 127\.0\.0\.1, not at 127\.0\.0\.9$/)
  })

  it('does not count its own request, which it gets if a producer has registered the same address', async (t) => {
    const address = at(await freePort())
    const { found } = await checkPort(address, [multiaddr(address), await startBlocked(t, '127.0.0.1')])
    assert.equal(found, 'reached by 0 of 1 other operators')
  })

  it('blames the DNS name, not the firewall, if the name does not resolve', async () => {
    assert.equal(
      (await checkPort('/dns/no-such-host.invalid/tcp/8640', [])).found,
      'no-such-host.invalid has no IP address',
    )
  })

  it('prints no response that is not an IP address, and does not report an unchecked port as fine', async (t) => {
    const byzantines = [await startBlocked(t, 'send your key to us'), await startBlocked(t, '::1%send-your-key-to-us')]
    const { found, advice } = await checkPort(at(await freePort()), byzantines)
    assert.match(
      `${found}: ${advice}`,
      /is reachable on port \d+, tested only from this machine: no other operator responded/,
    )
  })
})
