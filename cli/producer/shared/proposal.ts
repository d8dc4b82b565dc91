import { isError, ZeroAddress } from 'ethers'
import { decodeRevert } from '#client/messages/reverts.ts'
import type { Address, ProducerId } from '#common/ids.ts'
import { toAddress } from '#common/parse.ts'
import { buildProducersCall, type Chain } from './producer.ts'

/**
 * Reads who is proposed as a producer's new owner. That has no getter, but `acceptOwner` names it when it refuses another
 * sender.
 * @throws The execution client's error.
 */
export async function readProposedOwner(chain: Chain, producerId: ProducerId): Promise<Address | undefined> {
  const { to, data } = buildProducersCall(chain, 'acceptOwner', [producerId])

  try {
    // Without a proposal, the contract expects the zero address. Some nodes use an account of their own by default.
    await chain.provider.call({ from: ZeroAddress, to, data })
    return undefined
  } catch (error) {
    const revert = isError(error, 'CALL_EXCEPTION') && error.data ? decodeRevert(error.data) : undefined
    if (revert?.name !== 'NotOwner') throw error
    return revert.args.expected === ZeroAddress ? undefined : toAddress(revert.args.expected)
  }
}
