import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { getInterface } from '#client/contracts.ts'
import { CLAIM_GAS, MIN_CLAIM_RATIO } from '#client/gas.ts'
import type { Pool } from '#client/network-state.ts'
import type { Epoch, MemberIndex, Milliseconds, ProducerId, ValidatorIndex } from '#common/ids.ts'
import type { Call, ChainView, Contracts } from '#contracts/ports.ts'
import { ParticipationTracker } from '#operator/pay/participation-tracker.ts'
import { startPay } from '#operator/pay/service.ts'
import type { MessageHandler } from '#operator/ports/peers.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeMessageDigest } from '#operator/protocol/messages/operator-messages.ts'
import { computeParticipationDigest } from '#operator/protocol/messages/participation.ts'
import { decodePayMessage, encodePayMessage, type PayMessage } from '#operator/protocol/messages/pay.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { partialMock } from '#test/support/mock.ts'
import { mockPool, mockProducer } from '#test/support/network-state.ts'
import { settle } from '#test/support/operator/duties.ts'
import { memoryStore } from '#test/support/operator/pay.ts'
import { createPayCase, findRevertReason, type ParticipationArgs } from '#test/support/simulation/pay/payroll.ts'

const SLOTS = 8
const TERM = 32
const PROOF_AGE = 6
const ids = (...values: readonly number[]) => values as readonly ProducerId[]
const KNOWN = createPayCase(ids(4, 2, 3, 1))
const { term, members, getOperatorKey } = KNOWN
const ROTATION = { ceremony: { drawId: 2, isRotation: true, members: ids(5, 6, 7, 1), since: 100 as Epoch } }

/** Returns a message with a participation that these members have signed. */
function createSignedMessage(indices: readonly number[], of = term): PayMessage {
  const participation = [1, 2, 3, 4]
  const digest = computeParticipationDigest(
    'Participation',
    getDomainSeparator({ ...KNOWN, contract: KNOWN.payroll }),
    {
      ...of,
      participation,
    },
  )
  const votes = indices.map((at) => ({
    memberIndex: at as MemberIndex,
    signature: signEcdsa(digest, getOperatorKey(members[at - 1] as ProducerId)),
  }))
  return { term, kind: 'signed', participation, votes }
}

/** Returns a producer's pay service on a mock chain. */
function setUp(own: number, change: Partial<Pool> = {}) {
  const self = own as ProducerId
  const pool = mockPool({
    stage: 'indexed',
    members,
    termStart: term.termStart,
    validatorIndex: 7 as ValidatorIndex,
    ...change,
  })
  const fixture = { block: 100 * SLOTS, pool, final: pool, payable: 0n, earned: 0n, maxProofAge: 0, hasShare: true }
  const reads = [] as string[]
  const sent = [] as Call[]
  const messages = [] as (PayMessage & { to: ProducerId })[]
  const store = memoryStore()
  const handlers = { view: (_: ChainView): void => {}, message: (() => {}) as MessageHandler }
  const producers = new Map(
    ids(1, 2, 3, 4, 5, 6, 7, 8).map((id) => [
      id,
      mockProducer({ id, operator: privateKeyToAddress(getOperatorKey(id)) }),
    ]),
  )
  const view = (): ChainView => ({
    head: { producers, pools: new Map([[pool.id, fixture.pool]]) },
    finalized: { producers, pools: new Map([[pool.id, fixture.final]]) },
    headBlock: fixture.block,
    finalizedBlock: fixture.block - 2 * SLOTS,
    finalizedTimestamp: 0,
  })
  const contracts = partialMock<Contracts>({
    chainId: KNOWN.chainId,
    addresses: { payroll: KNOWN.payroll },
    parameters: { term: TERM, maxProofAge: PROOF_AGE },
    async read({ method, args }: Call) {
      reads.push(method)
      if (method === 'getPooledEthByShares') return args[0]
      return { shares: method === 'claimablePay' ? fixture.payable : fixture.earned, cdt: 0n }
    },
    async send(call: Call) {
      sent.push(call)
      if (call.method === 'endLastTerm') fixture.earned = 0n
      return { status: 'included', hash: '0x', blockNumber: 1, gasUsed: 1n }
    },
  })

  const listen =
    <Name extends keyof typeof handlers>(name: Name) =>
    (handler: (typeof handlers)[Name]) => {
      handlers[name] = handler
      return () => Object.assign(handlers, { [name]: () => {} })
    }

  const controller = new AbortController()
  const start = () =>
    startPay(
      {
        self,
        contracts,
        verifyEcdsa,
        log: recordingLog(),
        gasPrice: async () => 1n,
        beacon: { spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: SLOTS } },
        clock: { now: () => (fixture.block * 12_000) as Milliseconds, at: () => () => {} },
        chain: { view, onChange: listen('view') },
        network: {
          self,
          send: (to, _, bytes) => void messages.push({ ...decodePayMessage(bytes), to }),
          isDirect: () => true,
          hasOpenPort: () => true,
          onMessage: (_, handler) => listen('message')(handler),
        },
        operatorKey: { sign: async (message) => signEcdsa(computeMessageDigest(message), getOperatorKey(self)) },
        shares: { pools: () => (fixture.hasShare ? [term] : []) },
        proofs: {
          proveValidatorBalance: async () =>
            partialMock({ state: { header: { slot: fixture.block - fixture.maxProofAge * SLOTS } } }),
        },
        participation: new ParticipationTracker({ store, slotsPerEpoch: SLOTS, getPool: () => fixture.pool }),
      },
      controller.signal,
    )

  /** Advances the chain by some epochs, block by block. */
  const pass = async (epochs: number): Promise<void> => {
    for (let i = 0; i < epochs * SLOTS; i++) {
      fixture.block++
      handlers.view(view())
      await settle()
    }
  }

  const receive = (from: number, message: PayMessage | Uint8Array): void =>
    handlers.message(from as ProducerId, message instanceof Uint8Array ? message : encodePayMessage(message))
  return { fixture, store, reads, sent, messages, start, pass, controller, receive }
}

