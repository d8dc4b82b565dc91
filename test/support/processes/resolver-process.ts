// Runs in namespaces of its own, in which /etc/resolv.conf is a file of the test. Prints what a peer's
// name resolves to before and after that file has changed.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { multiaddr } from '@multiformats/multiaddr'
import { DialFilter } from '#operator/adapters/p2p/reachability.ts'

const dialable = new DialFilter()

for (const last of [2, 3]) {
  // The server at 127.0.0.N answers each question for an IPv4 address with 8.8.8.N (RFC 1035, 4.1).
  const server = createSocket('udp4', (query, from) => {
    const end = query.indexOf(0, 12) + 5
    const isForIp4 = query.readUInt16BE(end - 4) === 1
    const header = Buffer.from([0x81, 0x80, 0, 1, 0, isForIp4 ? 1 : 0, 0, 0, 0, 0])
    const record = Buffer.from(isForIp4 ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 8, 8, 8, last] : [])
    server.send([query.subarray(0, 2), header, query.subarray(12, end), record], from.port, from.address)
  })
  await once(server.bind(53, `127.0.0.${last}`).unref(), 'listening')
  writeFileSync(process.argv[2] ?? '', `nameserver 127.0.0.${last}\n`)
  console.log((await dialable.resolveIps(multiaddr('/dns/peer.example/tcp/8640'))).join())
}
