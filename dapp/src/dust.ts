/** Wei: 0.0001 ETH, the smallest amount that the page's balances show. */
const MIN_STAKE = 10n ** 14n

/**
 * Returns whether bETH or wBondETH worth `value` (wei) is shown as a stake. Less is the rest that "Max" leaves behind,
 * because the balance keeps growing until the transaction is included.
 */
export const isStake = (value: bigint): boolean => value >= MIN_STAKE

/** Returns whether losses or penalties have left nothing to show of a bond. `bond` is in wei. */
export const isBondLost = ({ bond }: { readonly bond: bigint }): boolean => !isStake(bond)
