import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'
import { moveIntoNamespaces } from '#devnet/scenario/network/namespaces.ts'
import { until } from '#devnet/scenario/wait.ts'
import { getLauncher, getOuterHost, Links } from '#test/chaos/links.ts'

const PORT = 9000
/** Sends a word to each host that its parent names, on one connection for each. Tells its parent what arrives. */
const MEMBER = `
  const { connect, createServer } = require('node:net')
  const sockets = {}
  process.on('message', ({ host, word }) => (sockets[host] ??= connect(${PORT}, host)).write(word))
  createServer((socket) => socket.on('data', (word) => process.send(word + ' from ' + socket.remoteAddress)))
    .listen(${PORT}, '0.0.0.0', () => process.send('ready'))`

const skip = moveIntoNamespaces() ?? false

it('a cut drops the packets between two members alone, until it heals', { skip, timeout: 60_000 }, async (test) => {
  const links = new Links()
  test.after(() => links.close())

  const eventually = (holds: () => boolean) => until(async () => holds() || undefined, test.signal)

  const start = async (member: number) => {
    await links.open(member, PORT)

    const [command, ...flags] = getLauncher(member)
    const child = spawn(command, [...flags, process.execPath, '-e', MEMBER], {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
    test.after(() => child.kill())
    await once(child, 'message')

    const received: unknown[] = []
    child.on('message', (message) => received.push(message))
    return {
      received,
      send: (to: number, word: string) => child.send({ host: getOuterHost(to), word }),
      waitForMessage: (from: number, word: string) =>
        eventually(() => received.includes(`${word} from ${getOuterHost(from)}`)),
      // Reads the column "retrnsmt" of the connections in the member's namespace.
      repeatsPacket: () =>
        eventually(() => /:\w{8} \w\w:\w{8} 0*[1-9A-F]/.test(readFileSync(`/proc/${child.pid}/net/tcp`, 'utf8'))),
    }
  }

  const [one, two, three] = await Promise.all([start(1), start(2), start(3)])
  one.send(2, 'before')
  await two.waitForMessage(1, 'before')

  links.cut([1, 2])
  one.send(2, 'old connection')
  two.send(1, 'new connection')
  await Promise.all([one.repeatsPacket(), two.repeatsPacket()])
  one.send(3, 'beside')
  three.send(2, 'beside')
  await Promise.all([three.waitForMessage(1, 'beside'), two.waitForMessage(3, 'beside')])
  assert.deepEqual(one.received, [])
  assert.deepEqual(two.received, [`before from ${getOuterHost(1)}`, `beside from ${getOuterHost(3)}`])

  links.heal([1, 2])
  await Promise.all([two.waitForMessage(1, 'old connection'), one.waitForMessage(2, 'new connection')])
})
