import { setTimeout as sleep } from 'node:timers/promises'
import type { phase0 } from '@lodestar/types'
import { Contract, HDNodeWallet } from 'ethers'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { Address, Gwei, MemberIndex, PoolId, ProducerId, Root, ValidatorIndex } from '#common/ids.ts'
import { type Log, silentLog } from '#common/log.ts'
import { toPublicKey, toRoot } from '#common/parse.ts'
import { BUILDER_KEY } from '#devnet/chain/beacon/builder-key.ts'
import { type RunningChain, startChain } from '#devnet/chain/start-chain.ts'
import { connectBeaconNode } from '#ethereum/beacon/connect.ts'
import type { BeaconNodeClient } from '#ethereum/beacon/node.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { computeSigningRoot } from '#ethereum/spec/signing-roots.ts'
import { getGenesisFork } from '#ethereum/spec/validator-messages.ts'
import { systemClock } from '#operator/adapters/clock.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { type P2pNetwork, startNetwork } from '#operator/adapters/p2p/network.ts'
import { DutyService, type DutyServicePorts } from '#operator/duties/service.ts'
import type { DutyPool } from '#operator/duties/types.ts'
import type { OperatorKey } from '#operator/ports/signer.ts'
import { NEWEST_PROTOCOL } from '#operator/protocol/state/protocols.ts'
import { getPeerSeed, oneCluster } from '../adapters/peers.ts'
import { until } from '../adapters/wait.ts'
import { createRealCrypto, sha } from '../simulation/crypto.ts'
import { createDisk, createGatedKey, createProtectedSigner, createUngatedKey } from '../simulation/signer.ts'

const SIZE = 4
const listMembers = (size: number): ProducerId[] => Array.from({ length: size }, (_, at) => (at + 1) as ProducerId)
export const MEMBERS = listMembers(SIZE)
/** Not the address that the chain's own blocks pay. */
export const FEE_RECIPIENT = `0x${'5e'.repeat(20)}` as Address
/** The chain's builder collects its payloads' fees here. */
export const BUILDER_ADDRESS = `0x${'b1'.repeat(20)}` as Address
const BUILDER_STAKE_GWEI = 100 * 10 ** 9
/** A fifth of the chain's ETH, so that the validator is often drawn. */
const ETHER = 128
const PAUSE_MS = 200
/** A busy machine takes long. */
const TIMEOUT_MS = 600_000

const DEPOSIT_ABI = [
  'function deposit(bytes pubkey, bytes withdrawal_credentials, bytes signature, bytes32 deposit_data_root) payable',
]

export type ChainCluster = {
  readonly chain: RunningChain
  /** For the test's own reads. Unlike the members' node, it has the chain's history. */
  readonly node: BeaconNodeClient
  /** Aborts when the cluster ends. */
  readonly signal: AbortSignal
  readonly validatorIndex: ValidatorIndex
  readonly services: readonly DutyService[]
  readonly stop: () => Promise<void>
}

/** Returns a condition that does not hold while the beacon node is too busy to answer. */
export const ignoringErrors = (condition: () => Promise<boolean>) => (): Promise<boolean> =>
  condition().catch((error: unknown) => {
    if (error instanceof BeaconError && error.code !== 'MALFORMED') return false
    throw error
  })

/** Sends a signed deposit to the deposit contract from a prefunded account, and waits until the chain has it. */
async function sendDeposit(chain: RunningChain, data: phase0.DepositData, account = 0): Promise<void> {
  // The beacon node sets the preset, which comes before anything of Lodestar's.
  const { ssz } = await import('@lodestar/types')
  const provider = await connectProvider(chain.executionUrl)
  const wallet = HDNodeWallet.fromPhrase(chain.mnemonic, undefined, `m/44'/60'/0'/0/${account}`).connect(provider)
  const call = new Contract(chain.depositContract, DEPOSIT_ABI, wallet).getFunction('deposit')
  const sent = await call(
    data.pubkey,
    data.withdrawalCredentials,
    data.signature,
    ssz.phase0.DepositData.hashTreeRoot(data),
    {
      value: BigInt(data.amount) * 10n ** 9n,
    },
  )
  await sent.wait()
  provider.destroy()
}

