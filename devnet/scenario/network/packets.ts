/** Offsets in a VXLAN packet (RFC 7348, section 5) that carries IPv4 (RFC 791, section 3.1). */
const SOURCE_MAC = 14
const ETHER_TYPE = 20
const IP = 22
const TOTAL_LENGTH = IP + 2
const FRAGMENT = IP + 6
const PROTOCOL = IP + 9
const SOURCE = IP + 12
const DESTINATION = IP + 16
const OPTIONS = IP + 20
const IPV4 = 0x0800
/** The flag "more fragments", and the offset of a fragment. */
const IS_FRAGMENT = 0x3fff
/** By protocol, the offset of the checksum in its header: TCP (RFC 9293) and UDP (RFC 768). */
const CHECKSUM_AT = new Map([
  [6, 16],
  [17, 6],
])

/** Returns the destination of an encapsulated packet, or undefined if it carries no IPv4. */
export function readDestination(packet: Buffer): string | undefined {
  if (packet.length < OPTIONS || packet.readUInt16BE(ETHER_TYPE) !== IPV4) return undefined
  return packet.subarray(DESTINATION, OPTIONS).join('.')
}

function sumWords(packet: Buffer, from: number, to: number): number {
  let sum = 0
  for (let at = from; at < to; at += 2) sum += ((packet[at] ?? 0) << 8) + (at + 1 < to ? (packet[at + 1] ?? 0) : 0)
  return sum
}

/**
 * Does a network card's work, in place. It fills in the TCP or UDP checksum (RFC 1071), which the kernel offloads to
 * the card. It also changes the source MAC address: all routers share one, and the kernel drops frames from its own
 * address.
 */
export function completePacket(packet: Buffer): void {
  packet.writeUInt8(packet.readUInt8(SOURCE_MAC + 5) ^ 1, SOURCE_MAC + 5)

  const protocol = packet.readUInt8(PROTOCOL)
  const offset = CHECKSUM_AT.get(protocol)
  if (offset === undefined || (packet.readUInt16BE(FRAGMENT) & IS_FRAGMENT) !== 0) return

  const start = IP + 4 * (packet.readUInt8(IP) & 0xf)
  const end = IP + packet.readUInt16BE(TOTAL_LENGTH)
  if (start + offset + 2 > packet.length) return
  packet.writeUInt16BE(0, start + offset)

  const sum = sumWords(packet, SOURCE, OPTIONS) + protocol + (end - start) + sumWords(packet, start, end)
  packet.writeUInt16BE(0xffff - (sum % 0xffff), start + offset)
}
