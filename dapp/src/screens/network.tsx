import { useRef } from 'preact/hooks'
import { explainDepositLimit } from '#client/messages/notices.ts'
import { getPackedPools, listAllIds, sumSentInStage } from '#client/reads/pool-lifecycle.ts'
import { computeLossCover } from '#client/reads/queries.ts'
import { useChainRead } from '../chain-read.ts'
import { Fact } from '../components/fact.tsx'
import { Hero } from '../components/hero.tsx'
import { LatestProofs } from '../components/latest-proofs.tsx'
import { getPoolInterval, PoolsTable } from '../components/pools-table.tsx'
import { ProducersTable } from '../components/producers-table.tsx'
import { formatAmount } from '../format.ts'
import { store } from '../state.ts'

/** Seconds between two reads of the list of pools, which has one storage word for each. */
const READ_INTERVAL = 60
/** Up to this many pools, that list is small enough to read as often as the rows of their table. */
const MAX_SMALL_NETWORK = 2_000

/** Shows the state of the whole network, which everybody can check. */
export function NetworkScreen() {
  const isSmall = useRef(true)
  const lists = useChainRead(
    async (_, view) => {
      const [pools, lastProducerId] = await Promise.all([
        getPackedPools(view),
        view.read('producers', 'lastProducerId'),
      ])
      isSmall.current = pools.length <= MAX_SMALL_NETWORK
      return { pools, producerIds: listAllIds(lastProducerId) }
    },
    isSmall.current ? getPoolInterval() : READ_INTERVAL,
  )
  const network = store.network.value
  const overview = store.overview.value

  if (lists === undefined || network === undefined || overview === undefined) {
    return <Hero title="The network">Reading the chain …</Hero>
  }

  const free = overview.freeEther > 0n ? overview.freeEther : 0n
  return (
    <>
      <section class="hero">
        <h1>Total staked</h1>
        <p class="growing">
          {formatAmount(overview.totalAssets, 2)} <span class="unit">ETH</span>
        </p>
      </section>
      <PoolsTable pools={lists.pools} />
      <ProducersTable ids={lists.producerIds} />
      <div class="columns three">
        <section class="card">
          <h2>ETH outside validators</h2>
          <dl class="facts">
            <Fact name="Free ETH">{formatAmount(free)} ETH</Fact>
            <Fact name="Allocated to new pools">{formatAmount(overview.allocatedEther)} ETH</Fact>
            <Fact name="In the entry queue">{formatAmount(sumSentInStage(lists.pools, 'deposited'))} ETH</Fact>
            {overview.freeEther < 0n && (
              <Fact name="Needed from validators">{formatAmount(-overview.freeEther)} ETH</Fact>
            )}
          </dl>
        </section>
        {!overview.isWoundDown && (
          <section class="card">
            <h2>Who bears a loss</h2>
            <dl class="facts">
              <Fact name="First the reserve">{formatAmount(overview.reserve)} ETH</Fact>
              <Fact name="Then all bonds">{formatAmount(overview.bonds)} ETH</Fact>
              <Fact name="Loss cover, before stakers">{formatAmount(computeLossCover(overview), 2)} ETH</Fact>
              <Fact name="Deposit capacity">{formatAmount(overview.maxDeposit, 2)} ETH</Fact>
            </dl>
            <p class="note">{explainDepositLimit(network)} The cover shrinks when producers withdraw their bonds.</p>
          </section>
        )}
        <LatestProofs overview={overview} />
      </div>
    </>
  )
}
