// The simulated internet between the homes: it delays every packet, and drops some. Not every kernel has netem, so this
// process forwards the packets itself. Its argument is the number of homes.
import { createSocket } from 'node:dgram'
import { computeRoundTripMs, getCableHost, getPublicHost, HOME_END, HOST_END, LINK, VXLAN_PORT } from './links.ts'
import { completePacket, readDestination } from './packets.ts'

const REPORT_MS = 1_000
/** The kernel grants no more than `net.core.rmem_max`. */
const BUFFER_BYTES = 2 ** 23

const homes = Array.from({ length: Number(process.argv[2]) }, (_, index) => index + 1)
/** Returns the /24 subnet of an address. Tests may give a home another address in its subnet. */
const getSubnet = (host = ''): string => host.slice(0, host.lastIndexOf('.'))
const homeBySubnet = new Map(homes.map((home) => [getSubnet(getPublicHost(home)), home]))
const traffic = { packets: 0, lost: 0, bytes: 0 }

// Each home has its own socket, so that a burst from one does not overflow the buffer of the others.
for (const from of homes) {
  const socket = createSocket({ type: 'udp4', recvBufferSize: BUFFER_BYTES, sendBufferSize: BUFFER_BYTES })
  socket.on('message', (packet) => {
    const to = homeBySubnet.get(getSubnet(readDestination(packet)))
    if (to === undefined) return
    traffic.packets += 1
    traffic.bytes += packet.length

    if (Math.random() < LINK.loss) {
      traffic.lost += 1
      return
    }

    completePacket(packet)
    setTimeout(
      () => socket.send(packet, VXLAN_PORT, getCableHost(to, HOME_END)),
      Math.round(computeRoundTripMs(from, to, homes.length) / 2),
    )
  })
  socket.bind(VXLAN_PORT, getCableHost(from, HOST_END))
}

const report = (): void => console.log(JSON.stringify(traffic))
report()
setInterval(report, REPORT_MS)
