import assert from 'node:assert/strict'
import { describe, it, mock } from 'node:test'
import { parseEther } from 'ethers'
import { getWithdrawalNotices } from '#client/messages/notices.ts'
import type { BlockView, Network } from '#client/network.ts'
import type { Overview } from '#client/reads/queries.ts'
import { estimateClaimPeriod, estimateProofPeriod, estimateWaits } from '#client/reads/wait-times.ts'
import { POOL_STAGES, type PoolStage } from '#client/rules/stages.ts'
import { formatEth } from '#common/amounts.ts'
import { partialMock } from '#test/support/mock.ts'

const HOUR = 3_600
const DAY = 86_400
const EPOCH = 384
const NOW = 1_000 * EPOCH
const network = partialMock<Network>({
  balanceProofInterval: DAY,
  minRequestAge: HOUR,
  exitDelay: 256,
  exitFee: 5,
  parameters: partialMock<Network['parameters']>({ maxPoolSize: parseEther('480') }),
})
const anchor = { epoch: 1_000, time: NOW, secondsPerEpoch: EPOCH }
const BASE = {
  time: NOW,
  anchor,
  lastProofAt: NOW - 6 * HOUR,
  totalAssets: parseEther('200'),
  reserve: 0n,
  allocatedEther: 0n,
  isSlashingPaused: false,
}
const createOverview = (free: string, overrides: Partial<Overview> = {}) =>
  partialMock<Overview>({ ...BASE, freeEther: parseEther(free), ...overrides })

/** A pool of 100 ETH, and its last beacon withdrawal. */
type Entry = { readonly stage?: PoolStage; readonly dueEpoch?: number; readonly eth?: number; readonly isExit?: true }

/** @param balance ETH in the staking pool */
function createView(pools: readonly Entry[], balance = '0'): BlockView {
  const read = async (_: string, method: string, id: number) => {
    if (method === 'lastPoolId') return BigInt(pools.length)
    if (method === 'cashPosition') return { balance: parseEther(balance) }

    const { dueEpoch = 0, eth = 0, isExit = false } = pools[id - 1] as Entry
    return { dueEpoch: BigInt(dueEpoch), amount: BigInt(eth) * 10n ** 9n, isExit }
  }

  const readWords = async (_: string, __: string, first: number, count: number) =>
    pools.slice(first - 1, first - 1 + count).map(({ stage = 'indexed' }) => {
      const depositSerial = stage === 'requested' || stage === 'expired' ? 0n : 1n
      return (BigInt(POOL_STAGES.indexOf(stage)) << 240n) | (depositSerial << 80n) | ((100n * 10n ** 9n) << 32n)
    })
  return partialMock<BlockView>({ read, readWords })
}

describe('the estimated wait of a withdrawal', () => {
  it('ends with the next balance proof if the ETH is there', async () => {
    const overview = createOverview('1')
    const waits = await estimateWaits(network, createView([]), overview)
    assert.deepEqual(waits, { ether: undefined, reachable: undefined })

    // Operators prove the balances when the last proof is one to two days old.
    const ready = estimateClaimPeriod(network, overview, waits, { stage: 'awaitingProof', requestedAt: NOW - 2 * HOUR })
    assert.deepEqual(ready, { from: NOW - 6 * HOUR + DAY, to: NOW - 6 * HOUR + 2 * DAY })
  })

  it('is at least minRequestAge, even if a balance proof is due earlier', () => {
    assert.deepEqual(estimateProofPeriod(network, createOverview('1'), NOW), {
      from: NOW - 6 * HOUR + DAY,
      to: NOW + HOUR + 2 * DAY,
    })
    assert.equal(estimateProofPeriod(network, { ...createOverview('1'), lastProofAt: NOW - DAY }, NOW).from, NOW + HOUR)
  })

  it('follows the confirmed validator withdrawals', async () => {
    const overview = createOverview('-50')
    const pools = [
      { dueEpoch: 1_300, eth: 20 },
      { dueEpoch: 1_200, eth: 40 },
      { dueEpoch: 900, eth: 99 },
    ]
    const waits = await estimateWaits(network, createView(pools), overview)
    assert.deepEqual(waits.ether, { from: 1_200 * EPOCH, to: 1_300 * EPOCH + 3 * HOUR })
    assert.deepEqual(
      estimateClaimPeriod(network, overview, waits, { stage: 'awaitingEther', requestedAt: 0 }),
      waits.ether,
    )

    const paused = estimateClaimPeriod(network, { ...overview, isSlashingPaused: true }, waits, {
      stage: 'awaitingProof',
      requestedAt: 0,
    })
    assert.equal(paused.to, undefined)
  })

  it('has no upper bound until enough withdrawals are confirmed, or if a validator exits', async () => {
    const overview = createOverview('-50')
    assert.deepEqual((await estimateWaits(network, createView([{ eth: 50 }]), overview)).ether, {
      from: NOW + 256 * EPOCH,
      to: undefined,
    })

    for (const withdrawal of [{ dueEpoch: 1_200, eth: 40 }, { dueEpoch: 1_200, eth: 60, isExit: true } as const]) {
      const waits = await estimateWaits(network, createView([withdrawal]), overview)
      assert.deepEqual(estimateClaimPeriod(network, overview, waits, { stage: 'awaitingProof', requestedAt: 0 }), {
        from: 1_200 * EPOCH,
        to: undefined,
      })
    }
  })
})

