import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { afterEach, describe, it } from 'node:test'
import { oneCluster, registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { useTestNodes } from '#test/support/p2p/test-nodes.ts'

describe('startNetwork with stalled handshakes', () => {
  const { start, getAddress } = useTestNodes()
  const sockets = new Set<Socket>()

  const hold = (socket: Socket): void => {
    sockets.add(socket.on('error', () => undefined))
    socket.on('close', () => sockets.delete(socket))
  }

  afterEach(() => {
    for (const socket of sockets) socket.destroy()
  })
  it('admits a registered producer while an attacker holds more idle connections than the limit', async () => {
    const a = await start(1)
    a.follow(oneCluster([await registeredAt(2)]))

    const port = Number(/tcp\/(\d+)/.exec(a.addresses()[0] ?? '')?.[1])
    for (let at = 0; at < 80; at++) hold(connect(port, '127.0.0.1'))
    await until('the first is turned away', () => sockets.size < 80)

    const restarted = await start(2)
    restarted.follow(oneCluster([await getAddress(a)]))
    await until('connected', () => a.status().every(({ connected }) => connected), 5_000)
  })

  it('aborts a handshake that does not finish in time', async () => {
    const a = await start(1)
    const socket = connect(Number(/tcp\/(\d+)/.exec(a.addresses()[0] ?? '')?.[1]), '127.0.0.1')
    hold(socket)
    await until('closed', () => socket.destroyed, 5_000)
  })

  it('reaches a producer although many other registered addresses never respond', async (test) => {
    const silent = createServer(hold).listen(0, '127.0.0.1')
    test.after(() => silent.close())
    await once(silent, 'listening')

    const { port } = silent.address() as AddressInfo
    const a = await start(1)
    const b = await start(2)
    b.follow(oneCluster([await registeredAt(1)]))

    const others = await Promise.all(Array.from({ length: 120 }, (_, at) => registeredAt(100 + at)))
    a.follow(
      oneCluster([
        ...others.map((registeredPeer) => ({
          ...registeredPeer,
          address: registeredPeer.address.replace('/tcp/1/', `/tcp/${port}/`),
        })),
        await getAddress(b),
      ]),
    )
    await until('connected', () => a.status().some(({ connected }) => connected), 4_000)
  })
})
