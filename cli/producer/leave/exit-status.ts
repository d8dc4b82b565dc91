import { isError } from 'ethers'
import { parseProducer } from '#client/abi/views.ts'
import { decodeRevert } from '#client/messages/reverts.ts'
import { getStanding } from '#client/rules/network-state.ts'
import type { Address, Milliseconds, ProducerId } from '#common/ids.ts'
import type { RevertName } from '#contracts/ports.ts'
import { isRevert } from '#rpc/revert.ts'
import { getPeriodSeconds } from '#upkeep/state/periods.ts'
import type { Chain } from '../shared/producer.ts'

/**
 * How far a producer has got with leaving the network. It is `leaving` after `leaveNetwork`, and `gone` once its bond
 * has been withdrawn.
 */
export type ExitStatus = {
  readonly producerId: ProducerId
  readonly owner: Address
  readonly status: 'active' | 'leaving' | 'gone'
  /** Wei. */
  readonly bond: bigint
  /** When the bond unlocks. For an active producer: when it would unlock if the producer left now. */
  readonly bondUnlocksAt: Milliseconds
  /** The name of the error with which `withdrawBond` would revert now. Null if it would succeed, or already has. */
  readonly refusal: RevertName | null
}

/** @throws The execution client's error. */
export async function readExitStatus(
  { provider, deployment, read }: Chain,
  producerId: ProducerId,
): Promise<ExitStatus> {
  const [record, refusal] = await Promise.all([
    read('producers', 'producer', producerId),
    simulateWithdrawBond(read, producerId),
  ])
  const producer = parseProducer(record, producerId)
  const unlocksAt =
    producer.left?.bondUnlocksAt ??
    (await readHeadTime(provider)) + getPeriodSeconds({ contracts: deployment }, 'unbondingPeriod')
  return {
    producerId,
    owner: producer.owner,
    status: getStanding(producer),
    bond: await read('stakingPool', 'getPooledEthByShares', record.shares),
    bondUnlocksAt: (unlocksAt * 1_000) as Milliseconds,
    refusal: producer.isBondWithdrawn ? null : refusal,
  }
}

const readHeadTime = async (provider: Chain['provider']): Promise<number> =>
  (await provider.getBlock('latest'))?.timestamp ?? Date.now() / 1_000

/** Simulates `withdrawBond`. Returns the name of its error, or null if it would succeed. */
async function simulateWithdrawBond(read: Chain['read'], producerId: ProducerId): Promise<ExitStatus['refusal']> {
  try {
    await read('producers', 'withdrawBond', producerId)
    return null
  } catch (error) {
    if (!isError(error, 'CALL_EXCEPTION') || !isRevert(error)) throw error
    return (error.data && decodeRevert(error.data)?.name) || 'Reverted'
  }
}
