import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { BlsSignature, Epoch, PoolId, ProducerId, Root, Slot, ValidatorIndex } from '../../../../client/ids.ts'
import type {
  AttestationDataValue,
  BeaconNode,
  HeadEvent,
  PayloadStatus,
  ProducedBlock,
  ProposerPreferences,
  Selected,
  SyncMessage,
} from '../../../../ethereum/core/ports/beacon.ts'
import { BeaconError } from '../../../../ethereum/core/ports/beacon.ts'
import { signingRootOf } from '../../../../ethereum/core/signing-roots.ts'
import { type DutyMessage, genesisFork } from '../../../../ethereum/core/validator-messages.ts'
import type { SignedRegistration } from '../../../../operator/duties/builders.ts'
import { DutyService } from '../../../../operator/duties/service.ts'
import type { BlockWithPayload } from '../../../../operator/duties/types.ts'
import { aggregatorMessage, FORK, forkAt, HEADER_ROOTS } from '../../../support/duty-messages.ts'
import { gatedKey, newDisk, protectedSigner } from '../../simulation/signer.ts'
import {
  attestationData,
  attestationDuty,
  crypto,
  FEE_RECIPIENT,
  recordingLog,
  recordingMetrics,
  recordingNetwork,
  root,
  slot,
  TestClock,
  testPool,
} from './support.ts'

const SLOT_MS = 12_000
const GENESIS_VERSION = '0x10000000'
const at = (number: number, part = 0): number => number * SLOT_MS + part

