import { fileURLToPath } from 'node:url'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { recordVerification } from '#cli/producer/shared/verification.ts'
import type { ProducerId } from '#common/ids.ts'
import { silentLog as log } from '#common/log.ts'
import { toProducerId } from '#common/parse.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { createBeaconNode } from '#ethereum/beacon/node.ts'
import { systemClock } from '#operator/adapters/clock.ts'
import type { RegisteredPeer } from '#operator/adapters/p2p/address-book.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { startNetwork } from '#operator/adapters/p2p/network.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { getPeerSeed, oneCluster } from '#test/support/adapters/peers.ts'
import { OperatorProcess } from '#test/support/processes/operator-process.ts'
import { Random } from '#test/support/simulation/random.ts'
import { type BenchChain, benchBeaconServer } from '../seats/beacon.ts'
import { createMockExecutionClient } from '../seats/execution.ts'
import { ADDRESSES, ORIGIN } from '../seats/names.ts'
import { type BenchPool, createBenchPool, getOtherOperatorKey, storeShares } from '../seats/pools.ts'
import { sharedBeacon, startProducer, toDutyPools } from '../seats/record.ts'
import { HOST, OperatorFiles } from '../support/operator.ts'

/** The members are followed by four spare relays. The first two members are measured. */
const PRODUCERS = Array.from({ length: 20 }, (_, at) => toProducerId(at + 1))
const MEMBERS = PRODUCERS.slice(0, 16)
const MEASURED = MEMBERS.slice(0, 2)
const OPEN_MEMBERS = [1, 3, 4]
const hasOpenPort = (producer: ProducerId): boolean => OPEN_MEMBERS.includes(producer) || !MEMBERS.includes(producer)

/** An operator without an open port dials loopback addresses only on a local chain. */
const CHAIN_ID = 31_337

/** Milliseconds by which a member delays its messages. Messages that arrive together would share their writes. */
const DELAY_MS = { min: 10, max: 100 }

async function createMeasured(producer: ProducerId, pools: readonly BenchPool[]) {
  const files = new OperatorFiles()
  const keys = await createKeys({ dataDir: files.dataDir, passwordFile: files.passwordFile, count: 1, lightKdf: true })
  await storeShares(pools, files, [producer])
  files.bind(CHAIN_ID, ADDRESSES.registry)
  await recordVerification(files, { chainId: String(CHAIN_ID), registry: ADDRESSES.registry, origin: ORIGIN })

  const isOpen = hasOpenPort(producer)
  return { files, isOpen, ...(await files.reserveAddress(keys, [producer], { isOpen })) }
}

async function startOther(producer: ProducerId, peers: readonly RegisteredPeer[]) {
  const seed = getPeerSeed(producer)
  const listen = hasOpenPort(producer) ? [`/ip4/${HOST}/tcp/0`] : []
  const node = await startNetwork({
    ownProducerIds: [producer],
    seed,
    listen,
    isLocalChain: true,
    producerLookup: {
      last: async () => PRODUCERS.length,
      read: async (ids) => peers.filter((peer) => ids.includes(peer.producer)),
    },
    log,
  })
  const [address = ''] = node.addresses()[0]?.split('/p2p/') ?? []
  const operator = privateKeyToAddress(getOtherOperatorKey(producer))
  return { node, producer, operator, address: await createPeerAddress({ address, seed, operator }) }
}

function withDelays(network: Peers): Peers {
  const random = new Random(network.self)
  const delays = MEMBERS.map(() => random.int(DELAY_MS.min, DELAY_MS.max))
  return { ...network, send: (to, ...rest) => void setTimeout(() => network.send(to, ...rest), delays[to - 1]) }
}

/**
 * Starts a cluster of 16 on real libp2p, which serves `poolCount` pools. Two members are the shipped program with its
 * signer. The other members, the spare relays and both nodes run in this process.
 */
export async function startCluster(chain: BenchChain, poolCount: number) {
  const pools = Array.from({ length: poolCount }, (_, at) => createBenchPool(at, MEMBERS))
  const measured = await Promise.all(MEASURED.map((producer) => createMeasured(producer, pools)))
  const peers: RegisteredPeer[] = measured.flatMap(({ ownCards }) => ownCards)
  const others = await Promise.all(PRODUCERS.slice(MEASURED.length).map((producer) => startOther(producer, peers)))
  peers.push(...others)

  const server = benchBeaconServer(
    chain,
    pools.map(({ publicKey }) => publicKey),
    () => {},
    CHAIN_ID,
  )
  const execution = createMockExecutionClient(chain, { pools, peers }, CHAIN_ID)
  await Promise.all([server.start(), execution.start()])

  const operators = measured.map(({ files, isOpen, listen, httpPort }) => {
    const args = [
      ...['--data-dir', files.dataDir, '--password-file', files.passwordFile, '--registry', ADDRESSES.registry],
      ...['--rpc-url', execution.url, '--beacon-url', server.url, '--listen', listen, '--single-user'],
    ]
    return {
      isOpen,
      operator: new OperatorProcess({
        args,
        httpPort,
        program: fileURLToPath(new URL('./operator.ts', import.meta.url)),
      }),
    }
  })

  const shutdown = new AbortController()

  async function connect(): Promise<void> {
    // The measured operator gets its share of the circuits only if it is up when the others choose their relays.
    for (const { operator } of operators)
      await operator.until('the start', ({ peersConnected }) => peersConnected > 0, 40)

    const dutyPools = toDutyPools(pools, chain, new Map(peers.map(({ producer, operator }) => [producer, operator])))
    const client = createBeaconNode({ url: server.url, spec: await loadBeaconSpec(server.url), log })
    const all = dutyPools.map(({ validatorIndex }) => validatorIndex)
    const beacon = sharedBeacon(client, { chain, all, scheduler: { hold: (answer) => answer } })

    for (const { node, producer } of others) {
      const alone = { clusters: [], registered: peers.filter((peer) => peer.producer === producer) }
      node.follow(MEMBERS.includes(producer) ? oneCluster(peers.slice(0, MEMBERS.length)) : alone)

      const seats = {
        key: getOtherOperatorKey(producer),
        network: withDelays(node.forProducer(producer)),
        pools,
        dutyPools,
      }
      startProducer({ ...seats, clock: systemClock, beacon, log, chainId: CHAIN_ID }, shutdown.signal)
    }
  }

  async function stop(): Promise<void> {
    shutdown.abort()
    for (const { operator } of operators) await operator.stop('SIGKILL')
    await Promise.all([server.stop(), execution.stop(), ...others.map(({ node }) => node.close())])
    for (const { files } of measured) files.remove()
  }

  /** Returns how many circuits each relay in this process carries. */
  const countCircuits = (): readonly number[] =>
    others.filter(({ producer }) => hasOpenPort(producer)).map(({ node }) => node.load().circuits)

  return { operators, nodeUrls: [server.url, execution.url], connect, countCircuits, stop }
}
