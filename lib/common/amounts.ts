export const WEI_PER_GWEI = 10n ** 9n
/** Wei by which a balance can fall short of what was deposited, because shares are rounded down. */
export const ROUNDING_TOLERANCE = 4n
const DECIMALS = 18
const WEI_PER_ETH = 10n ** BigInt(DECIMALS)
/** Amounts are shown with six decimals. */
const SHOWN_STEP = 10n ** 12n

/** Formats wei as ETH with all digits and no unit: "1.5", "0.499999999999999999". */
export function formatExactEth(wei: bigint): string {
  const magnitude = wei < 0n ? -wei : wei
  const fraction = (magnitude % WEI_PER_ETH).toString().padStart(DECIMALS, '0').replace(/0+$/, '')
  return `${wei < 0n ? '-' : ''}${magnitude / WEI_PER_ETH}${fraction === '' ? '' : `.${fraction}`}`
}

/**
 * Formats wei as ETH: "0.5 ETH". It rounds to the gwei, and then cuts off after six decimals, so that a user can spend a
 * balance or a capacity as it is shown. An amount that would look like zero gets more decimals, or is shown in wei.
 */
export function formatEth(wei: bigint): string {
  const magnitude = wei < 0n ? -wei : wei
  const wholeGwei = ((magnitude + WEI_PER_GWEI / 2n) / WEI_PER_GWEI) * WEI_PER_GWEI
  const rounded = wholeGwei < SHOWN_STEP ? wholeGwei : wholeGwei - (wholeGwei % SHOWN_STEP)
  if (rounded === 0n && magnitude > 0n) return `${wei} wei`
  return `${formatExactEth(wei < 0n ? -rounded : rounded)} ETH`
}

/** Formats two amounts that a message compares. They are rounded, unless different amounts would then look the same. */
export function formatEthPair(first: bigint, second: bigint): readonly [string, string] {
  const texts = [formatEth(first), formatEth(second)] as const
  return first !== second && texts[0] === texts[1]
    ? [`${formatExactEth(first)} ETH`, `${formatExactEth(second)} ETH`]
    : texts
}

/** Formats a balance and the larger amount that is needed. That amount is rounded up, so that it suffices as shown. */
export const formatShortfall = (balance: bigint, needed: bigint): readonly [string, string] =>
  formatEthPair(balance, ((needed + SHOWN_STEP - 1n) / SHOWN_STEP) * SHOWN_STEP)

/** Formats a gas price, given in wei: "1.5 gwei". */
export const formatGwei = (wei: bigint): string => `${formatExactEth(wei * WEI_PER_GWEI)} gwei`

export const min = (a: bigint, b: bigint): bigint => (a < b ? a : b)
export const max = (a: bigint, b: bigint): bigint => (a > b ? a : b)

/** Divides and rounds up. */
export const ceilDiv = (a: bigint, b: bigint): bigint => (a + b - 1n) / b