/** A cluster of one: everything but other members' messages, which the simulation has. */
function setUp(
  options: {
    readonly attestAt?: number
    readonly proposeAt?: number
    readonly start?: number
    readonly isInSyncCommittee?: boolean
    readonly isRegistering?: boolean
    /** The slot in which the validator attests to the payload. Payloads come apart from blocks then. */
    readonly payloadAttestationAt?: number
  } = {},
) {
  const { pool, keys } = testPool(1, 1)
  const clock = new TestClock()
  const [{ network }, { log, lines }, { metrics, told }] = [recordingNetwork(), recordingLog(), recordingMetrics()]
  const published: string[] = []
  const world = {
    dutiesFail: false,
    proposersWait: false,
    publishFails: 0,
    onHead: undefined as ((event: HeadEvent) => void) | undefined,
    included: [] as { slot: Slot; committeeIndex: number; positions: number[]; root: Root }[],
    proposer: 0,
    syncPositions: [] as number[],
    isSelected: false,
    aggregates: [] as string[],
    aggregators: [] as number[],
    registered: [] as string[],
    dataAsked: 0,
    dataFails: 0,
    attested: undefined as AttestationDataValue | undefined,
    payloadAttestations: [] as PayloadStatus[],
    preferences: [] as ProposerPreferences[],
  }
  const publish = async (name: string): Promise<void> => {
    if (world.publishFails-- > 0) throw new BeaconError('UNREACHABLE', 'no answer')
    published.push(`${name} at ${clock.now()}`)
  }
  const duties = async <D>(list: readonly D[]) => {
    if (world.dutiesFail) throw new BeaconError('UNREACHABLE', 'no answer')
    return { dependentRoot: root('dependent'), duties: list }
  }
  const epochOf = (of: number | undefined): number => Math.floor((of ?? -1) / 32)
  const { attestAt, proposeAt, payloadAttestationAt } = options
  const block = (of: Slot): ProducedBlock => ({
    ...{ fork: 'fulu', blinded: false, slot: of, proposerIndex: pool.validatorIndex, parentRoot: root('parent'), ssz: new Uint8Array(10) },
    ...{ whole: new Uint8Array(1), ...HEADER_ROOTS, blockRoot: root(`block ${of}`), feeRecipient: FEE_RECIPIENT },
    ...(payloadAttestationAt !== undefined && { envelope: { payloadRoot: root(`payload ${of}`), requestsRoot: root('requests') } }),
  })
  const isSigned = (message: DutyMessage, signature: BlsSignature): boolean => {
    const fork = message.type === 'registration' ? genesisFork(GENESIS_VERSION) : FORK
    return crypto.scheme.verify(pool.publicKey, signingRootOf(message, fork), signature)
  }
  /** The work of an aggregator. Its aggregate names the slot and the subject. */
  const aggregation = (name: string) => {
    const selection = ({ slot: of }: { slot: Slot }): DutyMessage =>
      name === 'aggregate' ? { type: 'selection', slot: of } : { type: 'sync-selection', slot: of, subcommitteeIndex: 0 }
    const message = (task: { slot: Slot }, { aggregate, proof }: Selected): DutyMessage => {
      assert.ok(isSigned(selection(task), proof))
      return aggregatorMessage(pool.validatorIndex, task.slot, root(`${name} ${new TextDecoder().decode(aggregate)}`), proof)
    }
    return {
      ...{ selection, message, isSelected: () => world.isSelected, fits: () => true },
      collect: async ({ slot: of }: { slot: Slot }, subject: unknown) => new TextEncoder().encode(`${of} ${JSON.stringify(subject)}`),
      publish: (task: { slot: Slot }, selected: Selected & { signature: BlsSignature }) => {
        assert.ok(isSigned(message(task, selected), selected.signature))
        world.aggregates.push(new TextDecoder().decode(selected.aggregate))
        return publish(`${name} ${task.slot}`)
      },
    }
  }
  const beacon = {
    spec: { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32, genesisForkVersion: GENESIS_VERSION, values: {} },
    forkAt,
    hasSeparatePayloads: () => payloadAttestationAt !== undefined,
    payloadCommitteeDuties: (epoch: Epoch) =>
      duties(
        epochOf(payloadAttestationAt) === epoch ? [{ validatorIndex: pool.validatorIndex, slot: slot(payloadAttestationAt ?? 0) }] : [],
      ),
    payloadStatus: async (of: Slot) => ({ beaconBlockRoot: root(`block ${of}`), slot: of, payloadPresent: true, blobDataAvailable: false }),
    publishPayloadAttestation: ({ status, signature }: { status: PayloadStatus; signature: BlsSignature }) => {
      assert.ok(isSigned({ type: 'payload-attestation', status }, signature))
      world.payloadAttestations.push(status)
      return publish('payload attestation')
    },
    gasLimit: async (block: Root) => (block === root('dependent') ? 85_000_000n : undefined),
    hasParentPayload: async () => true,
    publishPreferences: async (preferences: ProposerPreferences, signature: BlsSignature) => {
      assert.ok(isSigned({ type: 'preferences', preferences: { ...preferences, gasLimit: 85_000_000n } }, signature))
      world.preferences.push(preferences)
      // Another member was first.
      throw new BeaconError('REFUSED', 'known already')
    },
    publishPayload: ({ envelope, ...header }: BlockWithPayload, signature: BlsSignature) => {
      assert.ok(isSigned({ type: 'payload', header, envelope }, signature))
      return publish('payload')
    },
    attesterDuties: (epoch: Epoch) =>
      duties(attestAt !== undefined && epochOf(attestAt) === epoch ? [{ ...attestationDuty(pool).attester, slot: slot(attestAt) }] : []),
    proposerDuties: (epoch: Epoch) =>
      world.proposersWait
        ? new Promise(() => {})
        : duties(
            proposeAt !== undefined && epochOf(proposeAt) === epoch
              ? [{ publicKey: '0x', validatorIndex: pool.validatorIndex, slot: slot(proposeAt) }]
              : [],
          ),
    syncPeriod: async (epoch: Epoch) => {
      const duties = options.isInSyncCommittee ? [{ validatorIndex: pool.validatorIndex, positions: [9] }] : []
      return { from: epoch, until: epoch, duties }
    },
    subscribeToSyncCommittee: async () => {},
    contributions: aggregation('contribution'),
    aggregates: aggregation('aggregate'),
    publishSyncMessage: ({ slot: of, head, signature }: SyncMessage) => {
      assert.ok(isSigned({ type: 'sync-message', slot: of, head }, signature))
      return publish(`sync message ${of}`)
    },
    includedSyncPositions: async () => world.syncPositions,
    // As Prysm does: in the slot itself only.
    attestationData: async (of: Slot) => {
      world.dataAsked++
      if (world.dataFails-- > 0) throw new BeaconError('UNREACHABLE', 'no answer')
      if (at(of + 1) <= clock.now()) throw new BeaconError('REFUSED', 'the beacon node answered 400')
      return attestationData(of)
    },
    finality: async () => {
      const [justified, previousJustified] = [2, 1].map((epoch) => ({ epoch, root: root('source') }))
      return { justified, previousJustified, finalized: previousJustified, isOptimistic: false }
    },
    produceBlock: async (of: Slot, reveal: BlsSignature) => {
      assert.ok(isSigned({ type: 'randao', epoch: epochOf(of) as Epoch }, reveal))
      return block(of)
    },
    readBlock: async () => block(slot(proposeAt ?? 0)),
    expectBlock: () => {},
    prepareProposers: async () => {},
    registerWithBuilders: async (registrations: readonly SignedRegistration[]) => {
      for (const { signature, ...registration } of registrations) {
        const { publicKey, feeRecipient, timestamp, gasLimit } = registration
        const signed = `pay ${feeRecipient} from ${timestamp}, ${gasLimit}`
        assert.ok(publicKey === pool.publicKey && isSigned({ type: 'registration', slot: slot(0), registration }, signature))
        world.registered.push(`${signed} at ${clock.now()}`)
      }
    },
    subscribeToCommittees: async (duties: readonly { readonly slot: Slot; readonly isAggregator: boolean }[]) => {
      world.aggregators = duties.filter(({ isAggregator }) => isAggregator).map(({ slot: of }) => of)
    },
    publishAttestation: ({ data }: { data: AttestationDataValue }) => {
      world.attested = data
      return publish('attestation')
    },
    publishBlock: () => publish('block'),
    header: async (id: string) => {
      const isSlot = /^\d+$/.test(id)
      const known = id === 'head' ? root('parent') : isSlot ? root(`block ${id}`) : (id as Root)
      const place = { slot: slot(isSlot ? Number(id) : Math.floor(clock.now() / SLOT_MS)), proposerIndex: world.proposer as ValidatorIndex }
      return { root: known, parentRoot: root('old'), ...place }
    },
    includedAttesters: async () => world.included,
    follow: ({ onHead }: { onHead: (event: HeadEvent) => void }) => {
      world.onHead = onHead
    },
  } as unknown as BeaconNode
  const disk = newDisk()
  const operator = crypto.operator('producer 11')
  const signer = protectedSigner({ disk, shareOf: () => ({ keys, member: pool.self }), onSigned: () => {}, afterWrite: () => {} })
  const witnessed: string[] = []
  const service = new DutyService({
    ...{ clock, network, log, metrics, beacon, signer, stopwatch: () => clock.now() },
    operatorKey: gatedKey({ disk, operator, afterWrite: () => {} }),
    verifyEcdsa: crypto.verifyEcdsa,
    scheme: crypto.scheme,
    // Pool 5 registers with builders in epoch 3, in which these tests begin.
    pools: { at: () => [{ ...pool, members: [11 as ProducerId], poolId: (options.isRegistering ? 5 : 6) as PoolId }] },
    witness: {
      signed: (duty, members) => witnessed.push(`${duty.slot} signed by ${members}`),
      included: ({ slot }) => witnessed.push(`${slot} included`),
    },
    settings: { domainSeparator: root('domain'), firstRoundMs: 2_000 },
  })
  const head = (of: number): void => {
    const roots = { previousDutyDependentRoot: root('dependent'), currentDutyDependentRoot: root('dependent') }
    world.onHead?.({ slot: slot(of), block: root(`head ${of}`), ...roots })
  }
  const controller = new AbortController()
  const start = async (): Promise<void> => {
    await clock.advanceTo(options.start ?? at(96))
    service.start(controller.signal)
    await clock.advanceTo(clock.now())
  }
  return { witnessed, service, clock, world, disk, published, told, lines, head, start, controller, pool }
}

