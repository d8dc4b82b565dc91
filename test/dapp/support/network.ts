import { type BaseWallet, type BigNumberish, HDNodeWallet, JsonRpcProvider, parseEther, toBeHex, toQuantity } from 'ethers'
import { network } from 'hardhat'
import { deployNetwork } from '../../../deploy/deploy.ts'
import { readParameters } from '../../../deploy/parameters.ts'
import systemContracts from '../../../devnet/chain/execution/system-contracts.json' with { type: 'json' }
import { Counts__factory } from '../../../typechain-types/factories/contracts/staking/Counts__factory.ts'
import { serveRpc } from '../../support/chain/rpc-server.ts'
import { beaconState, MAINNET } from '../../support/network/beacon-state.ts'

const SECONDS_PER_SLOT = 12
const GENESIS_VALIDATORS_ROOT = `0x${'67'.repeat(32)}`
/** Returns the word that its storage has under the given key: the simulator writes its own roots into the real ring. */
const KEY_VALUE_CODE = '0x5f35545f5260205ff3'
const RICH = parseEther('1000')

export type TestNetwork = Awaited<ReturnType<typeof startNetwork>>

/** The real contracts with mainnet's parameters, on a chain of their own that is served over HTTP. */
export async function startNetwork() {
  const connection = await network.create({ override: { initialDate: '2026-11-20T12:00:00Z' } })
  const { networkHelpers } = connection
  const { url: rpcUrl, close } = await serveRpc(connection)
  const provider = new JsonRpcProvider(rpcUrl, undefined, { staticNetwork: true, cacheTimeout: -1, pollingInterval: 20 })
  for (const { address, code } of [systemContracts.depositContract, systemContracts.withdrawalRequests]) {
    await networkHelpers.setCode(address, code)
  }
  for (const { address } of [systemContracts.beaconRoots, systemContracts.history]) await networkHelpers.setCode(address, KEY_VALUE_CODE)

  const personWith = async (ether: BigNumberish): Promise<BaseWallet> => {
    const wallet = HDNodeWallet.createRandom(undefined, undefined).connect(provider)
    await networkHelpers.setBalance(wallet.address, ether)
    return wallet as unknown as BaseWallet
  }
  const deployer = await personWith(RICH)
  const genesisTime = (await networkHelpers.time.latest()) - 100 * SECONDS_PER_SLOT
  const { addresses } = await deployNetwork({
    signer: deployer,
    chain: {
      genesisTime: BigInt(genesisTime),
      secondsPerSlot: BigInt(SECONDS_PER_SLOT),
      slotsPerEpoch: BigInt(MAINNET.slotsPerEpoch),
      epochsPerHistoricalVector: BigInt(MAINNET.epochsPerHistoricalVector),
      epochsPerSlashingsVector: 8_192n,
      shardCommitteePeriod: 256n,
      pendingPartialWithdrawalsLimit: BigInt(MAINNET.pendingPartialWithdrawalsLimit),
      genesisForkVersion: '0x00000000',
      genesisValidatorsRoot: GENESIS_VALIDATORS_ROOT,
      depositContract: systemContracts.depositContract.address,
    },
    parameters: readParameters('mainnet'),
  })
  const counts = Counts__factory.connect(addresses.counts, deployer)

  return {
    addresses,
    provider,
    rpcUrl,
    personWith,
    close: () => {
      provider.destroy()
      close()
    },
    /** Gives the network ETH as validators do, with nobody's call. */
    earn: async (amount: bigint) => {
      const before = await provider.getBalance(addresses.stakingPool)
      await networkHelpers.setBalance(addresses.stakingPool, before + amount)
    },
    setBalance: (address: string, amount: bigint) => networkHelpers.setBalance(address, amount),
    /** Returns what undoes all later blocks, as a reorganization does. */
    remember: async () => (await networkHelpers.takeSnapshot()).restore,
    now: () => networkHelpers.time.latest(),
    pass: (seconds: number) => networkHelpers.time.increase(seconds),
    /** Counts the network, which has no pools yet: its ETH is all in the contract. */
    count: async () => {
      await (await counts.snapshot()).wait()
      const timestamp = await networkHelpers.time.latest()
      const snapshotId = (await counts.queryFilter(counts.filters.SnapshotTaken(), 'latest'))[0]?.args.snapshotId
      if (snapshotId === undefined) throw new Error('expected a snapshot in the latest block')
      const slot = Math.floor((timestamp - genesisTime) / SECONDS_PER_SLOT) - 1
      const state = beaconState({ layout: 'fixed', preset: MAINNET, slot, genesisValidatorsRoot: GENESIS_VALIDATORS_ROOT })
      await networkHelpers.setStorageAt(systemContracts.beaconRoots.address, toBeHex(timestamp, 32), state.blockRoot)
      const proof = { state: state.state, balances: state.balances([]), records: [], payload: [] }
      await (await counts.count(snapshotId, 1, 0, proof)).wait()
    },
    chainId: toQuantity((await provider.getNetwork()).chainId),
  }
}
