import assert from 'node:assert/strict'
import { it } from 'node:test'
import { fastify } from 'fastify'
import { toBlsSignature, toEpoch, toPublicKey, toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import { connectBeaconNode } from '#ethereum/beacon/connect.ts'
import type { ProducedBlock } from '#ethereum/ports/beacon.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { GENESIS, root, SPEC } from '#test/support/adapters/served-node.ts'
import { until } from '#test/support/adapters/wait.ts'
import { partialMock } from '#test/support/mock.ts'

const signature = toBlsSignature(`0xc0${'00'.repeat(95)}`)
/** The newest routes have mainnet's preset. */
const MAINNET = {
  PRESET_BASE: 'mainnet',
  SLOTS_PER_EPOCH: '32',
  EPOCHS_PER_HISTORICAL_VECTOR: '65536',
  SECONDS_PER_SLOT: '12',
}

it('every request of the operator is accepted by Lodestar’s newest routes without a fallback', async (test) => {
  const { registerRoutes } = await import('lodestar-api-newest/beacon/server')
  const { addSszContentTypeParser } = await import('lodestar-api-newest/server')
  const { createChainForkConfig } = await import(
    new URL('../node_modules/@lodestar/config/lib/index.js', import.meta.resolve('lodestar-api-newest')).href
  )
  const forks = Object.entries(SPEC).filter(([name]) => name.includes('_FORK_'))
  const config = createChainForkConfig(
    Object.fromEntries(forks.filter(([name]) => name.endsWith('EPOCH')).map(([name, at]) => [name, Number(at)])),
  )

  // A method is called only with a request that its route has read. Then it refuses as a node that
  // syncs, for which the operator has no fallback.
  const reached: string[] = []
  const method = (name: string) => async (args: { readonly topics?: readonly string[] }) => {
    if (name === 'getSpec') return { data: { ...MAINNET, ...Object.fromEntries(forks), DEPOSIT_CHAIN_ID: '1' } }
    reached.push(name === 'eventstream' ? String(args.topics) : name)
    if (name === 'eventstream') return undefined
    throw Object.assign(new Error('syncing'), { statusCode: 503 })
  }
  const methods = new Proxy({}, { get: () => new Proxy({}, { get: (_, name) => method(String(name)) }) })
  const server = fastify({ ajv: { customOptions: { coerceTypes: 'array' } }, forceCloseConnections: true })
  addSszContentTypeParser(server)
  server.addHook('onRequest', async (request, reply) => {
    if (request.url.endsWith('/genesis')) return reply.send({ data: GENESIS })
    // Lodestar's server splits lists at commas.
    const query = request.query as { topics?: unknown }
    if (typeof query.topics === 'string') query.topics = query.topics.split(',')
    return undefined
  })
  registerRoutes(server, config, methods as never, ['beacon', 'config', 'debug', 'events', 'validator'])
  const url = await server.listen({ host: '127.0.0.1', port: 0 })
  test.after(() => server.close())

  const node = await connectBeaconNode({ url, log: recordingLog() })
  const { ssz } = await import('@lodestar/types')
  const fulu = toSlot(32 * 99)
  const slot = toSlot(32 * 100)
  const epoch = toEpoch(100)
  const validatorIndex = toValidatorIndex(1)
  const head = toRoot(root('01'))
  const feeRecipient = `0x${'fe'.repeat(20)}` as const
  const duty = {
    validatorIndex,
    slot,
    committeeIndex: 0,
    committeeLength: 4,
    committeesAtSlot: 1,
    validatorCommitteeIndex: 0,
  }
  const member = { validatorIndex, slot, positions: [0] }
  const data = {
    slot,
    index: 0,
    source: { epoch, root: head },
    target: { epoch, root: head },
    beaconBlockRoot: head,
  } as const
  const status = { beaconBlockRoot: head, slot, payloadPresent: true, blobDataAvailable: true }
  const selected = (aggregate: Uint8Array) => ({ aggregate, proof: signature, signature })
  const aggregate = ssz.electra.Attestation.defaultValue()
  aggregate.data.slot = slot
  const contribution = ssz.altair.SyncCommitteeContribution.serialize(
    ssz.altair.SyncCommitteeContribution.defaultValue(),
  )
  const separate = ssz.gloas.BlockContents.defaultValue()
  const whole = ssz.fulu.BlockContents.defaultValue()
  separate.block.slot = separate.executionPayloadEnvelope.payload.slotNumber = slot
  whole.block.slot = fulu
  const createBlock = (fork: string, bytes: Uint8Array) =>
    partialMock<ProducedBlock>({ fork, blinded: false, fullSsz: bytes })
  const gloasBlock = createBlock('gloas', ssz.gloas.BlockContents.serialize(separate))

  const requests: readonly (readonly [string, () => Promise<unknown>])[] = [
    ['getAttesterDuties', () => node.getAttesterDuties(epoch, [validatorIndex])],
    ['getProposerDutiesV2', () => node.getProposerDuties(epoch)],
    ['getPtcDuties', () => node.getPayloadCommitteeDuties(epoch, [validatorIndex])],
    ['getSyncCommitteeDuties', () => node.getSyncPeriod(epoch, [validatorIndex])],
    ['produceAttestationData', () => node.getAttestationData(fulu)],
    ['produceAttestationData', () => node.getAttestationData(slot)],
    ['producePayloadAttestationData', () => node.getPayloadStatus(slot)],
    ['produceBlockV3', () => node.produceBlock(fulu, signature)],
    ['produceBlockV4', () => node.produceBlock(slot, signature)],
    ['getAggregatedAttestationV2', () => node.aggregates.collect(duty, data)],
    ['produceSyncCommitteeContribution', () => node.contributions.collect(member, head)],
    [
      'publishAggregateAndProofsV2',
      () => node.aggregates.publish(duty, selected(ssz.electra.Attestation.serialize(aggregate))),
    ],
    ['publishContributionAndProofs', () => node.contributions.publish(member, selected(contribution))],
    ['submitPoolAttestationsV2', () => node.publishAttestation({ data, duty, signature })],
    ['submitPoolSyncCommitteeSignatures', () => node.publishSyncMessage({ ...member, head, signature })],
    ['submitPayloadAttestationMessages', () => node.publishPayloadAttestation({ status, validatorIndex, signature })],
    [
      'publishBlockV2',
      () => node.publishBlock(createBlock('fulu', ssz.fulu.BlockContents.serialize(whole)), signature),
    ],
    ['publishBlockV2', () => node.publishBlock(gloasBlock, signature)],
    ['publishExecutionPayloadEnvelope', () => node.publishPayload(gloasBlock, signature)],
    [
      'submitProposerPreferences',
      () => node.publishPreferences({ ...member, dependentRoot: head, feeRecipient, gasLimit: 1n }, signature),
    ],
    ['prepareBeaconProposer', () => node.prepareProposers([{ validatorIndex, feeRecipient }])],
    ['prepareBeaconCommitteeSubnet', () => node.subscribeToCommittees([{ ...duty, isAggregator: true }])],
    [
      'prepareSyncCommitteeSubnets',
      () => node.subscribeToSyncCommittee({ from: epoch, until: epoch, duties: [member] }),
    ],
    ['postStateValidators', () => node.getValidators([validatorIndex, toPublicKey(`0x${'0a'.repeat(48)}`)], 'head')],
    ['getBlockHeader', () => node.getHeader('head')],
    ['getBlockV2', () => node.getGasLimit('head')],
    ['getStateV2', () => node.getStateSsz(head)],
    ['getStateFinalityCheckpoints', () => node.getFinality()],
  ]
  for (const [name, request] of requests) {
    reached.length = 0
    await assert.rejects(request(), { code: 'REFUSED', message: /503/ }, name)
    assert.deepEqual(reached, [name])
  }
  node.follow({ onHead() {}, onFinalized() {} }, test.signal)
  await until('the event stream', () => reached.includes('head_v2,finalized_checkpoint'))
})
