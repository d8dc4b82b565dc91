import type { Gwei, Hex, PublicKey, Root } from '../../../client/ids.ts'
import { bytesToHex } from '../../../ethereum/core/parse.ts'
import type { DepositDomain, DepositToSign } from '../../core/ports/deposit.ts'
import { type Codec, container, hex, root, uint } from '../messages/ssz.ts'
import { boundKey, tweakOf } from './bound-key.ts'
import { g1FromCompressed, g1ToCompressed } from './points.ts'

// These containers are those of the consensus specification (phase 0, "Beacon chain").
const depositMessage = container({ pubkey: hex<PublicKey>(48), credentials: hex(32), amount: uint(8) })
const forkData = container({ version: hex(4), genesisValidatorsRoot: hex(32) })
const signingData = container({ objectRoot: root, domain: hex(32) })

const DOMAIN_DEPOSIT = '0x03000000'
/** The prefix of compounding withdrawal credentials (EIP-7251). */
const COMPOUNDING = '0x02'

const rootOf = <T>(codec: Codec<T>, value: T): Root => bytesToHex(codec.type.hashTreeRoot(codec.write(value))) as Root

/** The key that a pool gets by one deposit, and what that key has to sign. */
export type BoundDeposit = { readonly tweak: bigint; readonly publicKey: PublicKey; readonly signingRoot: Root }

/** Computes what `Pools.deposit` computes for the group key P. Throws `BlsError` for a bad key. */
export function boundDeposit(domain: DepositDomain, groupKey: PublicKey, deposit: Omit<DepositToSign, 'round'>): BoundDeposit {
  const point = g1FromCompressed(groupKey)
  const tweak = tweakOf({ ...deposit, chainId: domain.chainId, contract: domain.pools, groupKey: point })
  const publicKey = g1ToCompressed(boundKey(point, tweak))
  return { tweak, publicKey, signingRoot: signingRootOf(domain, publicKey, deposit.amount) }
}

/** A deposit is valid in every fork. So its domain has no genesis validators root. */
function signingRootOf({ stakingPool, genesisForkVersion }: DepositDomain, pubkey: PublicKey, amount: Gwei): Root {
  const credentials: Hex = `${COMPOUNDING}${stakingPool.slice(2).padStart(62, '0')}`
  const fork = rootOf(forkData, { version: genesisForkVersion, genesisValidatorsRoot: `0x${'00'.repeat(32)}` })
  const objectRoot = rootOf(depositMessage, { pubkey, credentials, amount: Number(amount) })
  return rootOf(signingData, { objectRoot, domain: `${DOMAIN_DEPOSIT}${fork.slice(2, 58)}` })
}
