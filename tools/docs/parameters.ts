import { EPOCHS_PER_DAY } from '#client/economics/network.ts'
import { NETWORKS, type NetworkName } from '#deploy/networks.ts'
import { type ProtocolParameters, readParameters, UNITS } from '#deploy/parameters.ts'
import { GENERATED_NOTICE, renderPage, renderTable } from './markdown.ts'

type ParameterName = keyof ProtocolParameters

const MEANINGS = {
  clusterSize: 'Members of a cluster (n).',
  minProducers: 'Eligible producers that the draw for a new pool must find.',
  maxPoolSize: 'Largest deposit of one pool.',
  bond: 'What each producer bonds.',
  maxLeverage: 'Deposits stop when total assets reach this multiple of the bonds.',
  dkgPenalty: 'Penalty for a bad dealing or a false complaint.',
  poolPenalty: 'Most that a member pays for a slashing, an unrequested exit or a balance loss.',
  totalLossThreshold: 'Slashed stake on the whole chain at which the slashing pause counts a slashed pool as lost.',
  fee: 'Protocol fee on rewards.',
  commission: 'Part of `fee` for producers and upkeep. The rest is for locked CDT.',
  maxUpkeep: 'Largest part of `fee` that pays for upkeep. It comes out of `commission`.',
  exitFee: 'Fee on a withdrawal. It goes to the stakers who stay.',
  maxGrowth: 'Fastest release of the reserve into the price, per epoch and as a part of the proven balances.',
  cdtEmission: 'Most CDT that is minted in a year.',
  nominalPools: 'Number of full pools from which all of `cdtEmission` is paid out.',
  minDeposit: 'Minimum deposit.',
  minRequest: 'Smallest withdrawal request.',
  deadShares: 'Paid in at deployment for shares that nobody owns, against inflation attacks.',
  term: 'How long one cluster holds a pool.',
  deadline: 'Time for a new pool to deposit, and for a rotation to complete.',
  attemptLength: 'Length of one attempt at a key generation or a rotation.',
  seedDelay: 'From the request of a draw to the epoch of its seed.',
  maxProofAge: 'Oldest proof of a balance that can end a term.',
  confirmationWindow: 'Time to prove that the beacon chain has accepted a withdrawal request.',
  sweepTime: 'Time allowed for the withdrawal sweep to reach a withdrawable validator.',
  activationDelay: 'From registration until a producer can be drawn.',
  checkInValidity: 'How long a check-in keeps a producer eligible.',
  unbondingPeriod: 'From leaving until the bond unlocks.',
  balanceProofInterval: 'A balance proof is paid only this long after the last paid one.',
  releaseTime: 'A gain enters the price over this time.',
  minRequestAge: 'A withdrawal request must be this much older than the snapshot that pays it.',
  staleAfter: 'Deposits stop after this time without a balance proof.',
  windDownAfter: 'Anybody may declare the wind-down after this time without a balance proof.',
  unpaidAfter: 'Anybody may declare the wind-down when a request has been unpaid for this time.',
  cdtMinLock: 'Shortest lock of CDT.',
} satisfies Record<ParameterName, string>

/** Returns the page that lists each protocol parameter with its value in each shipped set. */
export function renderParametersPage(): string {
  const rows = (Object.keys(MEANINGS) as ParameterName[]).map((name) => [
    `\`${name}\`${UNITS.get(name) === 'epochs' ? ' †' : ''}`,
    ...NETWORKS.map((network) => formatParameter(network, name)),
    MEANINGS[name],
  ])
  return renderPage([
    '# Parameters',
    `Parameters are fixed at deployment. The values are in [deploy/parameters](../../deploy/parameters), and [the protocol](../protocol.md) explains the rules. ${GENERATED_NOTICE}`,
    renderTable(['parameter', ...NETWORKS, 'meaning'], rows),
    '† Kept in epochs, so it gets shorter if slots do. The other periods are kept in seconds.',
  ])
}

function formatParameter(network: NetworkName, name: ParameterName): string {
  const value = Number(readParameters(network)[name])
  if (name === 'cdtEmission') return `${formatNumber(value / 1e18)} CDT`

  const unit = UNITS.get(name)

  switch (unit) {
    case 'wei':
      return value < 1e12 ? `${formatNumber(value / 1e9)} gwei` : `${formatNumber(value / 1e18)} ETH`
    case 'genesisEpochs':
    case 'epochs':
      if (network === 'devnet') return formatAmount(value, 'epoch')
      if (value % EPOCHS_PER_DAY === 0) return formatAmount(value / EPOCHS_PER_DAY, 'day')
      return `${formatAmount(value, 'epoch')} (${formatAmount(Math.round((value * 24 * 60) / EPOCHS_PER_DAY), 'minute')})`
    case 'basisPoints':
      return `${formatNumber(value / 100)}%`
    case 'partsPerMillion':
      return `${formatNumber(value)} ppm`
    case 'numbers':
      return formatNumber(value)
    case undefined:
      throw new Error(`the parameter ${name} has no unit`)
  }
}

function formatNumber(value: number): string {
  return value.toLocaleString('en-US')
}

function formatAmount(count: number, unit: string): string {
  return `${formatNumber(count)} ${unit}${count === 1 ? '' : 's'}`
}