describe('the duty service', () => {
  it('attests when the slot’s block is the head', async () => {
    const { clock, published, head, start, service } = setUp({ attestAt: 100 })
    await start()
    assert.deepEqual(service.next(), { type: 'attestation', poolId: 6, slot: 100, at: at(100) })
    await clock.advanceTo(at(100, 1_000))
    assert.notEqual(service.next()?.slot, 100)
    assert.deepEqual(published, [])
    head(100)
    await clock.advanceTo(at(100, 1_001))
    assert.deepEqual(published, [`attestation at ${at(100, 1_000)}`])
    assert.deepEqual(
      service.records().map(({ type, state, round }) => [type, state, round]),
      [
        ['selection', 'completed', undefined],
        ['attestation', 'completed', 1],
      ],
    )
  })

  it('attests a third into the slot without a block', async () => {
    const { clock, published, start } = setUp({ attestAt: 100 })
    await start()
    await clock.advanceTo(at(101))
    assert.deepEqual(published, [`attestation at ${at(100, 4_000)}`])
  })

  it('attests in time though the machine slept over the slot’s start', async () => {
    const { clock, published, head, start } = setUp({ attestAt: 100 })
    await start()
    await clock.advanceTo(at(99, 11_000))
    await clock.jumpTo(at(100, 1_000))
    head(100)
    await clock.jumpTo(at(100, 1_000))
    assert.deepEqual(published, [`attestation at ${at(100, 1_000)}`])
  })

  it('announces no slots by a clock that is years ahead: it would be silent up to them after a restart', async () => {
    const { clock, disk, head, start } = setUp()
    await start()
    head(96)
    assert.equal(disk.announced.slot, 99)
    await clock.advanceTo(at(100))
    assert.equal(disk.announced.slot, 103)
    await clock.jumpTo(at(10_000_000))
    await clock.advanceTo(at(10_000_002))
    assert.equal(disk.announced.slot, 103)
  })

  it('attests while the beacon node is slow to name the proposers', async () => {
    const { clock, published, head, start, world } = setUp({ attestAt: 96 })
    world.proposersWait = true
    await start()
    head(96)
    await clock.advanceTo(at(96, 1))
    assert.deepEqual(published, [`attestation at ${at(96)}`])
  })

  it('attests ten slots late, which blocks still include, though the node gives data in the slot only', async () => {
    const { clock, published, start, world } = setUp({ attestAt: 100 })
    world.dutiesFail = true
    await start()
    await clock.advanceTo(at(109, 5))
    world.dutiesFail = false
    await clock.advanceTo(at(110, 5))
    assert.deepEqual(published, [`attestation at ${at(110)}`])
    assert.deepEqual(world.attested?.source, { epoch: 2, root: root('source') })
    assert.equal(world.dataAsked, 0)
  })

  it('proposes at the slot’s start, with a RANDAO reveal signed before', async () => {
    const { clock, published, start, service } = setUp({ proposeAt: 99 })
    await start()
    assert.deepEqual(
      service.records().map(({ type, state }) => [type, state]),
      [['randao', 'completed']],
    )
    await clock.advanceTo(at(99, 10))
    assert.deepEqual(published, [`block at ${at(99)}`])
  })

  it('signs whom builders have to pay, and tells them in each epoch', async () => {
    const { clock, start, world, service } = setUp({ isRegistering: true })
    await start()
    await clock.advanceTo(at(160))
    const signed = `pay ${FEE_RECIPIENT} from ${(96 * SLOT_MS) / 1000}, 85000000`
    assert.deepEqual(world.registered, [`${signed} at ${at(127)}`, `${signed} at ${at(159)}`])
    assert.deepEqual(
      service.records().map(({ type, slot: of, state }) => [type, of, state]),
      [['registration', 96, 'completed']],
    )
  })

  it('publishes a separate payload with a signature of its own, after the block', async () => {
    const { clock, published, start, service, world, pool } = setUp({ proposeAt: 99, payloadAttestationAt: 200 })
    await start()
    const { validatorIndex, feeRecipient } = pool
    assert.deepEqual(world.preferences, [
      { slot: slot(99), validatorIndex, feeRecipient, dependentRoot: root('dependent'), gasLimit: 85_000_000n },
    ])
    await clock.advanceTo(at(99, 10))
    assert.deepEqual(published, [`block at ${at(99)}`, `payload at ${at(99)}`])
    assert.deepEqual(
      service.records().map(({ type, state }) => [type, state]),
      ['randao', 'preferences', 'proposal', 'payload'].map((type) => [type, 'completed']),
    )
  })

  it('attests to the payload of the slot’s block after the middle of the slot, and on none if the slot is empty', async () => {
    const [attesting, idle] = [setUp({ payloadAttestationAt: 100 }), setUp({ payloadAttestationAt: 100 })]
    for (const { start, clock } of [attesting, idle]) {
      await start()
      await clock.advanceTo(at(100, 1_000))
    }
    attesting.head(100)
    for (const { clock } of [attesting, idle]) await clock.advanceTo(at(101))
    assert.deepEqual([attesting.published, idle.published], [[`payload attestation at ${at(100, 7_500)}`], []])
    assert.deepEqual(attesting.world.payloadAttestations, [
      { beaconBlockRoot: root('block 100'), slot: slot(100), payloadPresent: true, blobDataAvailable: false },
    ])
    assert.deepEqual(idle.service.records(), [])
  })

  it('attests sooner where payloads come apart from blocks', async () => {
    const { clock, published, start } = setUp({ attestAt: 100, payloadAttestationAt: 200 })
    await start()
    await clock.advanceTo(at(101))
    assert.deepEqual(published, [`attestation at ${at(100, 3_000)}`])
  })

  it('publishes again when the beacon node comes back', async () => {
    const { clock, published, start, world } = setUp({ attestAt: 100 })
    await start()
    world.publishFails = 3
    await clock.advanceTo(at(102))
    assert.deepEqual(published, [`attestation at ${at(100, 4_000 + 3 * 1_500)}`])
  })

  it('drops a duty that becomes known after its deadline, with the reason', async () => {
    const { clock, published, start, world, told, service } = setUp({ proposeAt: 99 })
    world.dutiesFail = true
    await start()
    await clock.advanceTo(at(99, 5))
    world.dutiesFail = false
    await clock.advanceTo(at(101))
    assert.deepEqual(published, [])
    assert.ok(told.includes('missed proposal LATE'))
    assert.deepEqual(
      service.records().map(({ type, reason }) => [type, reason]),
      [['proposal', 'LATE']],
    )
  })

  it('says nothing of what was due before it started', async () => {
    const { clock, told, start } = setUp({ proposeAt: 97, start: at(99) })
    await start()
    await clock.advanceTo(at(101))
    assert.ok(!told.some((line) => line.startsWith('missed')))
  })

  it('finds an attestation on chain, and tells when it never came', async () => {
    const found = setUp({ attestAt: 100 })
    await found.start()
    await found.clock.advanceTo(at(101))
    found.world.included = [{ slot: slot(100), committeeIndex: 2, positions: [3], root: root('data') }]
    found.head(101)
    await found.clock.advanceTo(at(101, 4_000))
    assert.ok(found.told.includes('included attestation 1'))
    assert.equal(found.service.records().at(-1)?.included, true)
    await found.clock.advanceTo(at(102))
    assert.deepEqual(found.witnessed, ['100 included', '100 signed by 11'])

    const lost = setUp({ attestAt: 100 })
    await lost.start()
    await lost.clock.advanceTo(at(165, 1))
    assert.ok(lost.told.includes('notIncluded attestation'))
    assert.equal(lost.service.records().at(-1)?.included, false)
  })

  it('signs the head of each slot in the sync committee, and finds it in the next block', async () => {
    const { clock, published, told, head, start, world, service } = setUp({ isInSyncCommittee: true })
    await start()
    head(96)
    await clock.advanceTo(at(97))
    assert.deepEqual(published, [`sync message 96 at ${at(96)}`])
    head(97)
    world.syncPositions = [9]
    await clock.advanceTo(at(97, 4_000))
    assert.ok(told.includes('included sync-message 1'))
    assert.deepEqual(
      service.records().map(({ type, slot: of, state, included }) => [type, of, state, included]),
      [
        ['sync-message', 96, 'completed', true],
        ['sync-selection', 96, 'completed', undefined],
        ['sync-message', 97, 'completed', undefined],
        ['sync-selection', 97, 'completed', undefined],
      ],
    )
  })

  it('publishes a contribution at two thirds of the slot, if the signature of the slot selects the validator', async () => {
    const { clock, published, head, start, world } = setUp({ isInSyncCommittee: true })
    world.isSelected = true
    await start()
    head(96)
    await clock.advanceTo(at(97) - 1)
    assert.deepEqual(published, [`sync message 96 at ${at(96)}`, `contribution 96 at ${at(96, 8_000)}`])
    assert.deepEqual(world.aggregates, [`96 ${JSON.stringify(root('head'))}`])
  })

  it('publishes an aggregate of the attestations that equal its own, if it is selected', async () => {
    const { clock, published, head, start, world } = setUp({ attestAt: 100 })
    world.isSelected = true
    await start()
    await clock.advanceTo(at(98))
    assert.deepEqual(world.aggregators, [100])
    await clock.advanceTo(at(100))
    head(100)
    await clock.advanceTo(at(101))
    assert.deepEqual(published, [`attestation at ${at(100)}`, `aggregate 100 at ${at(100, 8_000)}`])
    assert.deepEqual(world.aggregates, [`100 ${JSON.stringify(attestationData(100))}`])
  })

  it('signs a head later in the slot when the beacon node did not answer at first', async () => {
    const { clock, published, start, world } = setUp({ isInSyncCommittee: true })
    await start()
    world.dataFails = 2
    await clock.advanceTo(at(97))
    assert.deepEqual(published, [`sync message 96 at ${at(96, 4_000 + 2 * 1_500)}`])
  })

  it('stops with its signal', async () => {
    const { clock, published, start, controller, told } = setUp({ attestAt: 100, proposeAt: 101 })
    await start()
    controller.abort()
    const before = told.length
    await clock.advanceTo(at(110))
    assert.deepEqual([published.length, told.length], [0, before])
  })
})
