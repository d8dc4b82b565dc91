import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { toBlsSignature, toEpoch, toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import { connectBeaconNode } from '#ethereum/beacon/connect.ts'
import type { BeaconNodeClient } from '#ethereum/beacon/node.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { MAX_VALUE_BYTES } from '#operator/duties/consensus.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { MAINNET_GENESIS, MAINNET_SPEC } from '#test/support/chain/spec-server.ts'
import { rootAt } from '#test/support/duty-messages.ts'
import { attestationData } from '#test/support/operator/duties.ts'

const SIGNATURE = toBlsSignature(`0xc0${'00'.repeat(95)}`)
const HEAD = toRoot(`0x${'77'.repeat(32)}`)
const SLOT = toSlot(13_200_000)
const FULU = '0x06000000'
/** Positions 130 and 400 are in subcommittees 1 and 3 of four. */
const task = { slot: SLOT, validatorIndex: toValidatorIndex(5), positions: [400, 130] }

describe('BeaconNode: sync committee and aggregation, with mainnet’s preset', () => {
  const posted = new Map<string, unknown>()
  let contribution: unknown
  let aggregate: object = {}
  let positions = ['400', '130']
  let targets = {}
  const server = new TestServer(({ url = '', method }, response, body) => {
    const [path = '', query] = url.split('?')
    if (path === '/eth/v1/config/spec') return sendJson(response, { data: { ...MAINNET_SPEC, ...targets } })
    if (path === '/eth/v1/beacon/genesis') return sendJson(response, { data: MAINNET_GENESIS })
    if (method === 'POST') posted.set(path, JSON.parse(body))

    if (path === '/eth/v1/validator/duties/sync/412501') {
      const duty = { pubkey: `0x${'0a'.repeat(48)}`, validator_index: '5', validator_sync_committee_indices: positions }
      return sendJson(response, {
        execution_optimistic: false,
        data: [{ ...duty, validator_index: '6', validator_sync_committee_indices: [] }, duty],
      })
    }

    if (path === '/eth/v1/validator/sync_committee_contribution') {
      posted.set(path, query)
      return sendJson(response, { data: contribution })
    }

    if (path === '/eth/v2/validator/aggregate_attestation') return sendJson(response, aggregate)
    if (method === 'POST') return void response.writeHead(200).end()
    return sendJson(response, { code: 404, message: `no ${path}` }, 404)
  })
  let node: BeaconNodeClient
  before(async () => {
    await server.start()
    node = await connectBeaconNode({ url: server.url, log: recordingLog() })
  })
  beforeEach(() => {
    positions = ['400', '130']
    targets = {}
    contribution = undefined
  })
  after(() => server.stop())

  it('reads the period of an epoch, and subscribes until its end', async () => {
    const period = await node.getSyncPeriod(toEpoch(412_501), [task.validatorIndex])
    assert.deepEqual(period, { from: 412_416, until: 412_671, duties: [{ validatorIndex: 5, positions: [400, 130] }] })

    await node.subscribeToSyncCommittee(period)
    assert.deepEqual(posted.get('/eth/v1/validator/sync_committee_subscriptions'), [
      { validator_index: '5', sync_committee_indices: ['400', '130'], until_epoch: '412672' },
    ])
  })

  it('rejects positions outside the committee', async () => {
    for (const wrong of [['512'], ['1', '-1']]) {
      positions = wrong
      await assert.rejects(node.getSyncPeriod(toEpoch(412_501), [task.validatorIndex]), BeaconError)
    }
  })

  it('publishes the signature of a head', async () => {
    await node.publishSyncMessage({ slot: SLOT, head: HEAD, validatorIndex: task.validatorIndex, signature: SIGNATURE })
    assert.deepEqual(posted.get('/eth/v1/beacon/pool/sync_committees'), [
      { slot: String(SLOT), beacon_block_root: HEAD, validator_index: '5', signature: SIGNATURE },
    ])
  })

  it('selects aggregators and computes signing roots as the specification does', async () => {
    const { ssz } = await import('@lodestar/types')
    const { computeDomain, computeSigningRoot, isSyncCommitteeAggregator } = await import('@lodestar/state-transition')
    const params = await import('@lodestar/params')
    const genesis = hexToBytes(MAINNET_GENESIS.genesis_validators_root as `0x${string}`)
    const domain = (type: Uint8Array): Uint8Array => computeDomain(type, hexToBytes(FULU), genesis)
    const selection = { slot: SLOT, subcommitteeIndex: 1 }
    assert.equal(
      rootAt(node, node.contributions.getSelectionMessage(task)),
      bytesToHex(
        computeSigningRoot(
          ssz.altair.SyncAggregatorSelectionData,
          selection,
          domain(params.DOMAIN_SYNC_COMMITTEE_SELECTION_PROOF),
        ),
      ),
    )
    assert.equal(
      rootAt(node, { type: 'sync-message', slot: SLOT, head: HEAD }),
      bytesToHex(computeSigningRoot(ssz.Root, hexToBytes(HEAD), domain(params.DOMAIN_SYNC_COMMITTEE))),
    )

    const proofs = Array.from({ length: 400 }, (_, at) => toBlsSignature(`0x${at.toString(16).padStart(192, '0')}`))
    const selected = proofs.filter((proof) => node.contributions.isSelected(task, proof))
    assert.deepEqual(
      selected,
      proofs.filter((proof) => isSyncCommitteeAggregator(hexToBytes(proof))),
    )
    assert.ok(selected.length > 20 && selected.length < 80, `${selected.length} of 400, expected about 50`)
  })

  it('uses the node’s target number of aggregators, and 16 if that is missing or invalid', async () => {
    const { isAggregator } = await import('#devnet/chain/beacon/pools/aggregators.ts')
    const proofs = Array.from({ length: 400 }, (_, at) => toBlsSignature(`0x${at.toString(16).padStart(192, '0')}`))
    const duty = { ...task, committeeIndex: 7, committeeLength: 480, committeesAtSlot: 64, validatorCommitteeIndex: 3 }

    for (const reported of ['2', '0', 'many', undefined]) {
      targets = { TARGET_AGGREGATORS_PER_COMMITTEE: reported, TARGET_AGGREGATORS_PER_SYNC_SUBCOMMITTEE: reported }

      const { contributions, aggregates } = await connectBeaconNode({ url: server.url, log: recordingLog() })
      const chain = { aggregators: reported === '2' ? 2 : 16 }

      for (const proof of proofs) {
        assert.equal(contributions.isSelected(task, proof), isAggregator(chain, 128, hexToBytes(proof)))
        assert.equal(aggregates.isSelected(duty, proof), isAggregator(chain, 480, hexToBytes(proof)))
      }
    }
  })

  it('collects, checks and publishes a contribution', async () => {
    const { ssz } = await import('@lodestar/types')
    const { BitArray } = await import('@chainsafe/ssz')
    const { SyncCommitteeContribution, SignedContributionAndProof } = ssz.altair
    const aggregationBits = BitArray.fromBoolArray(Array.from({ length: 128 }, (_, at) => at % 3 === 0))
    const value = {
      slot: SLOT,
      beaconBlockRoot: hexToBytes(HEAD),
      subcommitteeIndex: 1,
      aggregationBits,
      signature: hexToBytes(SIGNATURE),
    }
    contribution = SyncCommitteeContribution.toJson(value)

    const { contributions } = node
    const collected = await contributions.collect(task, HEAD)
    const query = new URLSearchParams(String(posted.get('/eth/v1/validator/sync_committee_contribution')))
    assert.deepEqual(Object.fromEntries(query), {
      slot: String(SLOT),
      subcommittee_index: '1',
      beacon_block_root: HEAD,
    })
    assert.deepEqual(collected, SyncCommitteeContribution.serialize(value))

    assert.ok(contributions.matches(task, HEAD, collected))
    assert.ok(!contributions.matches({ ...task, slot: toSlot(SLOT + 1) }, HEAD, collected))
    assert.ok(!contributions.matches({ ...task, positions: [400] }, HEAD, collected))
    assert.ok(!contributions.matches(task, toRoot(`0x${'78'.repeat(32)}`), collected))

    for (const bytes of [new Uint8Array(0), collected.slice(1), new Uint8Array(collected.length).fill(0xff)]) {
      assert.ok(!contributions.matches(task, HEAD, bytes))
    }

    await contributions.publish(task, { aggregate: collected, proof: SIGNATURE, signature: SIGNATURE })

    const message = { aggregatorIndex: 5, contribution: value, selectionProof: hexToBytes(SIGNATURE) }
    assert.deepEqual(posted.get('/eth/v1/validator/contribution_and_proofs'), [
      SignedContributionAndProof.toJson({ message, signature: hexToBytes(SIGNATURE) }),
    ])
  })

  it('collects, checks and publishes an aggregate of attestations', async () => {
    const { ssz } = await import('@lodestar/types')
    const { BitArray } = await import('@chainsafe/ssz')
    const { computeDomain, computeSigningRoot, isAggregatorFromCommitteeLength } = await import(
      '@lodestar/state-transition'
    )
    const params = await import('@lodestar/params')
    const { attestationDataToSsz } = await import('#ethereum/beacon/attestations.ts')
    const { Attestation, AggregateAndProof, SignedAggregateAndProof } = ssz.electra
    const domain = (type: Uint8Array): Uint8Array =>
      computeDomain(type, hexToBytes(FULU), hexToBytes(MAINNET_GENESIS.genesis_validators_root as `0x${string}`))
    const duty = {
      validatorIndex: task.validatorIndex,
      slot: SLOT,
      committeeIndex: 7,
      committeeLength: 480,
      committeesAtSlot: 64,
      validatorCommitteeIndex: 3,
    }
    const data = { ...attestationData(SLOT), slot: SLOT }
    const attestation = Attestation.defaultValue()
    attestation.data = attestationDataToSsz(data)
    attestation.committeeBits.set(7, true)
    attestation.aggregationBits = BitArray.fromBoolArray(Array.from({ length: 480 }, (_, at) => at % 3 === 0))
    aggregate = { version: 'fulu', data: Attestation.toJson(attestation) }

    const { aggregates } = node
    const collected = await aggregates.collect(duty, data)
    assert.deepEqual(collected, Attestation.serialize(attestation))
    assert.ok(collected.length <= MAX_VALUE_BYTES.aggregate)
    assert.ok(aggregates.matches(duty, data, collected))
    assert.ok(!aggregates.matches({ ...duty, committeeIndex: 8 }, data, collected))
    assert.ok(!aggregates.matches({ ...duty, committeeLength: 481 }, data, collected))
    assert.ok(!aggregates.matches(duty, { ...data, beaconBlockRoot: HEAD }, collected))
    assert.ok(!aggregates.matches(duty, data, collected.slice(0, 100)))

    assert.equal(
      rootAt(node, aggregates.getSelectionMessage(duty)),
      bytesToHex(computeSigningRoot(ssz.Slot, SLOT, domain(params.DOMAIN_SELECTION_PROOF))),
    )

    const proofs = Array.from({ length: 400 }, (_, at) => toBlsSignature(`0x${at.toString(16).padStart(192, '0')}`))

    for (const proof of proofs) {
      assert.equal(aggregates.isSelected(duty, proof), isAggregatorFromCommitteeLength(480, hexToBytes(proof)))
    }

    const message = { aggregatorIndex: 5, aggregate: attestation, selectionProof: hexToBytes(SIGNATURE) }
    assert.equal(
      rootAt(node, aggregates.getAggregateMessage(duty, { aggregate: collected, proof: SIGNATURE })),
      bytesToHex(computeSigningRoot(AggregateAndProof, message, domain(params.DOMAIN_AGGREGATE_AND_PROOF))),
    )

    await aggregates.publish(duty, { aggregate: collected, proof: SIGNATURE, signature: SIGNATURE })
    assert.deepEqual(posted.get('/eth/v2/validator/aggregate_and_proofs'), [
      SignedAggregateAndProof.toJson({ message, signature: hexToBytes(SIGNATURE) }),
    ])
  })

  it('throws BeaconError if the node has no contribution yet', async () => {
    await assert.rejects(node.contributions.collect(task, HEAD), BeaconError)
  })
})