/** Deposits the stake of the chain's builder. It becomes a builder only if that deposit is still queued at Gloas. */
export async function depositBuilderStake(chain: RunningChain, node: BeaconNodeClient): Promise<void> {
  const pubkey = BUILDER_KEY.toPublicKey().toBytes()
  const credentials = toRoot(`0xb0${'00'.repeat(11)}${BUILDER_ADDRESS.slice(2)}`)
  const message = {
    publicKey: toPublicKey(bytesToHex(pubkey)),
    withdrawalCredentials: credentials,
    amount: BigInt(BUILDER_STAKE_GWEI) as Gwei,
  }
  const root = computeSigningRoot({ type: 'deposit', ...message }, getGenesisFork(node.spec.genesisForkVersion))
  const signature = BUILDER_KEY.sign(hexToBytes(root)).toBytes()
  const data = { pubkey, withdrawalCredentials: hexToBytes(credentials), amount: BUILDER_STAKE_GWEI, signature }
  // The cluster's deposit may be on its way from the first account.
  await sendDeposit(chain, data, 1)
}

type ProcessOverrides = {
  /** The number of members. */
  readonly size?: number
  /** Also deposits the builder's stake at the start. It stays queued until epoch 3, so Gloas must come by then. */
  readonly hasBuilder?: boolean
  /** Returns what stands between the members and their beacon node, which is pruned and checkpoint-synced. */
  readonly proxyBeacon?: (url: string) => Promise<string>
  readonly getLog?: (member: ProducerId) => Log
  /** Returns what a member works with. A member without ports is silent. */
  readonly wrapPorts?: (ports: DutyServicePorts, ungated: OperatorKey) => DutyServicePorts | undefined
}

/**
 * Starts a local Ethereum with a validator of a cluster, and the shipped duty services of its
 * members on the shipped network. None of them has the validator's key, and one member stays
 * silent, if `wrapPorts` says nothing else. Resolves when the validator is active.
 */
