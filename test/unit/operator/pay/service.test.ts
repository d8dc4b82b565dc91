import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { getInterface } from '#client/abi/contracts.ts'
import { CLAIM_GAS, MIN_CLAIM_RATIO } from '#client/rules/gas.ts'
import type { Pool } from '#client/rules/network-state.ts'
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

const SLOTS_PER_EPOCH = 8
const TERM_EPOCHS = 32
const MAX_PROOF_AGE_EPOCHS = 6
/** Participation is in basis points. */
const FULL = 10_000

// The pool's current cluster has the producers 4, 2, 3 and 1, in the order of their member indices. A term ends when a
// rotation has drawn the next cluster, here 5, 6, 7 and 1. The pay is then split by a participation that three of the
// current members have signed.
const ids = (...values: readonly number[]) => values as readonly ProducerId[]
const PAY_CASE = createPayCase(ids(4, 2, 3, 1))
const { term, members, getOperatorKey } = PAY_CASE
const ROTATION = { ceremony: { drawId: 2, isRotation: true, members: ids(5, 6, 7, 1), since: 100 as Epoch } }
const CURRENT_MEMBER = 2
const OTHER_CURRENT_MEMBER = 3
const NEXT_MEMBER = 6
const OUTSIDER = 8

/** Returns a message about the pool's term, with the votes of these member indices for `signedTerm`. */
function createSignedMessage(voters: readonly number[], signedTerm = term): PayMessage {
  const participation = [1, 2, 3, 4]
  const domainSeparator = getDomainSeparator({ ...PAY_CASE, contract: PAY_CASE.payroll })
  const digest = computeParticipationDigest('Participation', domainSeparator, { ...signedTerm, participation })
  const votes = voters.map((index) => ({
    memberIndex: index as MemberIndex,
    signature: signEcdsa(digest, getOperatorKey(members[index - 1] as ProducerId)),
  }))
  return { term, kind: 'signed', participation, votes }
}

const SIGNED_RESULT = createSignedMessage([1, 2, 3])

/** Returns why the contract would reject a participation, or undefined if it would accept it. */
const findContractRejection = (participation: unknown) => findRevertReason(PAY_CASE, participation as ParticipationArgs)

/**
 * Returns a producer's pay service on a mock chain in epoch 100. `fixture.pool` is the pool at the head, and
 * `fixture.finalizedPool` the pool at the finalized block.
 */
function setUp(own: number, change: Partial<Pool> = {}) {
  const self = own as ProducerId
  const pool = mockPool({
    stage: 'indexed',
    members,
    termStart: term.termStart,
    validatorIndex: 7 as ValidatorIndex,
    ...change,
  })
  const fixture = {
    block: 100 * SLOTS_PER_EPOCH,
    pool,
    finalizedPool: pool,
    claimable: 0n,
    earned: 0n,
    proofAgeEpochs: 0,
    hasShare: true,
  }
  const reads = [] as string[]
  const transactions = [] as Call[]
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
    finalized: { producers, pools: new Map([[pool.id, fixture.finalizedPool]]) },
    headBlock: fixture.block,
    finalizedBlock: fixture.block - 2 * SLOTS_PER_EPOCH,
    finalizedTimestamp: 0,
  })
  const contracts = partialMock<Contracts>({
    chainId: PAY_CASE.chainId,
    addresses: { payroll: PAY_CASE.payroll },
    parameters: { term: TERM_EPOCHS, maxProofAge: MAX_PROOF_AGE_EPOCHS },
    async read({ method, args }: Call) {
      reads.push(method)
      if (method === 'getPooledEthByShares') return args[0]
      return { shares: method === 'claimablePay' ? fixture.claimable : fixture.earned, cdt: 0n }
    },
    async send(call: Call) {
      transactions.push(call)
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
        beacon: { spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: SLOTS_PER_EPOCH } },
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
            partialMock({ state: { header: { slot: fixture.block - fixture.proofAgeEpochs * SLOTS_PER_EPOCH } } }),
        },
        participation: new ParticipationTracker({ store, slotsPerEpoch: SLOTS_PER_EPOCH, getPool: () => fixture.pool }),
      },
      controller.signal,
    )

  /** Advances the chain by some epochs, block by block. */
  const passEpochs = async (epochs: number): Promise<void> => {
    for (let i = 0; i < epochs * SLOTS_PER_EPOCH; i++) {
      fixture.block++
      handlers.view(view())
      await settle()
    }
  }

  const receive = (from: number, message: PayMessage | Uint8Array): void =>
    handlers.message(from as ProducerId, message instanceof Uint8Array ? message : encodePayMessage(message))
  return { fixture, store, reads, transactions, messages, start, passEpochs, controller, receive }
}