describe('estimateWaits in a large network', () => {
  const repeat = (length: number, entry: Entry): readonly Entry[] => Array.from({ length }, () => entry)

  async function countReads(pools: readonly Entry[]): Promise<number> {
    const view = createView(pools)
    const [read, readWords] = [mock.fn(view.read), mock.fn(view.readWords)]
    await estimateWaits(network, partialMock<BlockView>({ read, readWords }), createOverview('-50'))
    return read.mock.callCount() + readWords.mock.callCount()
  }

  for (const size of [1_250, 18_750, 250_000]) {
    it(`needs at most 30 reads while 1,024 of ${size} pools are exiting`, async () => {
      const reads = await countReads([...repeat(1_024, { stage: 'exiting' }), ...repeat(size - 1_024, {})])
      assert.ok(reads <= 30, `${reads} reads`)
    })
  }

  it('finds a withdrawal behind thousands of closed pools', async () => {
    const pools = [...repeat(2_500, { stage: 'closed' }), { dueEpoch: 1_200, eth: 50 }, ...repeat(2_500, {})]
    const { ether } = await estimateWaits(network, createView(pools), createOverview('-50'))
    assert.deepEqual(ether, { from: 1_200 * EPOCH, to: 1_200 * EPOCH + 3 * HOUR })
  })

  it('counts an entry queue of thousands of pools', async () => {
    const pools = [...repeat(2_500, {}), ...repeat(2_500, { stage: 'deposited' }), { stage: 'requested' } as const]
    const overview = createOverview('0', { totalAssets: parseEther('500000') })
    const { reachable } = await estimateWaits(network, createView(pools), overview)
    assert.equal(reachable, parseEther('250000'))
  })
})

describe('getWithdrawalNotices', () => {
  async function getNotices(
    amount: string,
    overview: Overview,
    chain?: BlockView,
  ): Promise<Readonly<Record<string, string>>> {
    const style = { ether: formatEth, period: () => 'then' }
    return Object.fromEntries(
      getWithdrawalNotices(
        network,
        overview,
        chain && (await estimateWaits(network, chain, overview)),
        parseEther(amount),
        style,
      ),
    )
  }

  it('names the fee, the payout and the minimum wait', async () => {
    const notices = await getNotices('10', createOverview('100'), createView([{}], '100'))
    assert.match(notices['You receive'] ?? '', /^9\.995 ETH, or less/)
    assert.match(notices['Exit fee'] ?? '', /^0\.005 ETH \(0\.05%\)/)
    assert.match(notices.Wait ?? '', /^The ETH is available\..* at least 1 hour after the request/)
  })

  it('names the queues of Ethereum that the ETH has to pass', async () => {
    const chain = createView([{}, { stage: 'deposited' }])
    assert.match(
      (await getNotices('100', createOverview('0'), chain)).Wait ?? '',
      /^No ETH is available now\. Validators return ETH through Ethereum’s exit queue/,
    )
    assert.match((await getNotices('101', createOverview('0'), chain)).Wait ?? '', /entry queue first/)
  })

  it('says that ETH allocated to new pools cannot be withdrawn', async () => {
    const notices = await getNotices(
      '150',
      createOverview('0', { allocatedEther: parseEther('100') }),
      createView([{}, { stage: 'requested' }], '100'),
    )
    assert.match(notices.Wait ?? '', /The 100 ETH allocated to new pools cannot be used.*entry queue first/)
  })

  it('says that the wait is unknown without an estimate, and still names the payout, the fee and the finality', async () => {
    const notices = await getNotices('10', createOverview('0'))
    assert.match(notices.Wait ?? '', /The wait is unknown/)
    assert.match(notices['You receive'] ?? '', /^9\.995 ETH/)
    assert.match(notices['Exit fee'] ?? '', /^0\.005 ETH/)
    assert.match(notices.Final ?? '', /cannot be cancelled/)
  })

  it('names a slashing pause without an estimate', async () => {
    const notices = await getNotices('10', createOverview('0', { isSlashingPaused: true }))
    assert.match(notices.Wait ?? '', /until the slashing pause ends/)
  })

  it('announces several waves only if 1,024 full pools cannot pay the open requests', async () => {
    const chain = createView([{}])
    assert.doesNotMatch((await getNotices('1', createOverview('-491519'), chain)).Wait ?? '', /waves/)
    assert.match((await getNotices('2', createOverview('-491519'), chain)).Wait ?? '', /several waves/)
  })

  it('gives no date during a slashing pause, even if the ETH is there', async () => {
    const notices = await getNotices('1', createOverview('100', { isSlashingPaused: true }), createView([{}], '100'))
    assert.match(notices.Wait ?? '', /^No request is paid until the slashing pause ends.*months\.$/)
  })
})
