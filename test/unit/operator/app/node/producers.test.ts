import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ChainFacts } from '#client/deployment/deployment.ts'
import { EMPTY_NETWORK, type NetworkState, type Producer } from '#client/rules/network-state.ts'
import type { Address, Epoch, PoolId, ProducerId } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { assertSameChain, assertSameClock } from '#operator/app/node/execution.ts'
import { findRegistered, requireRegistered, toPeerView } from '#operator/app/node/producers.ts'
import { partialMock } from '#test/support/mock.ts'
import { mockPool } from '#test/support/network-state.ts'

const operator = (id: number) => `0x${String(id).repeat(40)}` as Address
const producers = [1, 2, 3, 4].map((id) =>
  partialMock<Producer>({
    id,
    operator: operator(id),
    peerAddress: `/ip4/127.0.0.1/tcp/${id}`,
    isBondWithdrawn: id === 4,
  }),
)
const state: NetworkState = {
  ...EMPTY_NETWORK,
  producers: new Map(producers.map((producer) => [producer.id, producer])),
}

describe('findRegistered and toPeerView', () => {
  it('find own producers by operator key, and omit unregistered keys', () => {
    const keys = [3, 7, 2].map((id) => ({ operator: operator(id) }))
    assert.deepEqual(requireRegistered(keys, state), [
      { operator: operator(3), self: 3 },
      { operator: operator(2), self: 2 },
    ])
    assert.deepEqual(findRegistered(keys.slice(1, 2), state), [])
    assert.throws(() => requireRegistered(keys.slice(1, 2), state), {
      code: 'NOT_REGISTERED',
      message: /openpools register/,
    })
  })

  it('include all producers except those that have withdrawn their bonds', () => {
    const peers = toPeerView(state, []).registered
    assert.deepEqual(
      peers.map(({ producer }) => producer),
      [1, 2, 3],
    )
    assert.deepEqual(peers[0], { producer: 1, operator: operator(1), address: '/ip4/127.0.0.1/tcp/1' })
  })

  it('list only the current and next clusters, and a former one whose share is still held', () => {
    const [one, two, three] = [1, 2, 3] as [ProducerId, ProducerId, ProducerId]
    const ceremony = { drawId: 2, isRotation: true, members: [one, two], since: 0 as Epoch }
    const pools = [
      mockPool({ id: 1 as PoolId, members: [three], ceremony }),
      mockPool({ id: 2 as PoolId, members: [two, three] }),
    ]
    const { clusters } = toPeerView({ ...state, pools: new Map(pools.map((pool) => [pool.id, pool])) }, [one])
    assert.deepEqual(clusters, [{ pool: 1, members: [3, 1, 2] }])

    const last = { poolId: 2 as PoolId, members: [one, three] }
    assert.deepEqual(toPeerView(state, [one], [last]).clusters, [{ pool: 2, members: [1, 3] }])
  })

  it('keep a producer whose seat outlasts its bond, until its pool is closed', () => {
    const peersAt = (stage: 'exiting' | 'closed') => {
      const pool = mockPool({ stage, members: [4 as ProducerId] })
      return toPeerView({ ...state, pools: new Map([[pool.id, pool]]) }, []).registered.length
    }

    assert.equal(peersAt('exiting'), 4)
    assert.equal(peersAt('closed'), 3)
  })

  for (const [behavior, own, isWoundDown, expected] of [
    ['keep the address of a node without a bond after a wind-down', [4], true, [1, 2, 3, 4]],
    ['omit the address of a node without a bond in a running network', [4], false, [1, 2, 3]],
    ['omit a former producer’s address, which may be outdated, if the node serves another', [3, 4], true, [1, 2, 3]],
  ] as const) {
    it(behavior, () => {
      const { registered } = toPeerView(state, own.map(toProducerId), [], { isWoundDown })

      assert.deepEqual(
        registered.map(({ producer }) => producer),
        expected,
      )
    })
  }
})

describe('the check of the endpoints', () => {
  const spec = partialMock<ChainSpec>({
    depositChainId: 1n,
    genesisTimeMs: 1_606_824_023_000,
    slotDurationMs: 12_000,
    slotsPerEpoch: 32,
  })
  const chain = partialMock<ChainFacts>({ genesisTime: 1_606_824_023, secondsPerSlot: 12, slotsPerEpoch: 32 })

  it('throws if they are on different chains', () => {
    assertSameChain({ spec, chainId: 1n })
    assert.throws(() => assertSameChain({ spec, chainId: 17_000n }), {
      code: 'OTHER_CHAIN',
      message: /chain 1\b.*chain 17000.*--beacon-url/,
    })
  })

  it('throws if the deployment was made for another chain', () => {
    assertSameClock(spec, chain)
    assertSameClock({ ...spec, slotDurationMs: 10_000 }, chain)

    for (const change of [{ genesisTime: 1_606_824_024 }, { slotsPerEpoch: 8 }]) {
      assert.throws(() => assertSameClock(spec, { ...chain, ...change }), {
        code: 'OTHER_CHAIN',
        message: /--registry/,
      })
    }
  })
})
