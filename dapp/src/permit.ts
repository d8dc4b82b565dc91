import { Signature, TypedDataEncoder, verifyTypedData } from 'ethers'
import type { Permit } from '#client/calls/actions.ts'
import { isDeclined } from '#client/messages/wallet-errors.ts'
import { getLatestView, type Network } from '#client/network.ts'
import { assertSameDeployment, isContractCode } from './send.ts'
import { type Connection, canBatch } from './wallet.ts'

/** Seconds for which a permit is valid. That leaves time for a hardware wallet and for a slow transaction. */
const PERMIT_LIFETIME = 3_600

const PERMIT_TYPES = {
  Permit: [
    { name: 'owner', type: 'address' },
    { name: 'spender', type: 'address' },
    { name: 'value', type: 'uint256' },
    { name: 'nonce', type: 'uint256' },
    { name: 'deadline', type: 'uint256' },
  ],
}

/** The wallets that have left a permit unanswered. If the user gives up on that prompt, the next attempt uses `approve`. */
const unansweredWallets = new WeakSet<Connection['provider']>()

/**
 * Asks the wallet to sign an EIP-2612 permit that lets the wBondETH contract take `amount` (wei) of the account's bETH.
 * @returns Undefined if the caller has to use `approve` instead: the account is a contract, the wallet returns no
 * valid signature, or it batches calls, which takes one confirmation instead of two. A permit moves nothing by itself,
 * so this is safe after any error.
 * @throws The wallet's error only if the user declines.
 */
export async function requestWrapPermit(
  network: Network,
  wallet: Connection,
  amount: bigint,
): Promise<Permit | undefined> {
  const { addresses, chainId, provider } = network
  const [code, hasBatches] = await Promise.all([provider.getCode(wallet.account), canBatch(wallet)])
  if (isContractCode(code) || hasBatches || unansweredWallets.has(wallet.provider)) return undefined

  // The signature alone lets the spender take the bETH. So a malicious node that names a false wBondETH contract has to
  // be caught now, not only before the transaction.
  await assertSameDeployment(wallet, network)

  const { block, read } = await getLatestView(network)
  // A local chain's last block can be hours old.
  const deadline = BigInt(Math.max(block.timestamp, Math.floor(Date.now() / 1_000)) + PERMIT_LIFETIME)
  const domain = { name: 'Open Pools Ether', version: '1', chainId, verifyingContract: addresses.stakingPool }
  const permit = {
    owner: wallet.account,
    spender: addresses.wrappedBondEther,
    value: amount,
    nonce: await read('stakingPool', 'nonces', wallet.account),
    deadline,
  }

  unansweredWallets.add(wallet.provider)

  try {
    const params = [wallet.account, JSON.stringify(TypedDataEncoder.getPayload(domain, PERMIT_TYPES, permit))]
    const { v, r, s } = Signature.from(await wallet.provider.request({ method: 'eth_signTypedData_v4', params }))
    // For example, a smart account that is not deployed yet has no code, and signs with its owner's key.
    return verifyTypedData(domain, PERMIT_TYPES, permit, { v, r, s }) === wallet.account
      ? { deadline, v, r, s }
      : undefined
  } catch (error) {
    if (isDeclined(error)) throw error
    return undefined
  } finally {
    unansweredWallets.delete(wallet.provider)
  }
}
