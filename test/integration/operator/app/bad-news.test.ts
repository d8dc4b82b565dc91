// What an operator reads about its bond and the network, on the real contracts.
import assert from 'node:assert/strict'
import { after, beforeEach, describe, it } from 'node:test'
import { formatEther, parseEther } from 'ethers'
import { network } from 'hardhat'
import type { Milliseconds } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import { createReader } from '#contracts/contracts.ts'
import { readBondLosses } from '#operator/app/account/bond-losses.ts'
import { createProducerLookup } from '#operator/app/node/producers.ts'
import { createConditionReader } from '#operator/app/status/network-condition.ts'
import { getSlotSchedule, SimulatedChain } from '#test/support/adapters/simulated-chain.ts'
import { createGasFunds } from '#test/support/gas-funds.ts'
import { bookLargeLoss, startPause, windDown } from '#test/support/network/bad-days.ts'
import { move } from '#test/support/network/fixtures.ts'
import { NO_QUEUE, SMALL, startNetwork } from '#test/support/network/network.ts'
import { memoryStore } from '#test/support/operator/pay.ts'

const connection = await network.create()
const net = await startNetwork(connection, { parameters: SMALL, rules: NO_QUEUE })
await net.launch({ pools: 1 })

const chain = new SimulatedChain(connection, net.addresses.registry)
const deployment = await chain.deployment()
const contracts = { ...createReader({ rpc: chain.rpc, deployment }), ...deployment }
const clock = { now: () => (net.ethereum.now * 1_000) as Milliseconds }
const member = toProducerId((await net.clusters.getTerm(1)).members[0])

beforeEach(await net.save())
after(() => connection.close())

describe('createProducerLookup', () => {
  const UNREGISTERED = 99
  const lookUp = async (...ids: number[]) =>
    (await createProducerLookup(contracts).read(ids.map(toProducerId))).map(({ producer }) => producer)

  it('omits a producer that has withdrawn its bond from a running network', async () => {
    const { owner } = await net.producers.producer(1)
    await net.producers.connect(await net.as(owner)).leaveNetwork(1)
    await net.wait({ days: 78 })
    await net.proveBalances()
    await net.producers.withdrawBond(1)

    assert.deepEqual(await lookUp(1, 2, UNREGISTERED), [2])
  })

  it('finds every registered producer after a wind-down, with or without a bond', async () => {
    await windDown(net)
    await net.producers.withdrawBond(1)

    assert.deepEqual(await lookUp(1, 2, UNREGISTERED), [1, 2])
  })
})

describe('readBondLosses', () => {
  /** Takes a first reading. Returns a function that reads a member's losses in ETH, rounded to a tenth. */
  async function followBond() {
    const store = memoryStore()
    const toEth = (wei = '0') => Number(formatEther(wei)).toFixed(1)

    const readLosses = async () => {
      const { penalty, shared } = await readBondLosses({ contracts, self: member, store, now: clock.now() })
      return { penalty: toEth(penalty?.wei), shared: toEth(shared?.wei) }
    }

    await readLosses()
    return readLosses
  }

  /** Takes ETH from the validator. The six bonds share that loss. */
  async function lose(eth: string): Promise<void> {
    await move(net, 1, -parseEther(eth))
    await net.proveBalances()
  }

  for (const [days, shared] of [
    [1, '3.0'],
    [4, '1.0'],
  ] as const) {
    it(`reports ${shared} ETH if a bond loses 2 ETH, and 1 ETH ${days} days later`, async () => {
      const readLosses = await followBond()
      await lose('12')
      await readLosses()

      await net.wait({ days })
      await lose('6')

      assert.deepEqual(await readLosses(), { penalty: '0.0', shared })
    })
  }

  it('counts a wiped-out bond at its value before the loss', async () => {
    const readLosses = await followBond()

    await bookLargeLoss(net, 1)

    assert.deepEqual(await readLosses(), { penalty: '0.1', shared: '3.9' })
  })
})

describe('createConditionReader', () => {
  const getGasFunds = async () => createGasFunds()
  const readCondition = () =>
    createConditionReader({ contracts, spec: getSlotSchedule(deployment), clock, getGasFunds })()

  for (const [situation, prepare, areBondsBurned] of [
    ['during a slashing pause', () => startPause(net, 1), true],
    ['after a slashing pause', () => bookLargeLoss(net, 1), false],
    ['without a slashing', async () => {}, false],
  ] as const) {
    it(`finds that a wind-down ${situation} ${areBondsBurned ? 'has burned' : 'has not burned'} the bonds`, async () => {
      await prepare()

      await windDown(net)

      assert.partialDeepStrictEqual(await readCondition(), { isWoundDown: true, areBondsBurned })
    })
  }
})
