import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { runShell } from '#devnet/scenario/network/namespaces.ts'

/** The address at which members reach this process. */
export const HUB = '10.0.0.254'
/** Returns the address that a member has in its namespace. */
export const getHost = (member: number): string => `10.0.0.${member}`
/** Returns the address that other members dial and see. The relay of the member listens there. */
export const getOuterHost = (member: number): string => `10.0.1.${member}`
/** Returns the address of a stranger. This process can dial from it. */
export const getAttackerHost = (stranger: number): string => `10.0.2.${stranger}`

const getNamespace = (member: number): string => `/dev/shm/member-${member}`
/** Returns the command that runs a program in a member's namespace. The program ends with this process, even while it is paused. */
export const getLauncher = (member: number) =>
  ['setpriv', '--pdeathsig', 'KILL', 'nsenter', `--net=${getNamespace(member)}`] as const

/** The bridge drops the packets, so their sender learns nothing. It lets no member go round the relays. */
const RULES = `table bridge links {
  set cut { type ipv4_addr . ipv4_addr; }
  chain from_members { type filter hook input priority 0; ip saddr . ip daddr @cut drop; }
  chain to_members { type filter hook output priority 0; ip daddr . ip saddr @cut drop; }
  chain between_members { type filter hook forward priority 0; policy drop; }
}`

const getLinkId = (first: number, other: number): string => [first, other].sort().join()
/** Returns the ends of both halves of a link, as elements of the set `cut`. Each half joins a member and the relay. */
const getHalves = ([first = 0, other = 0]: readonly number[]): string =>
  `{ ${getHost(first)} . ${getOuterHost(other)}, ${getHost(other)} . ${getOuterHost(first)} }`

/**
 * The links between members. Each member has a network namespace, which a bridge joins to this process.
 * A relay stands before each member, as a router does. The relay slows links, and the kernel cuts them.
 */
export class Links {
  readonly #delays = new Map<string, number>()
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()

  /** Builds the network of this process. The fresh /dev/shm holds the namespaces, and hides them from the machine. */
  constructor() {
    runShell(`mount -t tmpfs tmpfs /dev/shm
      ip link set lo up
      ip address add ${getOuterHost(254)}/24 dev lo
      ip address add ${getAttackerHost(254)}/24 dev lo
      ip link add name hub address 02:00:00:00:00:01 up type bridge
      ip address add ${HUB}/24 dev hub
      echo '${RULES}' | nft -f -`)
  }

  /** Makes the namespace of a member, and opens the relay to its port. */
  async open(member: number, port: number): Promise<void> {
    const namespace = getNamespace(member)
    runShell(`touch ${namespace}
      unshare --net=${namespace} ip link set lo up
      ip link add name member-${member} master hub up type veth peer name eth0 netns ${namespace}
      nsenter --net=${namespace} sh -ec '
        ip link set eth0 up
        ip address add ${getHost(member)}/24 dev eth0
        ip route add default via ${HUB}'`)

    const server = createServer({ noDelay: true }, (socket) => {
      const dialer = Number(socket.remoteAddress?.split('.').at(-1))
      const upstream = connect({ host: getHost(member), port, localAddress: getOuterHost(dialer), noDelay: true })
      void this.#pass(socket, upstream, getLinkId(dialer, member))
      void this.#pass(upstream, socket, getLinkId(dialer, member))
    })
    server.listen(port, getOuterHost(member))
    await once(server, 'listening')
    this.#servers.push(server)
  }

  /** Drops all packets between two members, as a broken line does. */
  cut(members: readonly number[]): void {
    runShell(`nft add element bridge links cut '${getHalves(members)}'`)
  }

  heal(members: readonly number[]): void {
    runShell(`nft delete element bridge links cut '${getHalves(members)}'`)
  }

  /** Delays all packets between two members. 0: the link is as it was. */
  slow([first = 0, other = 0]: readonly number[], ms: number): void {
    this.#delays.set(getLinkId(first, other), ms)
  }

  close(): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  async #pass(from: Socket, to: Socket, link: string): Promise<void> {
    const delays = this.#delays

    async function* delayed(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
      for await (const chunk of chunks) yield delays.get(link) ? await sleep(delays.get(link), chunk) : chunk
    }

    this.#sockets.add(from)
    // Ignores a broken connection: the pipeline has closed both sockets then.
    await pipeline(from, delayed, to).catch(() => undefined)
    this.#sockets.delete(from)
  }
}
