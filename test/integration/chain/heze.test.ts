import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { it } from 'node:test'
import { type ApiClient, getClient, WireFormat } from '@lodestar/api'
import { chainConfigFromJson, createChainForkConfig } from '@lodestar/config'
import { SLOTS_PER_EPOCH } from '@lodestar/params'
import { type heze, ssz } from '@lodestar/types'
import { toHex } from '@lodestar/utils'
import { startChain } from '#devnet/chain/start-chain.ts'
import { until } from '#test/support/adapters/wait.ts'

const GLOAS_EPOCH = 2
const HEZE_EPOCH = 3
const HEZE_SLOT = HEZE_EPOCH * SLOTS_PER_EPOCH

/** Requests with the types of Gloas, for the first slot of Heze. The chain checks their version before their signatures. */
const REQUESTS = {
  'a request for a block': ({ validator }: ApiClient) =>
    validator.produceBlockV4({
      slot: HEZE_SLOT,
      randaoReveal: new Uint8Array(96),
      includePayload: true,
      builderConfig: { minBid: 0n, builderBoostFactor: 100n, builders: [] },
    }),
  'a block': ({ beacon }: ApiClient) => {
    const signedBlock = ssz.gloas.SignedBeaconBlock.defaultValue()
    signedBlock.message.slot = HEZE_SLOT
    return beacon.publishBlockV2({ signedBlockContents: { signedBlock } })
  },
  'an envelope': ({ beacon }: ApiClient) => {
    const envelope = ssz.gloas.SignedExecutionPayloadEnvelope.defaultValue()
    envelope.message.payload.slotNumber = HEZE_SLOT
    return beacon.publishExecutionPayloadEnvelope({ signedEnvelopeOrContents: envelope })
  },
  'an attestation': ({ beacon }: ApiClient) => {
    const attestation = ssz.electra.SingleAttestation.defaultValue()
    attestation.data.slot = HEZE_SLOT
    return beacon.submitPoolAttestationsV2({ signedAttestations: [attestation] })
  },
  'an aggregate': ({ validator }: ApiClient) => {
    const aggregate = ssz.gloas.SignedAggregateAndProof.defaultValue()
    aggregate.message.aggregate.data.slot = HEZE_SLOT
    return validator.publishAggregateAndProofsV2({ signedAggregateAndProofs: [aggregate] })
  },
  'a payload attestation': ({ beacon }: ApiClient) => {
    const message = ssz.gloas.PayloadAttestationMessage.defaultValue()
    message.data.slot = HEZE_SLOT
    return beacon.submitPayloadAttestationMessages({ payloadAttestationMessages: [message] })
  },
  preferences: ({ validator }: ApiClient) => {
    const preferences = ssz.gloas.SignedProposerPreferences.defaultValue()
    preferences.message.proposalSlot = HEZE_SLOT
    return validator.submitProposerPreferences({ signedProposerPreferences: [preferences] })
  },
}

it('the local chain refuses a Heze epoch that is not after Gloas', async () => {
  await assert.rejects(
    startChain({ gloasEpoch: 5, hezeEpoch: 5 }),
    /--heze-epoch must be after the fork Gloas, which is in epoch 5/,
  )
})

it('local Ethereum across Heze', async (t) => {
  const chain = await startChain({ gloasEpoch: GLOAS_EPOCH, hezeEpoch: HEZE_EPOCH })
  t.after(() => chain.stop())

  const baseUrl = chain.beaconUrl
  const spec = (await getClient({ baseUrl }, { config: createChainForkConfig({}) }).config.getSpec()).value()
  const config = createChainForkConfig(chainConfigFromJson(spec))
  const client = getClient({ baseUrl, globalInit: { responseWireFormat: WireFormat.ssz } }, { config })
  const getHead = async () => (await client.beacon.getBlockHeader({ blockId: 'head' })).value()
  const getFinalizedEpoch = async () =>
    (await client.beacon.getStateFinalityCheckpoints({ stateId: 'head' })).value().finalized.epoch

  await until('a finalized epoch of Heze', async () => (await getFinalizedEpoch()) >= HEZE_EPOCH)
  // Without finality, nothing that the tests read is pruned, however slow they are.
  await chain.run('stopFinality')

  await t.test('has Heze’s version in its state', async () => {
    const fork = (await client.beacon.getStateFork({ stateId: 'head' })).value()

    assert.equal(fork.epoch, HEZE_EPOCH)
    assert.equal(toHex(fork.currentVersion), toHex(config.HEZE_FORK_VERSION))
  })

  await t.test('serves a block of Heze that has its header’s root and carries registrations', async () => {
    const { root } = await getHead()
    const response = await client.beacon.getBlockV2({ blockId: toHex(root) })
    const block = response.value().message as heze.BeaconBlock

    assert.equal(response.meta().version, 'heze')
    assert.equal(toHex(ssz.heze.BeaconBlock.hashTreeRoot(block)), toHex(root))
    assert.equal(block.body.parentExecutionRequests.validatorPqRegistrations.length, 1)
    assert.equal(block.body.parentExecutionRequests.builderPqRegistrations.length, 1)
  })

  await t.test('serves a state of Heze that has its block’s state root and holds registrations', async () => {
    const { stateRoot } = (await getHead()).header.message
    const response = await client.debug.getStateV2({ stateId: toHex(stateRoot) })
    const state = response.value() as heze.BeaconState

    assert.equal(response.meta().version, 'heze')
    assert.equal(toHex(ssz.heze.BeaconState.hashTreeRoot(state)), toHex(stateRoot))
    assert.notEqual(state.validatorPqRegistrations.length, 0, 'registrations of validators')
    assert.notEqual(state.builderPqRegistrations.length, 0, 'registrations of builders')
  })

  await t.test('serves an envelope of Heze whose requests have the root that its bid commits to', async () => {
    // The head's own payload may still be on its way.
    const blockId = toHex((await getHead()).header.message.parentRoot)
    const block = (await client.beacon.getBlockV2({ blockId })).value().message as heze.BeaconBlock
    const response = await client.beacon.getSignedExecutionPayloadEnvelope({ blockId })
    const { executionRequests } = response.value().message as heze.ExecutionPayloadEnvelope

    assert.equal(response.meta().version, 'heze')
    assert.equal(
      toHex(ssz.heze.ExecutionRequests.hashTreeRoot(executionRequests)),
      toHex(block.body.signedExecutionPayloadBid.message.executionRequestsRoot),
    )
  })

  await t.test('labels each block with the fork of its own slot', async () => {
    const blocks = await Promise.all(
      Array.from({ length: HEZE_SLOT + SLOTS_PER_EPOCH }, (_, slot) => client.beacon.getBlockV2({ blockId: slot })),
    )
    const found = blocks.filter((response) => response.ok)

    assert.deepEqual(
      found.map((response) => response.meta().version),
      found.map((response) => config.getForkName(response.value().message.slot)),
    )
  })

  const configWithoutHeze = createChainForkConfig({ ...chainConfigFromJson(spec), HEZE_FORK_EPOCH: Infinity })

  for (const requestWireFormat of [WireFormat.json, WireFormat.ssz]) {
    const outdated = getClient({ baseUrl, globalInit: { requestWireFormat } }, { config: configWithoutHeze })

    for (const [name, send] of Object.entries(REQUESTS)) {
      await t.test(`refuses ${name} in ${requestWireFormat} with the version gloas in a slot of Heze`, async () => {
        const response = await send(outdated)

        assert.equal(response.status, 400)
        assert.match(String(response.error()), /Eth-Consensus-Version is gloas, but slot \d+ is in the fork heze/)
      })
    }
  }
})
