import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import type { Moment, Network } from '../../client/network.ts'
import type { Overview } from '../../client/queries.ts'
import { readyPeriod, waits } from '../../client/wait-times.ts'

const [HOUR, DAY, EPOCH] = [3_600, 86_400, 384]
const NOW = 1_000 * EPOCH
const network = { countInterval: DAY, exitDelay: 256 * EPOCH } as unknown as Network
const anchor = { epoch: 1_000, time: NOW, secondsPerEpoch: EPOCH }
const seenWith = (free: string): Overview =>
  ({ time: NOW, anchor, countedAt: NOW - 6 * HOUR, freeEther: parseEther(free), pooled: 1n, shares: 1n }) as unknown as Overview

type Asked = { readonly until: number; readonly eth: number; readonly isExit?: true }

/** A chain with an active pool for each entry, and what was asked of it. */
function chainOf(asked: readonly Asked[]): Moment {
  const pool = {
    validator: 1n,
    sent: 1n,
    created: 1n,
    filled: 2n,
    arrived: 3n,
    closed: 0n,
    isProven: true,
    isEnding: false,
    isSlashed: false,
  }
  const cluster = { members: [1n], next: [], isClosed: false }
  const pools = asked.map((_, place) => ({ poolId: BigInt(place + 1), pool, cluster, ceremony: { round: 0n } }))
  const ask = async (_: string, method: string, id: number) => {
    if (method === 'lastIds') return [0n, BigInt(pools.length)]
    if (method === 'pools') return { toArray: () => pools }
    const { until, eth, isExit = false } = asked[id - 1] as Asked
    return { toObject: () => ({ until: BigInt(until), amount: BigInt(eth) * 10n ** 9n, isExit }) }
  }
  return { ask } as unknown as Moment
}

describe('how long a withdrawal takes', () => {
  it('is until the next count if the ETH is there', async () => {
    const found = await waits(network, chainOf([]), seenWith('1'))
    // Operators count early for people who wait, and at the latest when the last count is two days old.
    assert.deepEqual(found, { count: { from: NOW, to: NOW - 6 * HOUR + 2 * DAY }, ether: undefined })
    assert.equal(readyPeriod(found, { stage: 'asked' }), found.count)
  })

  it('is what the pools have told, if they were asked', async () => {
    const found = await waits(
      network,
      chainOf([
        { until: 1_300, eth: 20 },
        { until: 1_200, eth: 40 },
        { until: 900, eth: 99 },
      ]),
      seenWith('-50'),
    )
    assert.deepEqual(found.ether, { from: 1_200 * EPOCH, to: 1_300 * EPOCH + 3 * HOUR })
    assert.deepEqual(readyPeriod(found, { stage: 'counted' }), found.ether)
  })

  it('has no end that anybody knows before pools have told enough, or when validators exit', async () => {
    const open = { from: NOW + 256 * EPOCH, to: undefined }
    assert.deepEqual((await waits(network, chainOf([{ until: 0, eth: 50 }]), seenWith('-50'))).ether, open)
    for (const asked of [{ until: 1_200, eth: 40 }, { until: 1_200, eth: 60, isExit: true } as const]) {
      const found = await waits(network, chainOf([asked]), seenWith('-50'))
      assert.deepEqual(found.ether, { from: 1_200 * EPOCH, to: undefined })
      // Nobody is paid before the next count.
      assert.deepEqual(readyPeriod(found, { stage: 'asked' }), { from: Math.max(1_200 * EPOCH, found.count.from), to: undefined })
    }
  })
})
