import type { SecretKey } from '@chainsafe/blst'
import {
  type BaseContract,
  type ContractTransactionReceipt,
  type ContractTransactionResponse,
  getBytes,
  isError,
  type JsonRpcProvider,
  NonceManager,
} from 'ethers'
import { readChainFacts } from '#deploy/chain.ts'
import { deployNetwork } from '#deploy/deploy.ts'
import { type ProtocolParameters, readParameters } from '#deploy/parameters.ts'
import { IDepositContract__factory } from '#typechain/factories/contracts/interfaces/IDepositContract__factory.ts'
import { Ceremonies__factory } from '#typechain/factories/contracts/pools/Ceremonies__factory.ts'
import { Clusters__factory } from '#typechain/factories/contracts/pools/Clusters__factory.ts'
import { Pools__factory } from '#typechain/factories/contracts/pools/Pools__factory.ts'
import { PoolWithdrawals__factory } from '#typechain/factories/contracts/pools/PoolWithdrawals__factory.ts'
import { Producers__factory } from '#typechain/factories/contracts/producers/Producers__factory.ts'
import { Accounting__factory } from '#typechain/factories/contracts/staking/Accounting__factory.ts'
import { StakingPool__factory } from '#typechain/factories/contracts/staking/StakingPool__factory.ts'
import { WindDown__factory } from '#typechain/factories/contracts/staking/WindDown__factory.ts'
import { WithdrawalQueue__factory } from '#typechain/factories/contracts/staking/WithdrawalQueue__factory.ts'
import { at } from '../at.ts'
import { connectDeployer } from '../contracts/deployer.ts'
import { compressed } from '../contracts/deposits.ts'
import { g1, g2, newKey } from '../contracts/signatures.ts'
import { boundSecret, type Member, newProducer, randomShares, signCheckIn, signDeposit, signResult } from './signing.ts'

/** Enough for each call. This client's estimates are too low for some. */
const GAS_LIMIT = 8_000_000n
const DEPOSIT_TRIES = 10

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
  const deployer = connectDeployer(provider)
  const parameters = { ...readParameters('devnet'), ...choices }
  const { addresses } = await deployNetwork({ signer: deployer, chain, parameters })
  const signer = new NonceManager(deployer)
  const contracts = {
    stakingPool: StakingPool__factory.connect(addresses.stakingPool, signer),
    withdrawalQueue: WithdrawalQueue__factory.connect(addresses.withdrawalQueue, signer),
    pools: Pools__factory.connect(addresses.pools, signer),
    accounting: Accounting__factory.connect(addresses.accounting, signer),
    poolWithdrawals: PoolWithdrawals__factory.connect(addresses.poolWithdrawals, signer),
    windDown: WindDown__factory.connect(addresses.windDown, signer),
    producers: Producers__factory.connect(addresses.producers, signer),
    clusters: Clusters__factory.connect(addresses.clusters, signer),
    ceremonies: Ceremonies__factory.connect(addresses.ceremonies, signer),
  }
  const { chainId } = await provider.getNetwork()

  /**
   * Sends a call.
   * @throws The contract's custom error if it refuses: this client's receipts do not name it.
   */
  async function send(
    contract: BaseContract,
    method: string,
    args: readonly unknown[],
    value = 0n,
  ): Promise<ContractTransactionReceipt> {
    const call = contract.getFunction(method)
    await call.staticCall(...args, { value, gasLimit: GAS_LIMIT })

    const sent = (await call(...args, { value, gasLimit: GAS_LIMIT })) as ContractTransactionResponse
    const receipt = await sent.wait()
    if (receipt === null) throw new Error(`expected a receipt of ${method}, got none`)
    return receipt
  }

  const verifier = (verifyingContract: string) => ({ chainId, verifyingContract })
  /** All producers that `register` has made, in the order of their ids. */
  const members: Member[] = []

  async function checkIn(chosen: readonly Member[] = members): Promise<void> {
    const timestamp = (await provider.getBlock('latest'))?.timestamp ?? 0
    await send(contracts.producers, 'checkIn', signCheckIn(verifier(addresses.producers), chosen, timestamp))
  }

  /** Registers a producer. It can be drawn only after `checkIn`. */
  async function register(): Promise<Member> {
    const { keys, registration } = newProducer(verifier(addresses.producers), deployer.address)
    await send(contracts.producers, 'register', registration, parameters.bond)
    members.push({ id: await contracts.producers.getProducerId(keys.operator), ...keys })
    return at(members, members.length - 1)
  }

  /** Ends the key generation of a pool whose cluster is drawn. Returns the secret of its group key. */
  async function completeDkg(poolId: number): Promise<SecretKey> {
    const secret = newKey()
    const { drawId, attempt, members: drawn } = await contracts.clusters.getCeremony(poolId)
    const cluster = drawn.map((id) => at(members, Number(id) - 1))
    const outcome = { poolId, drawId, attempt, groupKey: compressed(secret), publicShares: randomShares(drawn.length) }
    const signers = { cluster, indices: [...cluster.keys()] }
    const result = signResult(verifier(addresses.ceremonies), outcome, signers, { cluster: [], indices: [] })
    await send(contracts.ceremonies, 'completeDkg', [poolId, g1(secret.toPublicKey()), result])
    return secret
  }

  /** Signs a pool's deposit for the next block, until one is in time. Returns the secret of the validator's key. */
  async function deposit(poolId: number, groupSecret: SecretKey): Promise<SecretKey> {
    const { pools, stakingPool } = contracts
    const depositContract = IDepositContract__factory.connect(chain.depositContract, provider)
    const credentials = await stakingPool.withdrawalCredentials()
    const { sent } = await pools.pool(poolId)

    for (let sends = 1; ; sends++) {
      const parent = await provider.send('eth_getBlockByNumber', ['latest', false])
      const history = { poolId, parentHash: parent.hash, depositRoot: await depositContract.get_deposit_root() }
      const secret = boundSecret(verifier(addresses.pools), groupSecret, history)
      const signature = g2(
        signDeposit(secret, { credentials, gwei: sent, genesisForkVersion: chain.genesisForkVersion }),
      )
      const count = Buffer.from(getBytes(await depositContract.get_deposit_count())).readBigUInt64LE()

      try {
        // A call on the last block would be refused: the signature is for the next one.
        await (
          await pools.deposit(poolId, g1(groupSecret.toPublicKey()), parent.number, count, signature, {
            gasLimit: GAS_LIMIT,
          })
        ).wait()
        return secret
      } catch (error) {
        if (!isError(error, 'CALL_EXCEPTION') || sends === DEPOSIT_TRIES) throw error
      }
    }
  }

  const steps = { send, register, checkIn, completeDkg, deposit }
  return { ...contracts, ...steps, addresses, parameters, facts: chain, chainId, staker: deployer.address }
}
