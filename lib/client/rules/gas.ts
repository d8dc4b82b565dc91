// Figures for gas that no node can estimate when it is needed, mostly because the call would still revert. They are those
// after Glamsterdam (docs/gas.md). They show a cost, reserve ETH, or decide whether a call is worth sending. A
// transaction's gas limit always comes from an estimate.

/**
 * The gas of one pool in a balance proof. It is the unit in which the contracts pay for upkeep, the permissionless
 * calls that keep the network running (contracts/staking/Payroll.sol).
 */
export const GAS_PER_UPKEEP_UNIT = 21_000n
/** The units of a balance proof besides its pools: the snapshot and the last call. */
const FIXED_UNITS_PER_PROOF = 28

/** Estimates the gas of a balance proof of this many pools. */
export const estimateBalanceProofGas = (pools: number): bigint =>
  BigInt(pools + FIXED_UNITS_PER_PROOF) * GAS_PER_UPKEEP_UNIT

/** Gas of `Accounting.takeSnapshot`. */
export const SNAPSHOT_GAS = 281_000n
/** Mainnet's 2.2 million validator balances fill this many leaves of the beacon state. */
const BALANCE_LEAVES = 550_000
/** The gas of one 32-byte hash in a proof, at the floor price of calldata (EIP-7976). */
const GAS_PER_HASH = 32 * 64
/** The gas of verifying and adding up one pool's balance. */
const EXECUTION_GAS_PER_POOL = 12_000n

/**
 * Estimates the gas of proving the last `unproven` of a snapshot's `pools`. This is closer than
 * `estimateBalanceProofGas` for a large network, whose pools share more hashes of the multiproof. A call pays for its
 * calldata or for its execution, whichever is more.
 */
export function estimateRemainingProofGas(pools: number, unproven: number): bigint {
  const hashesPerPool = Math.log2(BALANCE_LEAVES / Math.max(1, pools)) + 1.1
  const calldata = BigInt(Math.round(unproven * hashesPerPool * GAS_PER_HASH))
  const execution = BigInt(unproven) * EXECUTION_GAS_PER_POOL + estimateBalanceProofGas(0) - SNAPSHOT_GAS
  return calldata > execution ? calldata : execution
}

/** Gas of `Accounting.proveSlashings` on mainnet, unless most epochs have a slashing: 65 KiB of calldata (EIP-7976). */
export const SLASHINGS_PROOF_GAS = 4_400_000n

/** Returns the gas that a balance proof may need in addition while a slashed pool awaits its penalty, or else 0. */
export const estimateSlashingsProofGas = (
  pools: readonly { readonly penaltyEpoch: number }[],
  epoch: number,
): bigint => (pools.some(({ penaltyEpoch }) => epoch < penaltyEpoch) ? SLASHINGS_PROOF_GAS : 0n)

/** Gas of `Payroll.claimPay`. */
export const CLAIM_GAS = 200_000n
/** An operator claims pay only when it is worth this many times the gas of the claim. */
export const MIN_CLAIM_RATIO = 20n

/** Gas that a staker keeps for a first deposit, a first request and its claim, with a margin. */
export const STAKER_GAS_RESERVE = 1_200_000n

/** Gas of a producer's registration and of a transfer to a new account, with a margin. */
export const REGISTRATION_GAS = 3_200_000n

/**
 * The gas that is shown and allowed for a transaction that cannot be simulated in advance. Without a limit, a lying node
 * could burn a whole block's gas with it. It leaves room for Glamsterdam's price of new storage (EIP-8037).
 */
export const DEPENDENT_GAS = 1_000_000n

/**
 * The gas of calls that revert until an approval, an unwrap or a permit is there, in percent of a new approval's gas.
 * Most of both is new storage, so the ratio roughly holds across Glamsterdam, which makes that dearer (docs/gas.md).
 * Each figure is for the first such call in a network. A repeated one needs 25 to 45% less.
 */
export const DEPENDENT_GAS_PERCENT = [
  ['withdrawalQueue', 'requestWithdrawal', 305n],
  ['wrappedBondEther', 'deposit', 265n],
  ['wrappedBondEther', 'depositWithPermit', 370n],
  ['cdtStaking', 'lock', 495n],
] as const

/**
 * The gas of a first payment's transfers and new storage, after Glamsterdam (docs/gas.md). A simulation without bETH
 * pays nothing, so it lacks them.
 */
export const FIRST_PAYMENT_GAS = 230_000n

/** The default ceiling for the gas price of programs that run unattended, in wei per gas: 30 gwei. */
export const UNATTENDED_MAX_GAS_PRICE = 30n * 10n ** 9n
