import { AbiCoder, concat, dataSlice, getBytes, hexlify, id, keccak256, ZeroHash, zeroPadBytes } from 'ethers'
import { IDepositContract__factory } from '../../typechain-types/factories/contracts/interfaces/IDepositContract__factory.ts'
import { GWEI, hasValidator, proveBalances, readPools } from './balance-proofs.ts'
import { buildBalanceLeaves, getValidatorGindex, hashPublicKey, merkleize, toChunk } from './beacon-state.ts'
import type { Fork } from './fork.ts'
import { derivePublicKey, ORDER, sign } from './keys.ts'

/** The secret of each key that the helpers give to a cluster. */
export const GROUP_SECRET = 1n
const DOMAIN_DEPOSIT = '0x03000000'
/** The validator index of the first pool. It has the size of an index on mainnet. */
const FIRST_VALIDATOR_INDEX = 2_200_000
const FAR_FUTURE_EPOCH = 2n ** 64n - 1n

/** Gives each waiting pool an active validator. A network without any pool requests its first. */
export async function activatePools(fork: Fork): Promise<void> {
  const { node, parameters, clock, pools, stakingPool } = fork
  // Pools deposit only while the price is current.
  await proveBalances(fork, 0n)
  if (!(await stakingPool.isSlashingPaused())) {
    for (const { id, stage } of await readPools(fork)) {
      if (stage !== 'requested') continue
      const isLate = (await clock.epoch()) >= (await pools.pool(id)).requested + parameters.deadline
      await (isLate ? expirePool(fork, id) : skipCeremony(fork, id))
    }
    const hasPool = (await readPools(fork)).some((pool) => pool.stage === 'deposited' || hasValidator(pool))
    if (!hasPool && (await stakingPool.freeEther()) >= (await stakingPool.minPoolSize())) {
      await node.send(pools.requestPool.populateTransaction())
      await skipCeremony(fork, Number(await pools.lastPoolId()))
    }
  }
  await reportPools(fork)
  await proveBalances(fork, 0n)
}

/** Frees the ETH of a pool whose deadline is over, or ends with this epoch. */
async function expirePool({ node, network, pools }: Fork, poolId: number): Promise<void> {
  await node.mineAfter(network.secondsPerEpoch)
  await node.send(pools.expire.populateTransaction(poolId))
}

/** Deposits a pool without a ceremony, because the keys of the forked network's producers are not available. */
async function skipCeremony(fork: Fork, poolId: number): Promise<void> {
  const { node, addresses, pools } = fork
  await node.impersonate(addresses.ceremonies)
  await node.send(
    pools.setGroupKey.populateTransaction(poolId, derivePublicKey(GROUP_SECRET).compressed),
    addresses.ceremonies,
  )
  await depositPool(fork, poolId)
}

/** Deposits for the key that is bound to the last block (docs/bound-key.md). */
export async function depositPool(
  { node, network, addresses, chain, pools, stakingPool }: Fork,
  poolId: number,
): Promise<void> {
  const depositContract = IDepositContract__factory.connect(chain.depositContract, node.provider)
  const parent = await node.getHead()
  const { point } = derivePublicKey(GROUP_SECRET)
  const depositRoot = await depositContract.get_deposit_root()
  const types = ['bytes32', 'uint256', 'address', 'uint32', 'bytes32[4]', 'bytes32', 'bytes32']
  const binding = [
    id('Open Pools bound key'),
    network.chainId,
    addresses.pools,
    poolId,
    Object.values(point),
    parent.hash,
    depositRoot,
  ]
  const secret = (GROUP_SECRET + BigInt(keccak256(AbiCoder.defaultAbiCoder().encode(types, binding)))) % ORDER

  const credentials = await stakingPool.withdrawalCredentials()
  const { sent } = await pools.pool(poolId)
  const message = merkleize([hashPublicKey(derivePublicKey(secret).compressed), credentials, toChunk(sent)])
  const domain = concat([
    DOMAIN_DEPOSIT,
    dataSlice(merkleize([zeroPadBytes(chain.genesisForkVersion, 32), ZeroHash]), 0, 28),
  ])
  const deposits = BigInt(hexlify(getBytes(await depositContract.get_deposit_count()).reverse()))
  await node.send(
    pools.deposit.populateTransaction(
      poolId,
      point,
      parent.number,
      deposits,
      sign(secret, merkleize([message, domain])),
    ),
  )
}

/** Reports an active validator for each pool in the entry queue. */
export async function reportPools(fork: Fork): Promise<void> {
  const allPools = await readPools(fork)
  // The mock state has no other validators, so an index only has to differ from those of the other pools.
  let nextIndex = allPools.reduce((next, { index }) => Math.max(next, index + 1), FIRST_VALIDATOR_INDEX)
  for (const { id, stage, sent } of allPools) {
    if (stage !== 'deposited') continue
    await reportValidator(fork, id, { index: BigInt(nextIndex++), gwei: sent / GWEI, isSlashed: false })
  }
}

/** Proves to the contracts that a pool's validator has this index and balance, and is active or has just been slashed. */
export async function reportValidator(
  fork: Fork,
  poolId: number,
  { index, gwei, isSlashed }: { readonly index: bigint; readonly gwei: bigint; readonly isSlashed: boolean },
): Promise<void> {
  const { node, chain, pools, stakingPool, clock } = fork
  const epoch = await clock.epoch()
  const validator = {
    pubkeyRoot: hashPublicKey(await pools.publicKey(poolId)),
    withdrawalCredentials: await stakingPool.withdrawalCredentials(),
    effectiveBalance: gwei,
    slashed: isSlashed,
    activationEligibilityEpoch: epoch,
    activationEpoch: epoch,
    exitEpoch: isSlashed ? epoch : FAR_FUTURE_EPOCH,
    withdrawableEpoch: isSlashed ? epoch + chain.epochsPerSlashingsVector : FAR_FUTURE_EPOCH,
  }
  const root = merkleize(
    Object.values(validator).map((field) => (typeof field === 'string' ? field : toChunk(BigInt(field)))),
  )
  const mockState = await fork.publishState(
    new Map([...buildBalanceLeaves(new Map([[index, gwei]])), [getValidatorGindex(index), root]]),
  )
  const record = { index, validator, branch: mockState.getBranch(getValidatorGindex(index)) }
  const proof = {
    timestamp: mockState.timestamp,
    state: mockState.state,
    record,
    balance: mockState.proveValidatorBalances([index]),
  }
  await node.send(pools.report.populateTransaction(poolId, proof))
}
