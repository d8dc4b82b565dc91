import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Epoch, Root, Slot } from '#common/ids.ts'
import mainnet from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { listTurns } from '#operator/duties/block-offers.ts'
import { getFirstRoundMs } from '#operator/duties/deadlines.ts'
import type { DutyServicePorts } from '#operator/duties/service.ts'
import { DUTY_CODES } from '#operator/duties/types.ts'
import { decodeDutyFrame } from '#operator/protocol/messages/duty.ts'
import { until } from '../support/adapters/wait.ts'
import { startChainCluster } from '../support/processes/chain-cluster.ts'

const SLOT_MS = 12_000
/** Slots last a second until shortly before the validator is active. */
const CHAIN = { slotSchedule: '7:12', orphanLateBlocks: true, aggregators: 1 }
/** Milliseconds that a block needs to reach attesters. A cluster that waits 2.4 s for a dead leader is always late. */
const PROPAGATION_MS = { usual: 650, tooSlow: 3_000 }
/** A busy machine can make any block late, so the cluster gets several chances. */
const MAX_ATTEMPTS = 5
const TIMEOUT_MS = 1_200_000

/** Cuts a member off from the others in each proposal in which it has the first turn. */
function killFirstLeaders({ network, pools }: DutyServicePorts): DutyServicePorts['network'] {
  const pool = pools.at(0 as Epoch)[0] ?? assert.fail()
  return {
    ...network,
    send(to, channel, bytes) {
      const { duty, height } = decodeDutyFrame(bytes).instance
      const leader: number | undefined = listTurns({ pool, slot: height })[0]
      const isCutOff = duty === DUTY_CODES.proposal && (leader === network.self || leader === to)
      if (!isCutOff) network.send(to, channel, bytes)
    },
  }
}

it('a cluster of 16 reports a late block as orphaned, and is in time although its first leader is down', async (test) => {
  /** The blocks that the beacon node has accepted. The first one is late. */
  const published: { readonly slot: Slot; readonly blockRoot: Root }[] = []
  const wrapPorts = (ports: DutyServicePorts): DutyServicePorts => ({
    ...ports,
    network: killFirstLeaders(ports),
    settings: { ...ports.settings, firstRoundMs: getFirstRoundMs(SLOT_MS) },
    beacon: {
      ...ports.beacon,
      async publishBlock(block, signature, signal) {
        await sleep(published.length === 0 ? PROPAGATION_MS.tooSlow : PROPAGATION_MS.usual)
        await ports.beacon.publishBlock(block, signature, signal)
        published.push(block)
      },
    },
  })
  const { node, services, stop } = await startChainCluster(CHAIN, { size: mainnet.numbers.clusterSize, wrapPorts })
  test.after(stop)

  /** Waits for a published block and for the next block, and returns whether the first is still on chain. */
  async function isKept(index: number): Promise<boolean> {
    await until('a block of the cluster', () => published.length > index, TIMEOUT_MS)

    const { slot, blockRoot } = published[index] ?? assert.fail()
    while (((await node.getHeader('head'))?.slot ?? 0) <= slot) await sleep(1_000)
    const isCanonical = (await node.getHeader(String(slot)))?.root === blockRoot
    const isReported = (): boolean =>
      services.every((service) =>
        service
          .records()
          .some((duty) => duty.type === 'proposal' && duty.slot === slot && duty.included === isCanonical),
      )
    await until(`all members to report the fate of block ${slot}`, isReported, 10 * SLOT_MS)
    test.diagnostic(`block ${slot} is ${isCanonical ? 'canonical' : 'orphaned'}`)
    return isCanonical
  }

  assert.equal(await isKept(0), false)
  for (let attempt = 1; !(await isKept(attempt)); attempt++)
    assert.ok(attempt < MAX_ATTEMPTS, `all ${MAX_ATTEMPTS} blocks with a dead leader were orphaned`)
})