describe('the pay service of a current member', () => {
  it('sends no message during a term', async () => {
    const { messages, start, passEpochs } = setUp(CURRENT_MEMBER)
    start()

    await passEpochs(2)

    assert.deepEqual(messages, [])
  })

  it('sends its report to the other current members in the block in which the next cluster is drawn', async () => {
    const { fixture, messages, start, passEpochs } = setUp(CURRENT_MEMBER)
    start()

    fixture.pool = { ...fixture.pool, ...ROTATION }
    await passEpochs(1 / SLOTS_PER_EPOCH)

    const sent = messages.map(({ kind, to }) => `${kind} to ${to}`)
    assert.deepEqual(sent, ['reports to 4', 'reports to 3', 'reports to 1'])
  })

  for (const { title, hasShare, expected } of [
    { title: 'reports everyone as fully present', hasShare: true, expected: [FULL, FULL, FULL, FULL] },
    {
      title: 'reports only itself as absent for lack of a key share',
      hasShare: false,
      expected: [FULL, 0, FULL, FULL],
    },
  ]) {
    it(`${title}, if it has no records of the term`, async () => {
      const { fixture, messages, start } = setUp(CURRENT_MEMBER, ROTATION)
      fixture.hasShare = hasShare

      start()
      await settle()

      const [message] = messages
      assert.equal(message?.kind, 'reports')
      assert.deepEqual(message.reports[0]?.participation, expected)
    })
  }

  it('answers four requests per block of a next member with the stored result after a restart, and none of an outsider', () => {
    const { messages, start, receive } = setUp(CURRENT_MEMBER, ROTATION)
    start()
    receive(OTHER_CURRENT_MEMBER, SIGNED_RESULT)
    messages.length = 0

    start()

    for (let count = 0; count < 50; count++) {
      receive(NEXT_MEMBER, { term, kind: 'request' })
      receive(OUTSIDER, { term, kind: 'request' })
    }

    assert.deepEqual(messages, Array(4).fill({ ...SIGNED_RESULT, to: NEXT_MEMBER }))
  })

  it('still has the result if a reorg undoes the start of the next term', async () => {
    const { fixture, start, passEpochs, receive } = setUp(CURRENT_MEMBER, ROTATION)
    const duringRotation = fixture.pool
    const service = start()
    receive(OTHER_CURRENT_MEMBER, SIGNED_RESULT)

    fixture.pool = { ...duringRotation, ceremony: undefined, termStart: 101 as Epoch }
    await passEpochs(2)
    fixture.pool = duringRotation
    await passEpochs(1)

    assert.notEqual(await service.getEndTermArgs(term.poolId), undefined)
  })

  it('deletes the stored result once the start of the next term is finalized', async () => {
    const { fixture, store, start, passEpochs, receive } = setUp(CURRENT_MEMBER, ROTATION)
    start()
    receive(OTHER_CURRENT_MEMBER, SIGNED_RESULT)
    assert.equal(store.size(), 1)

    fixture.pool = { ...fixture.pool, ceremony: undefined, termStart: 101 as Epoch }
    fixture.finalizedPool = fixture.pool
    await passEpochs(1)

    assert.equal(store.size(), 0)
  })
})