export async function startChainCluster(
  options: Parameters<typeof startChain>[0] = {},
  {
    size = SIZE,
    hasBuilder = false,
    proxyBeacon = async (url) => url,
    getLog = () => silentLog,
    wrapPorts = (ports) => (ports.network.self === size ? undefined : ports),
  }: ProcessOverrides = {},
): Promise<ChainCluster> {
  const members = listMembers(size)
  const crypto = await createRealCrypto()
  const keys = crypto.poolKeys({ name: 'cluster', size, threshold: computeThreshold(size) })
  const end = new AbortController()
  const networks = new Map<ProducerId, P2pNetwork>()
  const chain = await startChain({ entryQueueEpochs: 0, ...options })

  const stop = async (): Promise<void> => {
    end.abort()
    await Promise.all([...networks.values()].map((network) => network.close()))
    await chain.stop()
  }

  /** Connects all members. Each knows the others as registered producers, with their peer ids. */
  async function connect(): Promise<void> {
    const registered = await Promise.all(
      members.map(async (producer) => {
        const seed = getPeerSeed(producer)
        const network = await startNetwork({
          ownProducerIds: [producer],
          seed,
          listen: ['/ip4/127.0.0.1/tcp/0'],
          log: getLog(producer),
        })
        networks.set(producer, network)

        const operator = crypto.operator(`operator ${producer}`).address
        const [address = ''] = network.addresses()[0]?.split('/p2p/') ?? []
        return { producer, operator, address: await createPeerAddress({ address, seed, operator }) }
      }),
    )
    for (const network of networks.values()) network.follow(oneCluster(registered))

    const isConnected = (): boolean =>
      [...networks.values()].every((memberNetwork) => memberNetwork.status().every(({ connected }) => connected))
    await until('all members connected', isConnected, TIMEOUT_MS)
  }

  async function deposit(node: BeaconNodeClient): Promise<void> {
    const message = {
      publicKey: keys.publicKey,
      withdrawalCredentials: `0x02${'00'.repeat(11)}${'ab'.repeat(20)}` as Root,
    }
    const amount = (BigInt(ETHER) * 10n ** 9n) as Gwei
    const root = computeSigningRoot(
      { type: 'deposit', ...message, amount },
      getGenesisFork(node.spec.genesisForkVersion),
    )
    const partials = members.map((at) => ({
      index: at as number as MemberIndex,
      signature: keys.sign(at as number as MemberIndex, root),
    }))
    const data = {
      pubkey: hexToBytes(keys.publicKey),
      withdrawalCredentials: hexToBytes(message.withdrawalCredentials),
      amount: ETHER * 10 ** 9,
      signature: hexToBytes(crypto.scheme.combine(partials.slice(1), computeThreshold(size))),
    }
    await sendDeposit(chain, data)
  }

  function startMember(
    self: ProducerId,
    { node, validatorIndex }: Pick<ChainCluster, 'node' | 'validatorIndex'>,
  ): DutyService[] {
    const member = self as number as MemberIndex
    const pool: DutyPool = {
      poolId: 6 as PoolId,
      drawId: 0,
      protocol: NEWEST_PROTOCOL,
      members,
      self: member,
      quorum: computeThreshold(size),
      validatorIndex,
      publicKey: keys.publicKey,
      publicShares: keys.publicShares,
      feeRecipient: FEE_RECIPIENT,
      operators: members.map((at) => crypto.operator(`operator ${at}`).address),
    }
    const noop = (): void => {}
    const disk = createDisk()
    const network = networks.get(self)?.forProducer(self)
    if (network === undefined) throw new Error(`member ${self} is not connected`)

    const ports = wrapPorts(
      {
        clock: systemClock,
        stopwatch: () => performance.now(),
        beacon: node,
        network,
        signer: createProtectedSigner({
          disk,
          getShare: () => ({ keys, member }),
          onSigned: noop,
          afterWrite: noop,
        }),
        operatorKey: createGatedKey({ disk, operator: crypto.operator(`operator ${self}`), afterWrite: noop }),
        verifyEcdsa: crypto.verifyEcdsa,
        scheme: crypto.scheme,
        pools: { at: () => [pool] },
        participationObserver: { onSigned: noop, onIncluded: noop },
        log: getLog(self),
        metrics: {
          due: noop,
          stage: noop,
          latency: noop,
          decided: noop,
          missed: noop,
          proposed: noop,
          included: noop,
          notIncluded: noop,
          messageDropped: noop,
          chainSplit: noop,
          doubleVoteSuspected: noop,
          completed: noop,
        },
        settings: {
          domainSeparator: sha('domain') as Root,
          firstRoundMs: chain.slotSeconds * 125,
        },
      },
      createUngatedKey(crypto.operator(`operator ${self}`)),
    )
    if (ports === undefined) return []

    const service = new DutyService(ports)
    service.start(end.signal)
    return [service]
  }

  try {
    const node = await connectBeaconNode({ url: chain.beaconUrl, log: silentLog })
    await Promise.all([deposit(node), hasBuilder && depositBuilderStake(chain, node)])

    let validatorIndex: ValidatorIndex | undefined

    const isActive = async (): Promise<boolean> => {
      await sleep(PAUSE_MS)

      const [found] = await node.getValidators([keys.publicKey], 'head')
      validatorIndex = found?.index
      return found?.status === 'active_ongoing'
    }

    await until('the validator active', ignoringErrors(isActive), TIMEOUT_MS)
    if (validatorIndex === undefined) throw new Error('the validator has no index')
    await connect()

    const pruned = await connectBeaconNode({ url: await proxyBeacon(chain.prunedBeaconUrl), log: silentLog })
    const target = { node: pruned, validatorIndex }
    const services = members.flatMap((self) => startMember(self, target))
    return { chain, node, validatorIndex, services, signal: end.signal, stop }
  } catch (error) {
    await stop()
    throw error
  }
}
