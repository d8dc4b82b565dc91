import { END_DATE_NOTICE, type Notice } from '#client/messages/notices.ts'
import type { Network } from '#client/network.ts'
import { formatRoughDuration } from '#common/text.ts'
import { formatAmount } from '../format.ts'
import { store } from '../state.ts'
import { Calculator } from './calculator.tsx'
import { Notices } from './notices.tsx'

function getSections(network: Network): Readonly<Record<string, readonly Notice[]>> {
  const { activationDelay, term, clusterSize, fee, commission, poolPenalty, dkgPenalty } = network.parameters
  const formatEpochs = (epochs: bigint) => formatRoughDuration(Number(epochs) * network.secondsPerEpoch)
  return {
    'You need': [
      [
        `A bond of ${formatAmount(network.bond)} ETH`,
        'It is the same for everyone. Your operator also needs some ETH for gas.',
      ],
      [
        'A machine that is always on',
        'It runs an execution client, a beacon node and the operator. It needs no open port.',
      ],
      [
        'Time',
        `You can be drawn after ${formatEpochs(activationDelay)}. Then you serve pools in clusters of ${clusterSize}, for ${formatEpochs(term)} each.`,
      ],
    ],
    'You earn': [
      [
        'Pay for each term',
        `Producers share ${Number(fee * commission) / 1e6}% of all rewards, by participation. That includes upkeep.`,
      ],
      ['Rewards on your bond', 'It earns the same as any stake.'],
      ['CDT', 'This token is paid with each term. Locked CDT earns a share of the fee. It may be worth nothing.'],
    ],
    'You risk': [
      ['Your whole bond', 'All bonds absorb a loss before stakers do, even if your own pools did nothing wrong.'],
      [
        'Penalties',
        `A slashing of your pool costs you ${formatAmount(poolPenalty)}\u00a0ETH. Cheating in a ceremony costs ${formatAmount(dkgPenalty)}\u00a0ETH.`,
      ],
      [
        'Unbonding time',
        `Your bond unlocks ${formatRoughDuration(network.unbondingPeriod)} after you leave, or later during a slashing pause.`,
      ],
      END_DATE_NOTICE,
    ],
  }
}

/** Tells a newcomer what a producer needs, earns and risks. */
export function ProducerOverview() {
  const network = store.network.value
  const overview = store.overview.value
  if (network === undefined || overview === undefined || overview.isWoundDown) return null
  return (
    <>
      <div class="columns three">
        {Object.entries(getSections(network)).map(([title, notices]) => (
          <section key={title} class="card">
            <h2>{title}</h2>
            <Notices notices={notices} />
          </section>
        ))}
      </div>
      <Calculator network={network} overview={overview} />
    </>
  )
}
