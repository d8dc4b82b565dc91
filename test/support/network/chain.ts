import type { SecretKey } from '@chainsafe/blst'
import { type AddressLike, parseEther, toBeHex, ZeroHash, zeroPadValue } from 'ethers'
import type { NetworkConnection } from 'hardhat/types/network'
import { type ProtocolParameters, readParameters } from '../../../deploy/parameters.ts'
import systemContracts from '../../../devnet/chain/execution/system-contracts.json' with { type: 'json' }
import type { Clusters } from '../../../typechain-types/contracts/pools/Clusters.ts'
import type { Producers } from '../../../typechain-types/contracts/producers/Producers.ts'
import { g1, newKey, operatorSignature, proofOfPossession } from '../contracts/signatures.ts'
import { randomWallet } from '../randomness.ts'
import { beaconState, MINIMAL, type StateContent, type StateLayout } from './beacon-state.ts'

const SECONDS_PER_SLOT = 60
const GENESIS_VALIDATORS_ROOT = `0x${'67'.repeat(32)}`
const BEACON_ROOTS = systemContracts.beaconRoots.address
const RING = 8191n
const NO_STATE = {
  header: { slot: 0n, proposerIndex: 0n, parentRoot: ZeroHash, stateRoot: ZeroHash, bodyRoot: ZeroHash },
  genesisBranch: [],
}
/** For calls after the one that proved a draw's mix. */
export const KNOWN_MIX = { timestamp: 0n, state: NO_STATE, randao: { mix: ZeroHash, branch: [] } }

export type Member = {
  readonly id: bigint
  readonly owner: string
  readonly operator: string
  /** The private key of `operator`. */
  readonly operatorKey: string
  readonly key: SecretKey
}
export type Chain = Awaited<ReturnType<typeof startChain>>

/** A chain whose beacon genesis is in a minute, and the means to move its time and to prove its RANDAO mixes. */
export async function startChain({ ethers, networkHelpers }: NetworkConnection, choices: Partial<ProtocolParameters>) {
  const parameters = { ...readParameters('devnet'), ...choices }
  const genesisTime = (await networkHelpers.time.latest()) + 60
  const facts = {
    genesisTime: BigInt(genesisTime),
    secondsPerSlot: BigInt(SECONDS_PER_SLOT),
    slotsPerEpoch: BigInt(MINIMAL.slotsPerEpoch),
    epochsPerHistoricalVector: BigInt(MINIMAL.epochsPerHistoricalVector),
    epochsPerSlashingsVector: 64n,
    shardCommitteePeriod: 4n,
    pendingPartialWithdrawalsLimit: BigInt(MINIMAL.pendingPartialWithdrawalsLimit),
    genesisForkVersion: '0x00000001',
    genesisValidatorsRoot: GENESIS_VALIDATORS_ROOT,
    depositContract: systemContracts.depositContract.address,
  }
  const epochNow = async () => Math.floor(((await networkHelpers.time.latest()) - genesisTime) / SECONDS_PER_SLOT / MINIMAL.slotsPerEpoch)
  /** Mines the first block of an epoch that is still to come. */
  const toEpoch = async (epoch: number | bigint) => {
    const time = genesisTime + Number(epoch) * MINIMAL.slotsPerEpoch * SECONDS_PER_SLOT
    if ((await networkHelpers.time.latest()) < time) await networkHelpers.time.increaseTo(time)
  }
  /** A signer for any address, contracts too, with ETH. */
  const as = async (address: AddressLike) => {
    const account = await ethers.resolveAddress(address)
    await networkHelpers.impersonateAccount(account)
    await networkHelpers.setBalance(account, parseEther('1000'))
    return ethers.getSigner(account)
  }
  /** Makes a state of the slot before `timestamp`, or of another, and makes EIP-4788 know it as the state before that time. */
  const proveState = async (content: Partial<StateContent>, timestamp: bigint) => {
    const slot = Number(timestamp - BigInt(genesisTime)) / SECONDS_PER_SLOT
    const known = { layout: 'fixed', preset: MINIMAL, slot: Math.ceil(slot) - 1, genesisValidatorsRoot: GENESIS_VALIDATORS_ROOT } as const
    const proven = beaconState({ ...known, ...content })
    await networkHelpers.setStorageAt(BEACON_ROOTS, timestamp % RING, zeroPadValue(toBeHex(timestamp), 32))
    await networkHelpers.setStorageAt(BEACON_ROOTS, (timestamp % RING) + RING, proven.blockRoot)
    return proven
  }
  type MixChoices = { readonly epoch: number; readonly stateEpoch?: number; readonly layout?: StateLayout }
  /** Makes a state of the first slot after `epoch` with that epoch's mix. */
  const proveMix = async (mix: string, { epoch, stateEpoch = epoch + 1, layout = 'fixed' }: MixChoices) => {
    const slot = stateEpoch * MINIMAL.slotsPerEpoch
    const timestamp = BigInt(genesisTime + (slot + 1) * SECONDS_PER_SLOT)
    const proven = await proveState({ layout, slot, mixes: [{ epoch, mix }] }, timestamp)
    return { timestamp, state: proven.state, randao: proven.randaoMix(epoch) }
  }
  /** Genesis is the time of the next block. */
  const begin = () => networkHelpers.time.setNextBlockTimestamp(genesisTime)
  const { chainId } = await ethers.provider.getNetwork()
  return { ethers, networkHelpers, chainId, parameters, facts, epochNow, toEpoch, as, proveState, proveMix, begin }
}

/** What tests do with producers and clusters, over and over. */
export function servantsOf({ chainId, parameters, toEpoch, proveMix }: Chain, producers: Producers, clusters: Clusters) {
  const judged = { chainId, verifyingContract: String(producers.target) }
  const register = async (): Promise<Member> => {
    const [key, owner] = [newKey(), randomWallet().address]
    const { address: operator, privateKey: operatorKey } = randomWallet()
    const registration = { owner, operator, key }
    const signature = operatorSignature(judged, registration, operatorKey)
    const possession = proofOfPossession(judged, registration)
    const [address, pays] = ['/ip4/127.0.0.1/tcp/9000', { value: parameters.bond }]
    await producers.register(owner, operator, signature, g1(key.toPublicKey()), possession, address, pays)
    return { id: await producers.producerOf(operator), owner, operator, operatorKey, key }
  }
  /** Carries out the oldest draw, and others with its seed, in the first epoch that can. */
  const draw = async (mix: string, mostPlaces = 128) => {
    const epoch = Number(await clusters.seedEpochOf(await clusters.nextDraw()))
    await toEpoch(epoch + 1)
    const { timestamp, state, randao } = await proveMix(mix, { epoch })
    return clusters.draw(timestamp, state, randao, mostPlaces)
  }
  return { judged, register, draw }
}
