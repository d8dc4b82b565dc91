import { parseProducer } from '#client/abi/views.ts'
import { type BlockView, getLatestView, type Network, readEach } from '#client/network.ts'
import { getStanding } from '#client/rules/network-state.ts'
import type { Address, ProducerId } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'

/**
 * How many paid balance proofs are searched for upkeep pay: over five years on mainnet, for about 10 million gas in one
 * `eth_call`. A running operator searches far fewer, so a key can have older pay that it has never claimed.
 */
const MAX_PROOFS = 2_000

/** Wei of bETH that may stay on a key. Otherwise a stranger could hold back all ETH by sending one wei to a key. */
const MAX_DUST = 10n ** 14n

/** An amount of bETH: its shares, and their current value in wei. */
export type BondEther = { readonly shares: bigint; readonly value: bigint }

export type PaidProducer = {
  readonly id: ProducerId
  readonly isActive: boolean
  /** The owner's address is left out on purpose. A lying node could name a thief's, for the user to copy into --to. */
  readonly isOwnedByRecipient: boolean
  /** Unclaimed pay. `cdt` is in the token's smallest units. */
  readonly pay: BondEther & { readonly cdt: bigint }
}

/** What an operator key holds and can claim, according to the node. */
export type Holdings = {
  readonly operator: Address
  /** Wei. */
  readonly eth: bigint
  readonly bEth: BondEther
  readonly upkeep: BondEther & { readonly snapshotIds: readonly bigint[] }
  /** Undefined if the key is not registered. */
  readonly producer: PaidProducer | undefined
}

export const hasPay = ({ pay }: PaidProducer): boolean => pay.shares > 0n || pay.cdt > 0n

/** Returns whether a key's bETH and upkeep pay are too small to wait for. */
export const hasOnlyDust = ({ bEth, upkeep }: Holdings): boolean => bEth.value + upkeep.value <= MAX_DUST

/** Returns whether a key has nothing left but ETH and dust. */
export const isCollected = (key: Holdings): boolean =>
  hasOnlyDust(key) && (key.producer === undefined || !hasPay(key.producer))

export const listProducers = (holdings: readonly Holdings[]): readonly PaidProducer[] =>
  holdings.flatMap(({ producer }) => producer ?? [])

/**
 * Reads the holdings of operator keys at the latest block.
 * @throws The execution client's error (see `formatError`).
 */
export async function readHoldings(
  network: Network,
  operators: readonly Address[],
  recipient: Address,
): Promise<readonly Holdings[]> {
  const view = await getLatestView(network)
  return readEach(operators, async (operator) => {
    const { shares, snapshotIds } = await view.read('payroll', 'claimableUpkeep', operator, MAX_PROOFS)
    return {
      operator,
      eth: await network.provider.getBalance(operator),
      bEth: await readValue(view, await view.read('stakingPool', 'sharesOf', operator)),
      upkeep: { ...(await readValue(view, shares)), snapshotIds: [...snapshotIds] },
      producer: await readProducer(view, operator, recipient),
    }
  })
}

async function readProducer(view: BlockView, operator: Address, recipient: Address): Promise<PaidProducer | undefined> {
  const id = await view.read('producers', 'getProducerId', operator)
  if (id === 0n) return undefined

  const record = parseProducer(await view.read('producers', 'producer', id), toProducerId(id))
  const { shares, cdt } = await view.read('payroll', 'claimablePay', id)
  return {
    id: record.id,
    isActive: getStanding(record) === 'active',
    isOwnedByRecipient: record.owner === recipient,
    pay: { ...(await readValue(view, shares)), cdt },
  }
}

async function readValue({ read }: BlockView, shares: bigint): Promise<BondEther> {
  return { shares, value: shares === 0n ? 0n : await read('stakingPool', 'getPooledEthByShares', shares) }
}