describe('the pay service of a member of the next cluster', () => {
  it('requests the result from every other member of both clusters within an epoch', async () => {
    const { messages, start, passEpochs } = setUp(NEXT_MEMBER, ROTATION)
    start()

    await passEpochs(1)

    const sent = new Set(messages.map(({ kind, to }) => `${kind} to ${to}`))
    assert.deepEqual(sent, new Set([1, 2, 3, 4, 5, 7].map((to) => `request to ${to}`)))
  })

  for (const { flaw, message, from = CURRENT_MEMBER } of [
    { flaw: 'has only two votes', message: createSignedMessage([1, 2]) },
    { flaw: 'has one member’s vote twice', message: createSignedMessage([1, 1, 2]) },
    {
      flaw: 'was signed for another term',
      message: createSignedMessage([1, 2, 3], { ...term, termStart: 67 as Epoch }),
    },
    { flaw: 'comes from a producer in neither cluster', message: SIGNED_RESULT, from: OUTSIDER },
  ]) {
    it(`ignores a result that ${flaw}`, async () => {
      const { start, receive } = setUp(NEXT_MEMBER, ROTATION)
      const service = start()

      receive(from, message)

      assert.equal(await service.getEndTermArgs(term.poolId), undefined)
    })
  }

  it('accepts a valid result from another next member, even after 200 malformed messages', async () => {
    const { start, receive } = setUp(NEXT_MEMBER, ROTATION)
    const otherNextMember = 5
    const service = start()
    for (let length = 0; length < 200; length++) receive(1 + (length % 8), new Uint8Array(length).fill(length % 5))
    assert.equal(await service.getEndTermArgs(term.poolId), undefined)

    receive(otherNextMember, createSignedMessage([1, 3, 4]))

    assert.notEqual(await service.getEndTermArgs(term.poolId), undefined)
  })

  it('deletes the stored result if the pool ends before its rotation is complete', async () => {
    const { fixture, store, start, passEpochs, receive } = setUp(NEXT_MEMBER, ROTATION)
    start()
    receive(CURRENT_MEMBER, SIGNED_RESULT)
    assert.equal(store.size(), 1)

    fixture.pool = { ...fixture.pool, ceremony: undefined, clusterStage: 'retired' }
    fixture.finalizedPool = fixture.pool
    await passEpochs(1)

    assert.equal(store.size(), 0)
  })
})

// A rotation passes these arguments to the contract's `endTerm`: the signed participation and a balance proof.
describe('the pay service’s getEndTermArgs', () => {
  const WITHOUT_INDEX = { ...ROTATION, stage: 'deposited', validatorIndex: undefined } as const

  it('returns placeholders that fit the contract’s ABI for a pool without a validator index', async () => {
    const ceremonies = getInterface('ceremonies')
    const participationAndProofTypes = ceremonies.getFunction('endTerm')?.inputs.slice(2) ?? assert.fail()
    const service = setUp(CURRENT_MEMBER, WITHOUT_INDEX).start()

    const args = await service.getEndTermArgs(term.poolId)

    assert.doesNotThrow(() => ceremonies.getAbiCoder().encode(participationAndProofTypes, args ?? []))
  })

  it('waits for a signed result once the validator index appears, and returns it as the contract accepts it', async () => {
    const { fixture, start, receive } = setUp(CURRENT_MEMBER, WITHOUT_INDEX)
    const service = start()
    fixture.pool = { ...fixture.pool, stage: 'indexed', validatorIndex: 7 as ValidatorIndex }
    assert.equal(await service.getEndTermArgs(term.poolId), undefined)

    receive(OTHER_CURRENT_MEMBER, SIGNED_RESULT)

    const [participation] = (await service.getEndTermArgs(term.poolId)) ?? assert.fail()
    assert.equal(findContractRejection(participation), undefined)
  })

  it('accepts a balance proof that will still be fresh enough in the next epoch', async () => {
    const { fixture, start, receive } = setUp(CURRENT_MEMBER, ROTATION)
    const service = start()
    receive(OTHER_CURRENT_MEMBER, SIGNED_RESULT)

    fixture.proofAgeEpochs = MAX_PROOF_AGE_EPOCHS - 1

    assert.notEqual(await service.getEndTermArgs(term.poolId), undefined)
  })

  it('throws if the balance proof would be too old in the next epoch', async () => {
    const { fixture, start, receive } = setUp(CURRENT_MEMBER, ROTATION)
    const service = start()
    receive(OTHER_CURRENT_MEMBER, SIGNED_RESULT)

    fixture.proofAgeEpochs = MAX_PROOF_AGE_EPOCHS

    await assert.rejects(service.getEndTermArgs(term.poolId), { code: 'NOT_FOUND' })
  })
})

