import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { getInterface } from '#client/contracts.ts'
import { silentLog } from '#common/log.ts'
import { toEpoch, toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import { TaskMonitor } from '#common/tasks.ts'
import { applyPreset } from '#ethereum/beacon/api/preset.ts'
import type { BeaconHeaderInfo, BeaconNode, ChainSpec } from '#ethereum/ports/beacon.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { partialMock } from '#test/support/mock.ts'
import type { ProofCall } from '#upkeep/ports/proofs.ts'
import { createProofs, createProverThread, type ProverRequest, type RequestProof } from '#upkeep/proofs/prover.ts'

const SLOTS_PER_EPOCH = 8
const SLOT_SECONDS = 12
const root = (value: number) => toRoot(`0x${value.toString(16).padStart(64, '0')}`)
const spec = partialMock<ChainSpec>({
  presetBase: 'minimal',
  genesisValidatorsRoot: root(0xab),
  genesisTimeMs: 1_000_000,
  slotDurationMs: SLOT_SECONDS * 1_000,
  slotsPerEpoch: SLOTS_PER_EPOCH,
  values: { PRESET_BASE: 'minimal', ELECTRA_FORK_EPOCH: '0' },
})
const VALIDATOR = toValidatorIndex(4)
const call: ProofCall = { kind: 'draw', maxCandidates: 128, seedEpoch: toEpoch(1) }

describe('createProverThread', () => {
  const stop = new AbortController()
  const states = new Map<string, Uint8Array>()
  const served: string[] = []
  const refusals = new Map<string, number>()
  const server = new TestServer((request, response) => {
    const id = request.url?.split('/').at(-1) ?? ''
    served.push(id)
    if (refusals.has(id)) return sendJson(response, { message: 'cannot load it' }, refusals.get(id))

    const bytes = states.get(id)
    if (bytes === undefined) return sendJson(response, { code: 404, message: 'no such state' }, 404)
    response
      .writeHead(200, { 'content-type': 'application/octet-stream', 'eth-consensus-version': 'electra' })
      .end(bytes)
  })
  let requestProof: RequestProof
  /** Root of the state that there is. */
  let knownRoot = root(0)
  const slot = 5 * SLOTS_PER_EPOCH
  const createRequest = (stateRoot = knownRoot, about: ProverRequest['subject'] = VALIDATOR): ProverRequest => ({
    stateRoot,
    slot,
    anchor: {
      header: {
        slot: toSlot(slot),
        proposerIndex: toValidatorIndex(0),
        parentRoot: root(1),
        stateRoot,
        bodyRoot: root(2),
      },
      timestamp: 1_492,
    },
    subject: about,
  })

  before(async () => {
    applyPreset(spec)

    const { ssz } = await import('@lodestar/types')
    const state = ssz.electra.BeaconState.defaultValue()
    state.slot = slot
    state.finalizedCheckpoint.epoch = 3
    state.validators = Array.from({ length: 5 }, () => ssz.phase0.Validator.defaultValue())
    state.balances = [1, 2, 3, 4, 5]
    knownRoot = toRoot(bytesToHex(ssz.electra.BeaconState.hashTreeRoot(state)))
    states.set(knownRoot, ssz.electra.BeaconState.serialize(state))
    states.set(root(2), new Uint8Array(10))
    await server.start()
    requestProof = createProverThread({ urls: [server.url], spec }, stop.signal)
  })
  after(async () => {
    stop.abort()
    await server.stop()
  })

  it('proves a balance and a call from one download of the state', async () => {
    const { openState } = await import('#ethereum/proofs/provable-state.ts')
    const state = openState({
      fork: 'electra',
      bytes: states.get(knownRoot) ?? assert.fail(),
      slotsPerEpoch: SLOTS_PER_EPOCH,
    })
    const { anchor } = createRequest()
    const proven = { header: anchor.header, genesisBranch: state.genesisBranch }
    const [balance, drawn] = await Promise.all([
      requestProof(createRequest()),
      requestProof(createRequest(knownRoot, call)),
    ])
    assert.deepEqual(balance, { answer: { timestamp: 1_492, state: proven, proof: state.proveBalances([VALIDATOR]) } })

    const args = [
      {
        timestamp: 1_492,
        state: proven,
        randao: state.proveRandaoMix(toEpoch(1)),
        finality: state.proveFinalizedEpoch(),
      },
      128,
    ]
    const data = getInterface('clusters').encodeFunctionData('draw', args)
    assert.deepEqual(drawn, { answer: { contract: 'clusters', method: 'draw', args, data } })
    assert.deepEqual(served, [knownRoot])
  })

  it('reports a state that the beacon node does not have', async () => {
    assert.deepEqual(await requestProof(createRequest(root(3))), { isMissing: true })
  })

  it('falls back to a request by slot, and checks the root', async () => {
    const bytes = states.get(knownRoot) ?? assert.fail()
    states.set(String(slot), bytes)
    states.delete(knownRoot)
    assert.deepEqual(await requestProof(createRequest(root(3))), { isMissing: true })
    assert.ok('answer' in (await requestProof(createRequest())))

    for (const status of [400, 500, 501, 503]) {
      refusals.set(knownRoot, status)
      // The thread keeps its last state until it is asked for another.
      await requestProof(createRequest(root(3)))
      assert.ok('answer' in (await requestProof(createRequest())), `by its root it gets ${status}`)
    }

    refusals.clear()
    states.delete(String(slot))
    states.set(knownRoot, bytes)
  })

  it('reports why a request failed, and handles the next', async () => {
    const answer = await requestProof(createRequest(root(2)))
    assert.ok('reason' in answer)
    assert.match(answer.reason, /10 bytes/)
    assert.ok('reason' in (await requestProof(createRequest(knownRoot, toValidatorIndex(5)))))
    assert.ok('answer' in (await requestProof(createRequest())))
  })

  it('rejects requests once its signal aborts', async () => {
    const pending = requestProof(createRequest())
    stop.abort()
    await assert.rejects(pending)
    await assert.rejects(requestProof(createRequest()), { name: 'AbortError' })
  })
})

describe('createProofs', () => {
  /** Blocks by slot. A block's root is its slot, or 100 more on another branch. */
  let blocks: Map<number, BeaconHeaderInfo>
  /** Slots of blocks that stand without a payload. */
  let empty: Set<number>
  /** Slots of the requested states, in order. */
  let requestedSlots: number[]
  /** The fake time, and how far the download of a state advances it, in milliseconds. */
  let now: number
  let downloadMs: number
  /** What the thread says of the state of a slot. */
  let respond: (slot: number) => Awaited<ReturnType<RequestProof>>

  const createBlock = (slot: number, parent: number, own = slot) =>
    partialMock<BeaconHeaderInfo>({ root: root(own), slot, parentRoot: root(parent), stateRoot: root(1_000 + own) })
  const beacon = partialMock<BeaconNode>({
    spec,
    async getHeader(id: string) {
      const all = [...blocks.values()]
      return id === 'head' ? all.at(-1) : all.find((block) => block.root === id || String(block.slot) === id)
    },
    async getExecutionPayload(id: string) {
      const at = [...blocks.values()]
      const block = at.findLast(
        ({ slot }, position) => !empty.has(slot) && position <= at.findIndex((candidate) => candidate.root === id),
      )
      return block && { timestamp: 1_000 + SLOT_SECONDS * block.slot }
    },
  })
  const createTested = (log = silentLog) =>
    createProofs({
      log,
      beacon,
      stopwatch: () => now,
      async requestProof({ slot }) {
        if (requestedSlots.at(-1) !== slot) now += downloadMs
        requestedSlots.push(slot)
        return respond(slot)
      },
    })
  const found = { answer: { contract: 'pools', method: 'requestPool', args: [] } } as const

  beforeEach(() => {
    blocks = new Map([16, 17, 18, 20, 21].map((slot, at, all) => [slot, createBlock(slot, all[at - 1] ?? 15)]))
    empty = new Set()
    requestedSlots = []
    now = 0
    downloadMs = 0
    respond = () => found
  })

  it('uses the state of the head’s grandparent, and reuses it until its epoch ends', async () => {
    const proofs = createTested()
    assert.deepEqual(await proofs.prove(call), found.answer)

    blocks.set(22, createBlock(22, 21))
    await proofs.prove(call)
    await proofs.proveValidatorBalance(VALIDATOR)
    blocks.set(24, createBlock(24, 22))
    blocks.set(25, createBlock(25, 24))
    await proofs.prove(call)
    assert.deepEqual(requestedSlots, [18, 18, 18, 22])
  })

  /** Lets the chain move on to a later epoch, whose provable state is that of slot 55. */
  function passEpochs(): typeof found {
    for (const slot of [55, 56, 57]) blocks.set(slot, createBlock(slot, slot === 55 ? 21 : slot - 1))
    return found
  }

  const ofSnapshot: ProofCall = { kind: 'proveSlashings', snapshotId: 3, timestamp: 1_000 + 17 * SLOT_SECONDS }

  it('serves all waiting proofs from a state that took seven minutes, although its epoch is over', async () => {
    const proofs = createTested()
    downloadMs = 420_000
    respond = passEpochs

    await Promise.all([proofs.prove(call), proofs.proveValidatorBalance(VALIDATOR)])
    await proofs.prove(call)

    assert.deepEqual(requestedSlots, [18, 18, 18])
  })

  it('drops a slowly downloaded state one epoch after its arrival', async () => {
    const proofs = createTested()
    downloadMs = 420_000
    respond = passEpochs

    await proofs.prove(call)
    now += SLOTS_PER_EPOCH * SLOT_SECONDS * 1_000
    await proofs.prove(call)

    assert.deepEqual(requestedSlots, [18, 55])
  })

  it('does not take the slowly downloaded state of an old snapshot for a recent one', async () => {
    const proofs = createTested()
    downloadMs = 420_000
    passEpochs()

    await proofs.prove(ofSnapshot)
    await proofs.prove(call)

    assert.deepEqual(requestedSlots, [16, 55])
  })

  it('stays with one state throughout a step', async () => {
    const proofs = createTested()
    respond = passEpochs

    await proofs.runStep(() => proofs.prove(call).then(() => proofs.prove(call)))

    assert.deepEqual(requestedSlots, [18, 18])
  })

  it('lets no other step displace the state of a step', async () => {
    const proofs = createTested()
    const proveTwice = (subject: ProofCall) =>
      proofs.runStep(() => proofs.prove(subject).then(() => proofs.prove(subject)))

    await Promise.all([proveTwice(call), proveTwice(ofSnapshot)])

    assert.deepEqual(requestedSlots, [18, 18, 16, 16])
  })

  it('reports a recent state that it cannot get as the failure of a task that seats need, until a proof succeeds', async () => {
    const tasks = new TaskMonitor(() => 0)
    const proofs = createTested({ ...silentLog, tasks })
    respond = () => ({ isMissing: true })
    await assert.rejects(proofs.prove(call), { code: 'NO_STATE' })
    assert.deepEqual(
      tasks.list().map(({ isOptional }) => isOptional),
      [false],
    )

    respond = () => found
    await proofs.prove(call)
    assert.deepEqual(tasks.list(), [])
  })

  it('downloads a state for the slashed stake only if the last one is too old', async () => {
    const proofs = createTested()
    respond = () => ({ answer: BigInt(requestedSlots.length) })

    const first = await proofs.getSlashedStake(0)
    blocks.set(22, createBlock(22, 21))
    assert.equal(await proofs.getSlashedStake(18), first)
    assert.equal(await proofs.getSlashedStake(19), first + 1n)
  })

  it('opens the newest state if the cached one does not show what the call needs', async () => {
    const proofs = createTested()
    await proofs.prove(call)
    blocks.set(22, createBlock(22, 21))
    respond = (slot) => (slot === 20 ? found : { answer: undefined })
    assert.deepEqual(await proofs.prove(call), found.answer)

    respond = () => ({ answer: undefined })
    assert.equal(await proofs.prove(call), undefined)
    assert.deepEqual(requestedSlots, [18, 18, 20, 20])
  })

  it('does not reuse a state that was reorganized away', async () => {
    const proofs = createTested()
    await proofs.prove(call)
    blocks.delete(18)
    blocks.set(20, createBlock(20, 17, 120))
    blocks.set(21, createBlock(21, 120, 121))
    await proofs.prove(call)
    assert.deepEqual(requestedSlots, [18, 17])
  })

  it('skips blocks without a payload', async () => {
    empty.add(20)
    await createTested().prove(call)
    assert.deepEqual(requestedSlots, [17])
  })

  it('proves balances from the state before the snapshot, across missed slots', async () => {
    const count = {
      kind: 'proveBalances',
      snapshotId: 3,
      first: 1,
      size: 0,
      validators: [],
      queued: [],
      credentials: '0x' as never,
    } as const
    const proofs = createTested()
    await proofs.prove({ ...count, timestamp: 1_000 + 20 * SLOT_SECONDS })
    assert.deepEqual(requestedSlots, [18])
    // A reorganization took the snapshot's block back.
    assert.equal(await proofs.prove({ ...count, timestamp: 1_000 + 19 * SLOT_SECONDS }), undefined)
  })

  it('throws ProofsError with the reason of a failure', async () => {
    const proofs = createTested()
    respond = () => ({ isMissing: true })
    await assert.rejects(proofs.prove(call), { name: 'ProofsError', code: 'NO_STATE' })
    respond = () => ({ reason: 'no memory' })
    await assert.rejects(proofs.proveValidatorBalance(VALIDATOR), {
      name: 'ProofsError',
      code: 'FAILED',
      message: /no memory/,
    })

    respond = () => {
      throw new Error('the thread ended')
    }

    await assert.rejects(proofs.prove(call), { name: 'ProofsError', code: 'FAILED', message: /the thread ended/ })
  })
})
