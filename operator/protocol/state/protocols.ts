import type { Epoch } from '#common/ids.ts'

/**
 * The oldest version of the peer protocol that this release supports. Members of earlier versions had other rounds
 * in a proposal, so they would choose other blocks than the rest.
 */
const OLDEST_PROTOCOL = 3
/**
 * The newest version that this release supports. Each producer announces its newest version on chain, as a suffix of
 * the peer address that it registers.
 */
export const NEWEST_PROTOCOL = 3
/** Epochs until an announced upgrade takes effect. By then the announcement is finalized, so all members see it. */
export const NOTICE_EPOCHS = 8

/** The version that a producer supports: `before` until epoch `from`, and `protocol` from then on. */
type ProtocolSupport = { readonly before: number; readonly protocol: number; readonly from: number }

const SUPPORT_PATTERN = /^([1-9]\d?),([1-9]\d?)@(\d{1,12})$/

/**
 * Parses the version suffix of a registered peer address, which is its third `#`-separated part.
 * "address#proof#3,4@4711" means version 3 before epoch 4711, and version 4 from then on. No suffix means the oldest.
 */
function parseProtocolSupport(registered: string): ProtocolSupport {
  const match = SUPPORT_PATTERN.exec(registered.split('#', 3)[2] ?? '')
  if (match === null) return { before: OLDEST_PROTOCOL, protocol: OLDEST_PROTOCOL, from: 0 }

  const [, before, protocol, from] = match
  return { before: Number(before), protocol: Number(protocol), from: Number(from) }
}

/**
 * Returns the protocol version that a cluster uses in an epoch: the newest that all members support. All members get
 * the same result, because they announce their versions on chain. No member can force a version that is too old.
 * @param registered The members' registered peer addresses at the finalized block.
 * @param newest The newest version of this release.
 */
export function getClusterProtocol(
  registered: readonly string[],
  epoch: Epoch,
  newest: number = NEWEST_PROTOCOL,
): number {
  const versions = registered
    .map(parseProtocolSupport)
    .map(({ before, protocol, from }) => (epoch < from ? before : protocol))
  return Math.max(OLDEST_PROTOCOL, Math.min(newest, ...versions))
}

/**
 * Returns a registered peer address whose suffix announces this release's version. An upgrade takes effect after
 * `NOTICE_EPOCHS`, a downgrade at once.
 */
export function withProtocolVersion(registered: string, now: Epoch, newest: number = NEWEST_PROTOCOL): string {
  const support = parseProtocolSupport(registered)
  if (support.protocol === newest) return registered

  const current = getClusterProtocol([registered], now, newest)
  const suffix = current === newest ? `${newest},${newest}@0` : `${current},${newest}@${now + NOTICE_EPOCHS}`
  return `${stripProtocolVersion(registered)}#${suffix}`
}

/** Returns `address` with the version suffix of the `registered` one. */
export const replaceAddress = (address: string, registered: string): string =>
  [address, ...registered.split('#').slice(2)].join('#')

/** Returns a registered peer address without its version suffix. */
export const stripProtocolVersion = (registered: string): string => registered.split('#', 2).join('#')
