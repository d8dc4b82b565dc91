import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { recoverAddress, Signature, TypedDataEncoder } from 'ethers'
import type { Producer } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import type { Call, ChainView } from '#contracts/ports.ts'
import mainnet from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { type CheckInPorts, startCheckIns } from '#operator/check-ins/service.ts'
import { privateKeyToAddress, signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { computeMessageDigest } from '#operator/protocol/messages/operator-messages.ts'
import { ChainError } from '#rpc/errors.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { partialMock } from '#test/support/mock.ts'
import { mockProducer } from '#test/support/network-state.ts'
import { settle } from '#test/support/operator/duties.ts'

const HOUR = 3_600
const DAY = 86_400
const VALIDITY = mainnet.genesisEpochs.checkInValidity * 32 * 12
const BOND = BigInt(mainnet.wei.bond)
const START = 1_800_000_000
const DOMAIN = { name: 'Open Pools', version: '1', chainId: 1n, verifyingContract: `0x${'99'.repeat(20)}` }
const createKey = (id: number): Uint8Array => Buffer.alloc(32, id)

/** Returns an operator process with newly registered producers. The chain has one block per hour. */
function setUp(count: number) {
  const ids = Array.from({ length: count }, (_, at) => (at + 1) as ProducerId)
  const producers = new Map(
    ids.map((id) => [id, mockProducer({ id, operator: privateKeyToAddress(createKey(id)), registered: START })]),
  )
  const fixture = {
    now: START,
    isReady: true,
    isIsolated: false,
    isGasExpensive: false,
    oldestRequest: 2n ** 256n - 1n,
  }
  const digests = new Set<string>()
  const tries: { readonly day: number; readonly producerIds: string; readonly urgency: number | undefined }[] = []
  const change = (id: number, changes: Partial<Producer>): void =>
    void producers.set(id as ProducerId, mockProducer({ ...producers.get(id as ProducerId), ...changes }))
  const state = { producers, pools: new Map() }
  const view = (): ChainView => ({
    head: state,
    finalized: state,
    headBlock: (fixture.now - START) / HOUR,
    headTimestamp: fixture.now,
    finalizedBlock: 0,
    finalizedTimestamp: 0,
  })

  async function send({ args, urgency }: Call) {
    const [timestamp, signatures] = args as [number, { r: string; vs: string }[]]
    const digest = TypedDataEncoder.hash(DOMAIN, { CheckIn: [{ name: 'timestamp', type: 'uint256' }] }, { timestamp })
    const signers = signatures.map(({ r, vs }) =>
      recoverAddress(digest, Signature.from({ r, yParityAndS: vs })).toLowerCase(),
    )
    const producerIds = ids.filter((id) => signers.includes(privateKeyToAddress(createKey(id))))
    tries.push({ day: Math.floor((fixture.now - START) / DAY), producerIds: producerIds.join(), urgency })
    if (fixture.isGasExpensive) throw new ChainError('HELD_BACK', 'gas is dear')
    for (const id of producerIds)
      change(id, { checkedIn: timestamp, eligible: { from: 0, until: timestamp + VALIDITY } })
    return { status: 'included', hash: '0x' } as const
  }

  let listener = (_: ChainView): void => {}
  const ports: CheckInPorts = {
    producers: ids.map((self) => ({
      self,
      operatorKey: {
        async sign(message) {
          const digest = computeMessageDigest(message)
          digests.add(digest)
          return signEcdsa(digest, createKey(self))
        },
      },
    })),
    chain: {
      view,
      onChange(given) {
        listener = given
        return () => {}
      },
    },
    contracts: partialMock<CheckInPorts['contracts']>({
      chainId: 1n,
      addresses: { producers: DOMAIN.verifyingContract },
      chain: { slotsPerEpoch: 32, secondsPerSlot: 12 },
      parameters: { ...mainnet.genesisEpochs, bond: BOND },
      read: async () => fixture.oldestRequest,
      send,
    }),
    health: {
      findObstacles: () => (fixture.isIsolated ? [{ subject: 'peers' }] : fixture.isReady ? [] : [{ subject: 'disk' }]),
    },
    log: recordingLog(),
  }
  const start = () => startCheckIns(ports, new AbortController().signal)

  const pass = async (days: number): Promise<void> => {
    for (let i = 0; i < days * 24; i++) {
      fixture.now += HOUR
      listener(view())
      await settle()
    }
  }

  return { fixture, digests, tries, change, start, pass }
}

describe('startCheckIns', () => {
  it('checks in all producers with one call, at once and then every seven days, also after a restart', async () => {
    const { tries, start, pass } = setUp(3)
    start()
    await pass(10)
    start()
    await pass(13)
    assert.deepEqual(
      tries,
      [0, 7, 14, 21].map((day) => ({ day, producerIds: '1,2,3', urgency: 1 })),
    )
  })

  it('checks in only while the operator is ready', async () => {
    const { fixture, tries, start, pass } = setUp(1)
    fixture.isReady = false

    const getObstacle = start()
    await pass(2)
    assert.equal(tries.length, 0)
    assert.equal(getObstacle(1 as ProducerId), 'NOT_READY')

    fixture.isReady = true
    await pass(1)
    assert.equal(tries.length, 1)
    assert.equal(getObstacle(1 as ProducerId), undefined)
  })

  it('waits for the first peer, and checks in in the next block', async () => {
    const { fixture, tries, start, pass } = setUp(1)
    fixture.isIsolated = true

    const getObstacle = start()
    await pass(2)
    assert.equal(tries.length, 0)
    assert.equal(getObstacle(1 as ProducerId), 'NOT_REACHED')

    fixture.isIsolated = false
    await pass(1 / 24)
    assert.equal(tries.length, 1)
  })

  it('leaves out each producer that would make the whole call revert', async () => {
    const { fixture, tries, change, start, pass } = setUp(5)
    const expired = (days: number) => ({
      checkedIn: START - days * DAY - VALIDITY,
      eligible: { from: 0, until: START - days * DAY },
    })
    change(1, { left: { at: START, bondUnlocksAt: START } })
    change(2, { penalties: BOND / 2n + 1n })
    change(3, expired(1))
    change(4, { ...expired(2), penalties: BOND / 2n })
    fixture.oldestRequest = BigInt(START - 2 * DAY)

    const getObstacle = start()
    await pass(1)
    assert.deepEqual(
      [1, 2, 3, 4, 5].map((id) => getObstacle(id as ProducerId)),
      ['LEFT', 'PENALTIES', 'DRAW_OPEN', undefined, undefined],
    )

    fixture.oldestRequest = BigInt(START)
    await pass(1)
    assert.deepEqual(
      tries.map(({ producerIds }) => producerIds),
      ['4,5', '3,4,5'],
    )
  })

  it('raises the urgency as the last check-in nears its expiry, and reuses timestamps for retries', async () => {
    const { fixture, digests, tries, start, pass } = setUp(1)
    start()
    await pass(1)
    fixture.isGasExpensive = true
    await pass(30)

    const getUrgency = (day: number) => tries.find((attempt) => attempt.day === day)?.urgency
    assert.deepEqual([7, 14, 21, 28, 30].map(getUrgency), [1, 4, 7, 10, 10])
    assert.ok(digests.size < tries.length / 2, `${digests.size} timestamps in ${tries.length} tries`)
  })
})