describe('startPay', () => {
  it('sends nothing during a term, and broadcasts its report once the next cluster is drawn', async () => {
    const { fixture, messages, start, pass } = setUp(2)
    start()
    await pass(2)
    assert.equal(messages.length, 0)

    fixture.pool = { ...fixture.pool, ...ROTATION }
    await pass(1 / SLOTS)
    assert.deepEqual(
      messages.map(({ to, kind }) => `${kind} ${to}`),
      ['reports 4', 'reports 3', 'reports 1'],
    )
  })

  it('reports the others as fully participating if it has no records, and itself as absent without a share', async () => {
    const reports = [true, false].map(async (hasShare) => {
      const { fixture, messages, start } = setUp(2, ROTATION)
      fixture.hasShare = hasShare
      start()
      await setImmediate()
      return messages[0]?.kind === 'reports' && messages[0].reports[0]?.participation.join()
    })
    assert.deepEqual(await Promise.all(reports), ['10000,10000,10000,10000', '10000,0,10000,10000'])
  })

  it('returns empty arguments for a pool without a validator index, and is ready when the index appears', async () => {
    const { fixture, start, receive } = setUp(2, { ...ROTATION, stage: 'deposited', validatorIndex: undefined })
    const evidence = start()
    const [, , ...types] = getInterface('ceremonies').getFunction('endTerm')?.inputs ?? []
    getInterface('ceremonies')
      .getAbiCoder()
      .encode(types, (await evidence.getEndTermArgs(term.poolId)) ?? [])
    fixture.pool = { ...fixture.pool, stage: 'indexed', validatorIndex: 7 as ValidatorIndex }
    assert.equal(await evidence.getEndTermArgs(term.poolId), undefined)

    receive(3, createSignedMessage([1, 2, 3]))
    assert.equal(
      findRevertReason(KNOWN, (await evidence.getEndTermArgs(term.poolId))?.[0] as ParticipationArgs),
      undefined,
    )
  })

  it('throws if the balance proof would be too old in the next epoch', async () => {
    const { fixture, start, receive } = setUp(2, ROTATION)
    const evidence = start()
    receive(3, createSignedMessage([1, 2, 3]))
    fixture.maxProofAge = PROOF_AGE - 1
    assert.notEqual(await evidence.getEndTermArgs(term.poolId), undefined)

    fixture.maxProofAge = PROOF_AGE
    await assert.rejects(evidence.getEndTermArgs(term.poolId), { code: 'NOT_FOUND' })
  })

  it('as a next member, requests the result from each peer in turn, and accepts only what the contract would', async () => {
    const { messages, start, pass, receive } = setUp(6, ROTATION)
    const evidence = start()
    await pass(1)
    assert.deepEqual(
      [...new Set(messages.map(({ to, kind }) => `${kind} ${to}`))].sort().join(),
      [1, 2, 3, 4, 5, 7].map((to) => `request ${to}`).join(),
    )

    receive(1, createSignedMessage([1, 2]))
    receive(2, createSignedMessage([1, 1, 2]))
    receive(3, createSignedMessage([1, 2, 3], { ...term, termStart: 67 as Epoch }))
    receive(8, createSignedMessage([1, 2, 3]))
    for (let i = 0; i < 200; i++) receive(1 + (i % 8), new Uint8Array(i).fill(i % 5))
    assert.equal(await evidence.getEndTermArgs(term.poolId), undefined)

    receive(5, createSignedMessage([1, 3, 4]))
    assert.notEqual(await evidence.getEndTermArgs(term.poolId), undefined)
  })

  it('stores the signed participation until the next term is finalized, and limits its replies per block', async () => {
    const { fixture, store, messages, start, pass, receive } = setUp(2, ROTATION)
    start()
    receive(3, createSignedMessage([1, 2, 3]))
    messages.length = 0

    const restarted = start()
    for (let i = 0; i < 50; i++) for (const from of [6, 8]) receive(from, { term, kind: 'request' })
    assert.deepEqual(messages, Array(4).fill({ ...createSignedMessage([1, 2, 3]), to: 6 }))

    // A reorganization removes the end of the term.
    fixture.pool = { ...fixture.pool, ceremony: undefined, termStart: 101 as Epoch }
    await pass(2)
    fixture.pool = fixture.final
    await pass(1)
    assert.notEqual(await restarted.getEndTermArgs(term.poolId), undefined)

    fixture.pool = { ...fixture.pool, ceremony: undefined, termStart: 103 as Epoch }
    fixture.final = fixture.pool
    await pass(1)
    assert.equal(store.size(), 0)
  })

  it('as a next member, deletes the participation if the pool ends before its rotation', async () => {
    const { fixture, store, start, pass, receive } = setUp(6, ROTATION)
    start()
    receive(3, createSignedMessage([1, 2, 3]))
    assert.equal(store.size(), 1)

    fixture.pool = { ...fixture.pool, ceremony: undefined, clusterStage: 'retired' }
    fixture.final = fixture.pool
    await pass(1)
    assert.equal(store.size(), 0)
  })

  it('uses no participation of an overdue term for the last term that follows it', async () => {
    const { fixture, sent, messages, start, pass, receive } = setUp(2, ROTATION)
    start()
    receive(3, createSignedMessage([1, 2, 3]))
    fixture.pool = { ...fixture.pool, ceremony: undefined, stage: 'stopped', termStart: 101 as Epoch }
    fixture.earned = 9n
    await pass(2)
    assert.deepEqual(sent, [])
    assert.equal(messages.at(-1)?.term.termStart, 101)
  })

  for (const stage of ['stopped', 'closed'] as const) {
    it(`ends the last term of a ${stage} pool in its turn, and then forgets the pool`, async () => {
      const { fixture, store, reads, sent, start, pass, receive } = setUp(2, { stage })
      fixture.earned = 9n
      start()
      await pass(1)
      receive(3, createSignedMessage([1, 2, 3]))
      await pass(1)
      assert.equal(sent[0]?.method, 'endLastTerm')
      assert.equal(findRevertReason(KNOWN, sent[0]?.args[1] as ParticipationArgs), undefined)

      await pass(4)

      const counts = () => [sent.length, reads.filter((method) => method === 'earned').length]
      const before = counts()
      await pass(4)
      assert.deepEqual(counts(), before)
      assert.equal(sent.length, 1)
      assert.equal(store.size(), 0)
    })
  }

  it('claims its own pay twice a term, if it is worth the gas, until it is stopped', async () => {
    const { fixture, sent, start, pass, controller } = setUp(2)
    start()
    fixture.payable = MIN_CLAIM_RATIO * CLAIM_GAS - 1n
    await pass(TERM)
    fixture.payable += 1n
    await pass(TERM)
    controller.abort()
    await pass(TERM)
    assert.deepEqual(
      sent.map(({ method, args }) => `${method} ${args}`),
      ['claimPay 2', 'claimPay 2'],
    )
  })
})
