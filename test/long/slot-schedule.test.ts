import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type EthersError, JsonRpcProvider } from 'ethers'
import { toEpoch } from '#common/parse.ts'
import { until } from '../support/adapters/wait.ts'
import { type ChainCluster, ignoringErrors, startChainCluster } from '../support/processes/chain-cluster.ts'

/** The cluster's validator is active a few epochs before. An epoch has 4 slots. */
const FIRST_CHANGE = 11
const SECOND_CHANGE = 13
const SLOTS = 4
/** Code that returns what SLOTNUM pushes. */
const ASK_SLOT = '0x4b5f5260205ff3'

/** Seconds from genesis to a slot, added up slot by slot. */
const getSecondsUntil = (slot: number): number =>
  Array.from({ length: slot }, (_, one): number =>
    one < FIRST_CHANGE * SLOTS ? 1 : one < SECOND_CHANGE * SLOTS ? 3 : 2,
  ).reduce((sum, seconds) => sum + seconds, 0)

describe('a cluster on a chain whose slots change their length twice', { timeout: 600_000 }, () => {
  let cluster: ChainCluster
  let provider: JsonRpcProvider
  before(async () => {
    const slotSchedule = `${FIRST_CHANGE}:3,${SECOND_CHANGE}:2`
    cluster = await startChainCluster({ slotSeconds: 1, slotSchedule, slotnumEpoch: SECOND_CHANGE })
    provider = new JsonRpcProvider(cluster.chain.executionUrl, undefined, { cacheTimeout: -1 })
  })
  after(async () => {
    provider?.destroy()
    await cluster?.stop()
  })

  it('has no SLOTNUM before its epoch', async () => {
    const isInvalid = ({ info }: EthersError): boolean => /invalid opcode/.test(info?.error?.message)
    await assert.rejects(provider.call({ data: ASK_SLOT, blockTag: 1 }), isInvalid)
  })

  it('attests after both changes, and each payload has the time and the number of its slot', async () => {
    const { node, validatorIndex, chain } = cluster

    const hasAttested = async (): Promise<boolean> => {
      await sleep(200)

      const head = await node.getHeader('head')
      if (head === undefined || head.slot <= (SECOND_CHANGE + 1) * SLOTS) return false

      for (const { slot, committeeIndex, positions } of await node.getIncludedAttesters(head.root)) {
        const { duties } = await node.getAttesterDuties(toEpoch(Math.floor(slot / SLOTS)), [validatorIndex])
        const own = duties.find((duty) => duty.slot === slot && duty.committeeIndex === committeeIndex)
        if (own !== undefined && slot >= SECOND_CHANGE * SLOTS && positions.includes(own.validatorCommitteeIndex))
          return true
      }

      return false
    }

    await until('an attestation of the cluster after the second change', ignoringErrors(hasAttested), 300_000)

    const head = await node.getHeader('head')
    assert.ok(head)

    let last: { readonly slot: number; readonly number: number; readonly hash: string } | undefined

    for (let slot = (FIRST_CHANGE - 1) * SLOTS; slot <= head.slot; slot++) {
      // From Gloas on, a block names the payload that it builds on. That is its parent's, unless it came too late.
      const block = await node.getHeader(String(slot))
      if (block === undefined || !(await node.hasParentPayload(block.root))) continue

      const parent = (await node.getHeader(block.parentRoot)) ?? assert.fail(`no parent of slot ${slot}`)
      const payload = (await node.getExecutionPayload(block.root)) ?? assert.fail(`no payload of slot ${parent.slot}`)
      assert.equal(payload.timestamp, chain.genesisTime + getSecondsUntil(parent.slot), `slot ${parent.slot}`)

      const { number, timestamp } = (await provider.getBlock(payload.hash)) ?? assert.fail(`no block ${payload.hash}`)
      assert.equal(timestamp, payload.timestamp)

      last = { ...payload, number, slot: parent.slot }
    }

    assert.ok(last)
    assert.equal(Number(await provider.call({ data: ASK_SLOT, blockTag: last.number })), last.slot)

    // A signer reads its time there.
    const { slotNumber } = await provider.send('eth_getBlockByHash', [last.hash, false])
    assert.equal(Number(slotNumber), last.slot)
  })
})
