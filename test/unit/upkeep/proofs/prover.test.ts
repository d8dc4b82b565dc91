import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { getInterface } from '#client/abi/contracts.ts'
import type { Root } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { toEpoch, toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import { TaskMonitor } from '#common/tasks.ts'
import { applyPreset } from '#ethereum/beacon/api/preset.ts'
import type { BeaconHeaderInfo, BeaconNode, ChainSpec } from '#ethereum/ports/beacon.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { isUnreadable } from '#ethereum/spec/unreadable.ts'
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
/** Stands for any call that can be proven from a recent state. */
const DRAW = { kind: 'draw', maxCandidates: 128, seedEpoch: toEpoch(1) } satisfies ProofCall

describe('createProverThread', () => {
  const SLOT = 5 * SLOTS_PER_EPOCH
  const TIMESTAMP = 1_492
  const UNKNOWN_ROOT = root(3)

  /** What the beacon node answers for a state's root or slot: its bytes, or an HTTP status. By default it is 404. */
  const responses = new Map<string, Uint8Array | number>()
  const requestedIds: string[] = []
  const server = new TestServer((request, response) => {
    const id = request.url?.split('/').at(-1) ?? ''
    requestedIds.push(id)

    const answer = responses.get(id) ?? 404
    if (typeof answer === 'number') return sendJson(response, { code: answer, message: 'no such state' }, answer)
    response
      .writeHead(200, { 'content-type': 'application/octet-stream', 'eth-consensus-version': 'electra' })
      .end(answer)
  })

  // The tests share one thread, because it is slow to start, and one state with five validators.
  const stop = new AbortController()
  let requestProof: RequestProof
  let stateBytes: Uint8Array
  let knownRoot: Root

  /** By default, asks for a validator's balance in the known state. */
  function createRequest({ stateRoot = knownRoot, subject = VALIDATOR }: Partial<ProverRequest> = {}): ProverRequest {
    const header = {
      slot: toSlot(SLOT),
      proposerIndex: toValidatorIndex(0),
      parentRoot: root(1),
      stateRoot,
      bodyRoot: root(2),
    }
    return { stateRoot, slot: SLOT, anchor: { header, timestamp: TIMESTAMP }, subject }
  }

  before(async () => {
    applyPreset(spec)

    const { ssz } = await import('@lodestar/types')
    const state = ssz.electra.BeaconState.defaultValue()
    state.slot = SLOT
    state.finalizedCheckpoint.epoch = 3
    state.validators = Array.from({ length: 5 }, () => ssz.phase0.Validator.defaultValue())
    state.balances = [1, 2, 3, 4, 5]
    knownRoot = toRoot(bytesToHex(ssz.electra.BeaconState.hashTreeRoot(state)))
    stateBytes = ssz.electra.BeaconState.serialize(state)
    await server.start()
    requestProof = createProverThread({ urls: [server.url], spec }, stop.signal)
  })
  beforeEach(async () => {
    responses.clear()
    // The thread keeps its last state until it is asked for another.
    await requestProof(createRequest({ stateRoot: UNKNOWN_ROOT }))
    responses.set(knownRoot, stateBytes)
    requestedIds.length = 0
  })
  after(async () => {
    stop.abort()
    await server.stop()
  })

  /** Opens the known state in this thread, to compute the expected proofs. */
  async function openKnownState() {
    const { openState } = await import('#ethereum/proofs/provable-state.ts')
    const state = openState({ fork: 'electra', bytes: stateBytes, slotsPerEpoch: SLOTS_PER_EPOCH })
    const { header } = createRequest().anchor
    return { state, anchor: { timestamp: TIMESTAMP, state: { header, genesisBranch: state.genesisBranch } } }
  }

  it('proves a validator’s balance', async () => {
    const { state, anchor } = await openKnownState()

    const result = await requestProof(createRequest({ subject: VALIDATOR }))

    assert.deepEqual(result, { answer: { ...anchor, proof: state.proveBalances([VALIDATOR]) } })
  })

  it('returns a draw with its proofs and its encoded calldata', async () => {
    const { state, anchor } = await openKnownState()
    const seedProof = { ...anchor, randao: state.proveRandaoMix(DRAW.seedEpoch), finality: state.proveFinalizedEpoch() }
    const args = [seedProof, DRAW.maxCandidates]
    const data = getInterface('clusters').encodeFunctionData('draw', args)

    const result = await requestProof(createRequest({ subject: DRAW }))

    assert.deepEqual(result, { answer: { contract: 'clusters', method: 'draw', args, data } })
  })

  it('downloads a state once for two concurrent requests', async () => {
    await Promise.all([
      requestProof(createRequest({ subject: VALIDATOR })),
      requestProof(createRequest({ subject: DRAW })),
    ])

    assert.deepEqual(requestedIds, [knownRoot])
  })

  it('reports a state that the beacon node does not have', async () => {
    assert.deepEqual(await requestProof(createRequest({ stateRoot: UNKNOWN_ROOT })), { isMissing: true })
  })

  for (const status of [400, 404, 500, 501, 503]) {
    it(`asks for the state by its slot if the request by its root fails with HTTP ${status}`, async () => {
      responses.set(knownRoot, status)
      responses.set(String(SLOT), stateBytes)

      const result = await requestProof(createRequest())

      assert.ok('answer' in result)
    })
  }

  it('reports a state as missing if the beacon node’s state of that slot has another root', async () => {
    responses.set(String(SLOT), stateBytes)

    assert.deepEqual(await requestProof(createRequest({ stateRoot: UNKNOWN_ROOT })), { isMissing: true })
  })

  it('reports why it cannot read a state, and still serves the next request', async () => {
    const damagedRoot = root(2)
    responses.set(damagedRoot, new Uint8Array(10))

    const failure = await requestProof(createRequest({ stateRoot: damagedRoot }))

    assert.ok('reason' in failure)
    assert.match(failure.reason, /10 bytes/)
    assert.ok('answer' in (await requestProof(createRequest())))
  })

  it('reports a state with the wrong root as unreadable', async () => {
    responses.set(UNKNOWN_ROOT, stateBytes)

    assert.partialDeepStrictEqual(await requestProof(createRequest({ stateRoot: UNKNOWN_ROOT })), {
      isUnreadable: true,
    })
  })

  it('reports a failure for a validator that the state does not have, and still serves the next request', async () => {
    const failure = await requestProof(createRequest({ subject: toValidatorIndex(5) }))

    assert.ok('reason' in failure)
    assert.ok('answer' in (await requestProof(createRequest())))
  })

  it('rejects pending and later requests once its signal aborts', async () => {
    const controller = new AbortController()
    const requestFromOwnThread = createProverThread({ urls: [server.url], spec }, controller.signal)
    const pending = requestFromOwnThread(createRequest())

    controller.abort()

    await assert.rejects(pending)
    await assert.rejects(requestFromOwnThread(createRequest()), { name: 'AbortError' })
  })
})

// `createProofs` chooses the beacon state for each proof. States are large, so it reuses one for as long as it can.
//
// Each test begins with blocks in the slots 16, 17, 18, 20 and 21, of an epoch that ends with slot 23. The newest state
// that the contracts can verify is that of the head's grandparent, in slot 18.
describe('createProofs', () => {
  const EPOCH_MS = SLOTS_PER_EPOCH * SLOT_SECONDS * 1_000
  const SEVEN_MINUTES_MS = 420_000
  const PROVEN = { answer: { contract: 'pools', method: 'requestPool', args: [] } } as const
  const getTimestamp = (slot: number): number => 1_000 + SLOT_SECONDS * slot
  /** A snapshot in slot 17 must be proven from the state before it, of slot 16. */
  const PROOF_OF_SNAPSHOT: ProofCall = { kind: 'proveSlashings', snapshotId: 3, timestamp: getTimestamp(17) }

  /** The canonical chain, oldest block first. */
  let chain: BeaconHeaderInfo[]
  let slotsWithoutPayload: Set<number>
  /** The slot of the state that each request to the prover's thread has named, in order. */
  let requestedSlots: number[]
  /** The fake time, and how far the download of a state advances it. */
  let nowMs: number
  let downloadMs: number
  /** What the thread answers for the state of a slot. */
  let respond: (slot: number) => Awaited<ReturnType<RequestProof>>

  /** Extends the chain. Blocks of the same slot have different roots if they have different ancestors. */
  function addBlocks(...slots: readonly number[]): void {
    for (const slot of slots) {
      const id = 1_000 * (chain.length + 1) + slot
      const parentRoot = chain.at(-1)?.root ?? root(0)
      chain.push(partialMock<BeaconHeaderInfo>({ root: root(id), slot, parentRoot, stateRoot: root(100_000 + id) }))
    }
  }

  /** Moves the chain on to a later epoch, whose newest provable state is that of slot 55. */
  function passEpochs(): void {
    if (chain.at(-1)?.slot === 21) addBlocks(55, 56, 57)
  }

  function passEpochsDuringFirstProof(): void {
    respond = () => {
      passEpochs()
      return PROVEN
    }
  }

  const beacon = partialMock<BeaconNode>({
    spec,
    getHeader: async (id: string) =>
      id === 'head' ? chain.at(-1) : chain.find((block) => block.root === id || String(block.slot) === id),
    async getExecutionPayload(id: string) {
      const upToBlock = chain.slice(0, chain.findIndex((block) => block.root === id) + 1)
      const withPayload = upToBlock.findLast(({ slot }) => !slotsWithoutPayload.has(slot))
      return withPayload && { timestamp: getTimestamp(withPayload.slot) }
    },
  })
  const startProofs = (log = silentLog) =>
    createProofs({
      log,
      beacon,
      stopwatch: () => nowMs,
      async requestProof({ slot }) {
        if (requestedSlots.at(-1) !== slot) nowMs += downloadMs
        requestedSlots.push(slot)
        return respond(slot)
      },
    })

  beforeEach(() => {
    chain = []
    addBlocks(16, 17, 18, 20, 21)
    slotsWithoutPayload = new Set()
    requestedSlots = []
    nowMs = 0
    downloadMs = 0
    respond = () => PROVEN
  })

  it('proves a call from the state of the head’s grandparent', async () => {
    const call = await startProofs().prove(DRAW)

    assert.deepEqual(call, PROVEN.answer)
    assert.deepEqual(requestedSlots, [18])
  })

  it('goes back one more block if the head’s parent has no payload', async () => {
    slotsWithoutPayload.add(20)

    await startProofs().prove(DRAW)

    assert.deepEqual(requestedSlots, [17])
  })

  it('reuses that state for calls and balances after a new block of the same epoch', async () => {
    const proofs = startProofs()
    await proofs.prove(DRAW)

    addBlocks(22)
    await proofs.prove(DRAW)
    await proofs.proveValidatorBalance(VALIDATOR)

    assert.deepEqual(requestedSlots, [18, 18, 18])
  })

  it('moves on to a newer state in the next epoch', async () => {
    const proofs = startProofs()
    await proofs.prove(DRAW)

    addBlocks(22, 24, 25)
    await proofs.prove(DRAW)

    assert.deepEqual(requestedSlots, [18, 22])
  })

  it('does not reuse a state whose block a reorg has dropped', async () => {
    const proofs = startProofs()
    await proofs.prove(DRAW)

    chain = chain.filter(({ slot }) => slot < 18)
    addBlocks(20, 21)
    await proofs.prove(DRAW)

    assert.deepEqual(requestedSlots, [18, 17])
  })

  it('serves all waiting proofs from a state that took seven minutes to download, although its epoch is over', async () => {
    const proofs = startProofs()
    downloadMs = SEVEN_MINUTES_MS
    passEpochsDuringFirstProof()

    await Promise.all([proofs.prove(DRAW), proofs.proveValidatorBalance(VALIDATOR)])
    await proofs.prove(DRAW)

    assert.deepEqual(requestedSlots, [18, 18, 18])
  })

  it('drops a slowly downloaded state one epoch after its arrival', async () => {
    const proofs = startProofs()
    downloadMs = SEVEN_MINUTES_MS
    passEpochsDuringFirstProof()
    await proofs.prove(DRAW)

    nowMs += EPOCH_MS
    await proofs.prove(DRAW)

    assert.deepEqual(requestedSlots, [18, 55])
  })

  it('does not reuse the slowly downloaded state of an old snapshot for a call that needs a recent one', async () => {
    const proofs = startProofs()
    downloadMs = SEVEN_MINUTES_MS
    passEpochs()
    await proofs.prove(PROOF_OF_SNAPSHOT)

    await proofs.prove(DRAW)

    assert.deepEqual(requestedSlots, [16, 55])
  })

  /** Proves a call twice within one step, which is a unit of work that has the prover to itself. */
  const proveTwiceInOneStep = (proofs: ReturnType<typeof startProofs>, call: ProofCall) =>
    proofs.runStep(async () => {
      await proofs.prove(call)
      await proofs.prove(call)
    })

  it('stays with one state throughout a step, even if epochs pass', async () => {
    passEpochsDuringFirstProof()

    await proveTwiceInOneStep(startProofs(), DRAW)

    assert.deepEqual(requestedSlots, [18, 18])
  })

  it('runs two concurrent steps one after the other, so that neither displaces the other’s state', async () => {
    const proofs = startProofs()

    await Promise.all([proveTwiceInOneStep(proofs, DRAW), proveTwiceInOneStep(proofs, PROOF_OF_SNAPSHOT)])

    assert.deepEqual(requestedSlots, [18, 18, 16, 16])
  })

  it('tries the newest state if the one that it has does not show what the call needs', async () => {
    const proofs = startProofs()
    await proofs.prove(DRAW)
    requestedSlots = []
    addBlocks(22)
    respond = (slot) => (slot === 20 ? PROVEN : { answer: undefined })

    const call = await proofs.prove(DRAW)

    assert.deepEqual(call, PROVEN.answer)
    assert.deepEqual(requestedSlots, [18, 20])
  })

  it('returns undefined, without a second request, if even the newest state does not show what the call needs', async () => {
    const proofs = startProofs()
    await proofs.prove(DRAW)
    requestedSlots = []
    respond = () => ({ answer: undefined })

    const call = await proofs.prove(DRAW)

    assert.equal(call, undefined)
    assert.deepEqual(requestedSlots, [18])
  })

  it('reads the slashed stake from a new state only if the last reading is older than the given slot', async () => {
    const proofs = startProofs()
    respond = () => ({ answer: 100n })
    await proofs.getSlashedStake(0)

    addBlocks(22)
    respond = () => ({ answer: 200n })

    assert.equal(await proofs.getSlashedStake(18), 100n)
    assert.equal(await proofs.getSlashedStake(19), 200n)
  })

  const createBalanceProof = ({ snapshotSlot }: { readonly snapshotSlot: number }): ProofCall => ({
    kind: 'proveBalances',
    snapshotId: 3,
    timestamp: getTimestamp(snapshotSlot),
    first: 1,
    size: 0,
    validators: [],
    queued: [],
    credentials: '0x' as never,
  })

  it('proves the balances of a snapshot in slot 20 from the state of slot 18, because slot 19 is empty', async () => {
    await startProofs().prove(createBalanceProof({ snapshotSlot: 20 }))

    assert.deepEqual(requestedSlots, [18])
  })

  it('returns undefined for a snapshot whose slot has no block after a reorg', async () => {
    assert.equal(await startProofs().prove(createBalanceProof({ snapshotSlot: 19 })), undefined)
  })

  it('throws NO_STATE if the beacon node does not have the state', async () => {
    respond = () => ({ isMissing: true })

    await assert.rejects(startProofs().prove(DRAW), { name: 'ProofsError', code: 'NO_STATE' })
  })

  it('throws FAILED with the reason that the thread gives', async () => {
    respond = () => ({ reason: 'no memory', isUnreadable: false })

    const proof = startProofs().proveValidatorBalance(VALIDATOR)

    await assert.rejects(proof, { name: 'ProofsError', code: 'FAILED', message: /no memory/ })
  })

  it('passes on that the thread found the state unreadable', async () => {
    respond = () => ({ reason: 'cannot decode', isUnreadable: true })

    await assert.rejects(startProofs().prove(DRAW), isUnreadable)
  })

  it('throws FAILED if the thread ends', async () => {
    respond = () => {
      throw new Error('the thread ended')
    }

    await assert.rejects(startProofs().prove(DRAW), {
      name: 'ProofsError',
      code: 'FAILED',
      message: /the thread ended/,
    })
  })

  it('throws the caller’s abort error, and no ProofsError, if the thread ends because of a shutdown', async () => {
    const shutdown = new AbortController()

    respond = () => {
      shutdown.abort()
      throw new Error('the thread ended')
    }

    await assert.rejects(startProofs().prove(DRAW, shutdown.signal), { name: 'AbortError' })
  })

  it('reports a required task as failing while it cannot get a recent state, until a proof succeeds', async () => {
    const tasks = new TaskMonitor(() => 0)
    const proofs = startProofs({ ...silentLog, tasks })

    respond = () => ({ isMissing: true })
    await assert.rejects(proofs.prove(DRAW), { code: 'NO_STATE' })
    assert.equal(tasks.list().length, 1)
    assert.equal(tasks.list()[0]?.isOptional, false)

    respond = () => PROVEN
    await proofs.prove(DRAW)
    assert.deepEqual(tasks.list(), [])
  })
})
