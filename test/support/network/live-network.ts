import {
  type BaseContract,
  type ContractTransactionReceipt,
  type ContractTransactionResponse,
  type JsonRpcProvider,
  NonceManager,
} from 'ethers'
import { readChainFacts } from '../../../deploy/chain.ts'
import { deployNetwork } from '../../../deploy/deploy.ts'
import { type ProtocolParameters, readParameters } from '../../../deploy/parameters.ts'
import { Clusters__factory } from '../../../typechain-types/factories/contracts/pools/Clusters__factory.ts'
import { KeyGeneration__factory } from '../../../typechain-types/factories/contracts/pools/KeyGeneration__factory.ts'
import { Pools__factory } from '../../../typechain-types/factories/contracts/pools/Pools__factory.ts'
import { PoolWithdrawals__factory } from '../../../typechain-types/factories/contracts/pools/PoolWithdrawals__factory.ts'
import { Producers__factory } from '../../../typechain-types/factories/contracts/producers/Producers__factory.ts'
import { Counts__factory } from '../../../typechain-types/factories/contracts/staking/Counts__factory.ts'
import { StakingPool__factory } from '../../../typechain-types/factories/contracts/staking/StakingPool__factory.ts'
import { WindDown__factory } from '../../../typechain-types/factories/contracts/staking/WindDown__factory.ts'
import { WithdrawalQueue__factory } from '../../../typechain-types/factories/contracts/staking/WithdrawalQueue__factory.ts'
import { deployerOn } from '../contracts/deployer.ts'
import { g1, newKey, operatorSignature, proofOfPossession } from '../contracts/signatures.ts'
import { randomWallet } from '../randomness.ts'
import type { Member } from './chain.ts'

/** Enough for each call. This client's estimates are too low for some. */
const GAS_LIMIT = 8_000_000n

/** Deploys all contracts on a chain that runs. One account sends everything: it is staker and owner of all producers too. */
export async function deployLive({
  provider,
  beaconUrl,
  choices,
}: {
  readonly provider: JsonRpcProvider
  readonly beaconUrl: string
  readonly choices?: Partial<ProtocolParameters>
}) {
  const chain = await readChainFacts(beaconUrl)
  const deployer = deployerOn(provider)
  const parameters = { ...readParameters('devnet'), ...choices }
  const { addresses } = await deployNetwork({ signer: deployer, chain, parameters })
  const signer = new NonceManager(deployer)
  const contracts = {
    stakingPool: StakingPool__factory.connect(addresses.stakingPool, signer),
    withdrawalQueue: WithdrawalQueue__factory.connect(addresses.withdrawalQueue, signer),
    pools: Pools__factory.connect(addresses.pools, signer),
    counts: Counts__factory.connect(addresses.counts, signer),
    poolWithdrawals: PoolWithdrawals__factory.connect(addresses.poolWithdrawals, signer),
    windDown: WindDown__factory.connect(addresses.windDown, signer),
    producers: Producers__factory.connect(addresses.producers, signer),
    clusters: Clusters__factory.connect(addresses.clusters, signer),
    keyGeneration: KeyGeneration__factory.connect(addresses.keyGeneration, signer),
  }
  const { chainId } = await provider.getNetwork()

  /** Sends a call. Throws the contract's custom error if it refuses: this client's receipts do not name it. */
  async function send(contract: BaseContract, method: string, args: readonly unknown[], value = 0n): Promise<ContractTransactionReceipt> {
    const call = contract.getFunction(method)
    await call.staticCall(...args, { value, gasLimit: GAS_LIMIT })
    const sent = (await call(...args, { value, gasLimit: GAS_LIMIT })) as ContractTransactionResponse
    const receipt = await sent.wait()
    if (receipt === null) throw new Error(`expected a receipt of ${method}, got none`)
    return receipt
  }

  async function register(): Promise<Member> {
    const { producers } = contracts
    const [key, { address: operator, privateKey: operatorKey }] = [newKey(), randomWallet()]
    const owner = deployer.address
    const [judge, registration] = [
      { chainId, verifyingContract: addresses.producers },
      { owner, operator, key },
    ]
    const signature = operatorSignature(judge, registration, operatorKey)
    const possession = proofOfPossession(judge, registration)
    const args = [owner, operator, signature, g1(key.toPublicKey()), possession, '/ip4/127.0.0.1/tcp/9000']
    await send(producers, 'register', args, parameters.bond)
    return { id: await producers.producerOf(operator), owner, operator, operatorKey, key }
  }

  return { ...contracts, addresses, parameters, facts: chain, chainId, staker: deployer.address, send, register }
}
