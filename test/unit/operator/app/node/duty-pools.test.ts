import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { NetworkState, Pool, Producer } from '#client/rules/network-state.ts'
import type { Address, Epoch, PublicKey, ValidatorIndex } from '#common/ids.ts'
import type { ChainFollower } from '#contracts/ports.ts'
import { createDutyPools } from '#operator/app/node/duty-pools.ts'
import type { PoolShareInfo } from '#operator/ports/signer.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { type DeepPartial, partialMock } from '#test/support/mock.ts'
import { mockPool as requested } from '#test/support/network-state.ts'
import { TWEAK } from '#test/support/operator/signer.ts'

const EPOCH = 10 as Epoch
/** Returns the key whose secret is `at`, plus a tweak. */
const key = (at: number, tweak = 0n) =>
  blst.SecretKey.fromHex((BigInt(at) + tweak).toString(16).padStart(64, '0'))
    .toPublicKey()
    .toHex() as PublicKey
const boundKey = (at: number) => key(at, BigInt(TWEAK))
const operator = (id: number) => `0x${String(id).repeat(40)}` as Address
const addresses = { feeRecipient: operator(8) }

const MEMBERS = [4, 2, 3, 1]
const SHARES = [key(2), key(3)]
const defaults = partialMock<Pool>({
  id: 1,
  members: MEMBERS,
  groupKey: key(1),
  publicSharesHash: hashPublicShares(SHARES),
  terms: [{ drawId: 5, from: 0 }],
  stage: 'indexed',
  tweak: TWEAK,
  publicKey: boundKey(1),
  validatorIndex: 17,
})
const createPool = (change: DeepPartial<Pool>): Pool => requested(partialMock<Pool>({ ...defaults, ...change }))
const share = {
  poolId: 1,
  drawId: 5,
  attempt: 0,
  members: MEMBERS,
  memberIndex: 2,
  groupKey: key(1),
  publicShares: SHARES,
}

function createState(...pools: readonly Pool[]): NetworkState {
  const producers = [1, 2, 3, 4].map((id) =>
    partialMock<Producer>({ id, operator: operator(id), signingKey: key(id), peerAddress: '' }),
  )
  return {
    producers: new Map(producers.map((producer) => [producer.id, producer])),
    pools: new Map(pools.map((pool) => [pool.id, pool])),
  }
}

/** A chain whose views are what the test says, and a signer that holds the shares it says. */
function sources(first: NetworkState, shares: readonly object[] = [share]) {
  let head = first
  let finalized = first
  let held = shares
  let indices = new Map<PublicKey, ValidatorIndex>()
  const chain: ChainFollower = {
    view: () => ({ head, finalized, headBlock: 0, finalizedBlock: 0, finalizedTimestamp: 0 }),
    onChange: () => () => {},
  }
  return {
    pools: createDutyPools({
      chain,
      shares: { pools: () => held as readonly PoolShareInfo[] },
      indices: () => indices,
      addresses,
    }),
    setState: (next: Partial<Record<'head' | 'finalized', NetworkState>>) => {
      head = next.head ?? head
      finalized = next.finalized ?? finalized
    },
    activate: (publicKey: PublicKey, index: number) => {
      indices = new Map([[publicKey, index as ValidatorIndex]])
    },
    hold: (...next: readonly object[]) => {
      held = next
    },
  }
}

describe('createDutyPools', () => {
  const listPools = (state: NetworkState, ...shares: readonly object[]) =>
    sources(state, shares.length === 0 ? undefined : shares).pools.at(EPOCH)

  it('returns the pools for which this node holds the current share', () => {
    assert.deepEqual(listPools(createState(createPool({}))), [
      {
        poolId: 1,
        drawId: 5,
        members: MEMBERS,
        operators: MEMBERS.map(operator),
        self: 2,
        quorum: 3,
        protocol: 3,
        publicKey: boundKey(1),
        publicShares: [boundKey(2), boundKey(3)],
        validatorIndex: 17,
        feeRecipient: addresses.feeRecipient,
      },
    ])
    assert.equal(
      listPools(createState(createPool({ stage: 'exiting' }))).length,
      1,
      'an exiting validator has duties until it has exited',
    )
  })

  it('omits a share of another draw, key or result, a pool without a validator, and a closed pool', () => {
    for (const change of [
      { stage: 'closed' },
      { validatorIndex: undefined },
      { groupKey: key(5) },
      { stage: 'requested', tweak: undefined, publicKey: undefined, validatorIndex: undefined },
      { publicSharesHash: hashPublicShares([key(3), key(2)]) },
      { terms: [{ drawId: 6, from: 0 }] },
      { terms: [] },
      { id: 2 },
    ] as const) {
      assert.deepEqual(listPools(createState(createPool(change))), [], JSON.stringify(change))
    }

    const outsider = { ...share, members: [4, 2, 3, 7] }
    assert.deepEqual(listPools(createState(createPool({})), outsider), [], 'a member that is not registered')
  })

  it('omits a pool whose validator index is not finalized, for which a beacon node would reject the whole request', () => {
    const { pools, setState } = sources(createState(createPool({})))
    setState({ finalized: createState(createPool({ validatorIndex: undefined })) })
    assert.deepEqual(pools.at(EPOCH), [])
  })

  it('includes an unreported validator as soon as it has an activation epoch', () => {
    const { pools, activate } = sources(createState(createPool({ stage: 'deposited', validatorIndex: undefined })))
    assert.deepEqual(pools.at(EPOCH), [])

    activate(key(1), 8)
    assert.deepEqual(pools.at(EPOCH), [], 'a validator of the group key is a stranger')

    activate(boundKey(1), 9)
    assert.equal(pools.at(EPOCH)[0]?.validatorIndex, 9)
  })

  it('recomputes the list only when the chain or the shares change', () => {
    const { pools, setState, hold } = sources(createState(createPool({})))
    const before = pools.at(EPOCH)
    assert.equal(pools.at(EPOCH), before)

    hold()
    assert.deepEqual(pools.at(EPOCH), [])

    hold(share)
    setState({ head: createState(createPool({ stage: 'closed' })) })
    assert.deepEqual(pools.at(EPOCH), [])
  })
})

describe('createDutyPools during a rotation', () => {
  const next = { ...share, drawId: 6, members: [1, 2, 3, 4], publicShares: [key(4), key(5)] }
  const old = createState(createPool({}))
  const rotated = createState(
    createPool({
      members: next.members,
      publicSharesHash: hashPublicShares(next.publicShares),
      terms: [
        { drawId: 5, from: 0 },
        { drawId: 6, from: 20 },
      ],
    }),
  )

  const roundsAt = (head: NetworkState, finalized: NetworkState, held: readonly object[] = [share, next]) => {
    const { pools, setState } = sources(head, held)
    setState({ finalized })
    return [19, 20].map((epoch) => pools.at(epoch as Epoch).map(({ drawId, members }) => [drawId, members[0]]))
  }

  it('uses the old cluster until its term ends, then none until the takeover is finalized, then the new one', () => {
    assert.deepEqual(roundsAt(old, old), [[[5, 4]], [[5, 4]]])
    assert.deepEqual(roundsAt(rotated, old), [[[5, 4]], []])
    assert.deepEqual(roundsAt(rotated, rotated), [[[5, 4]], [[6, 1]]])
  })

  it('requires the share of the signing cluster, from the result that is on chain', () => {
    assert.deepEqual(roundsAt(rotated, rotated, [share]), [[[5, 4]], []])
    assert.deepEqual(roundsAt(rotated, rotated, [share, { ...next, publicShares: [key(3)] }]), [[[5, 4]], []])
  })
})