// No rotation ends a pool's last term, so a member sends `endLastTerm` itself.
describe('the pay service, for a pool’s last term', () => {
  const SOME_PAY = 9n

  async function endLastTerm(stage: Pool['stage']) {
    const context = setUp(CURRENT_MEMBER, { stage })
    context.fixture.earned = SOME_PAY
    context.start()
    await context.passEpochs(1)
    context.receive(OTHER_CURRENT_MEMBER, SIGNED_RESULT)
    await context.passEpochs(1)
    return context
  }

  for (const stage of ['stopped', 'closed'] as const) {
    it(`ends the term of a ${stage} pool with a participation that the contract accepts`, async () => {
      const { transactions } = await endLastTerm(stage)

      const { method, args } = transactions[0] ?? assert.fail()
      const [, participation] = args
      assert.equal(method, 'endLastTerm')
      assert.equal(findContractRejection(participation), undefined)
    })

    it(`forgets a ${stage} pool after that: it sends nothing more, stops reading its pay and deletes its record`, async () => {
      const { store, reads, transactions, passEpochs } = await endLastTerm(stage)
      await passEpochs(4)
      reads.length = 0

      await passEpochs(4)

      assert.equal(transactions.length, 1)
      assert.ok(!reads.includes('earned'))
      assert.equal(store.size(), 0)
    })
  }

  it('starts a new agreement instead of using the result of the overdue term before it', async () => {
    const { fixture, transactions, messages, start, passEpochs, receive } = setUp(CURRENT_MEMBER, ROTATION)
    const lastTermStart = 101 as Epoch
    start()
    receive(OTHER_CURRENT_MEMBER, SIGNED_RESULT)

    fixture.pool = { ...fixture.pool, ceremony: undefined, stage: 'stopped', termStart: lastTermStart }
    fixture.earned = SOME_PAY
    await passEpochs(2)

    assert.deepEqual(transactions, [])
    assert.equal(messages.at(-1)?.term.termStart, lastTermStart)
  })
})

describe('the pay service, claiming its producer’s pay', () => {
  /** The smallest claim that is worth its gas, at the mock chain's gas price of 1 wei. */
  const SMALLEST_CLAIM = MIN_CLAIM_RATIO * CLAIM_GAS

  it('claims twice a term if the pay is worth the gas', async () => {
    const { fixture, transactions, start, passEpochs } = setUp(CURRENT_MEMBER)
    start()
    await settle()
    fixture.claimable = SMALLEST_CLAIM

    await passEpochs(TERM_EPOCHS)

    const calls = transactions.map(({ method, args }) => ({ method, args }))
    assert.deepEqual(calls, Array(2).fill({ method: 'claimPay', args: [CURRENT_MEMBER] }))
  })

  it('does not claim pay that is one wei too small', async () => {
    const { fixture, transactions, start, passEpochs } = setUp(CURRENT_MEMBER)
    fixture.claimable = SMALLEST_CLAIM - 1n
    start()

    await passEpochs(TERM_EPOCHS)

    assert.deepEqual(transactions, [])
  })

  it('claims nothing after it is stopped', async () => {
    const { fixture, transactions, start, passEpochs, controller } = setUp(CURRENT_MEMBER)
    start()
    await settle()

    controller.abort()
    fixture.claimable = SMALLEST_CLAIM
    await passEpochs(TERM_EPOCHS)

    assert.deepEqual(transactions, [])
  })
})
