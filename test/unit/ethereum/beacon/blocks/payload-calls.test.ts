import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { SecretKey } from '@chainsafe/blst'
import { toBlsSignature, toEpoch, toPublicKey, toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import type { BeaconNodeClient } from '#ethereum/beacon/node.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { sendJson } from '#test/support/adapters/http.ts'
import { GENESIS, root, ServedNode, SPEC } from '#test/support/adapters/served-node.ts'
import { rootAt } from '#test/support/duty-messages.ts'

const SIGNATURE = toBlsSignature(`0xc0${'00'.repeat(95)}`)
/** The first slot of Gloas on the served chain. */
const SLOT = toSlot(Number(SPEC.GLOAS_FORK_EPOCH) * Number(SPEC.SLOTS_PER_EPOCH))
const BUILDER_KEY = SecretKey.fromKeygen(new Uint8Array(32).fill(7))

async function readConfig() {
  const { createBeaconConfig, chainConfigFromJson } = await import('@lodestar/config')
  const { BLOB_SCHEDULE: _, SOME_CLIENTS_OWN_KEY: __, ...plain } = SPEC
  return createBeaconConfig(chainConfigFromJson(plain), hexToBytes(GENESIS.genesis_validators_root))
}

describe('BeaconNode with separate payloads (Gloas)', () => {
  const served = new ServedNode()
  const { routes, server } = served
  let node: BeaconNodeClient
  let ssz: typeof import('@lodestar/types')['ssz']

  before(async () => {
    node = await served.connect()
    ;({ ssz } = await import('@lodestar/types'))
  })
  after(() => server.stop())

  /** A block of Gloas that names its payload as the consensus specification wants it. */
  function createContents() {
    const contents = ssz.gloas.BlockContents.defaultValue()
    const { block, executionPayloadEnvelope: envelope } = contents
    const { payload } = envelope
    const bid = block.body.signedExecutionPayloadBid.message
    Object.assign(block, { slot: SLOT, proposerIndex: 5, parentRoot: hexToBytes(root('77')) })
    Object.assign(payload, { slotNumber: SLOT, blockHash: hexToBytes(root('12')), gasLimit: 60_000_000 })
    payload.feeRecipient = new Uint8Array(20).fill(0xfe)
    Object.assign(bid, { builderIndex: Infinity, blockHash: payload.blockHash, gasLimit: 60_000_000n })
    bid.executionRequestsRoot = ssz.gloas.ExecutionRequests.hashTreeRoot(envelope.executionRequests)
    bid.blobKzgCommitments = [new Uint8Array(48).fill(1)]
    contents.blobs = [new Uint8Array(131_072).fill(3)]
    contents.kzgProofs = [new Uint8Array(48).fill(2)]
    Object.assign(envelope, { builderIndex: Infinity, parentBeaconBlockRoot: block.parentRoot })
    envelope.beaconBlockRoot = ssz.gloas.BeaconBlock.hashTreeRoot(block)
    return contents
  }

  async function readSummary(blinded: boolean, bytes: Uint8Array) {
    const { summarize } = await import('#ethereum/beacon/blocks/blocks.ts')
    return node.readBlock({ fork: 'gloas', blinded, ssz: summarize({ fork: 'gloas', blinded, ssz: bytes }) })
  }

  const read = (contents: ReturnType<typeof createContents>) =>
    readSummary(false, ssz.gloas.BlockContents.serialize(contents))

  it('produces a self-built block, reads its summary, and publishes block and payload with the blobs', async () => {
    const contents = createContents()
    const meta = {
      version: 'gloas',
      execution_payload_value: '12',
      consensus_block_value: '34',
      execution_payload_included: true,
    }
    routes.set(`POST /eth/v4/validator/blocks/${SLOT}`, (response) =>
      sendJson(response, { ...meta, data: ssz.gloas.BlockContents.toJson(contents) }),
    )

    const block = await node.produceBlock(SLOT, SIGNATURE)
    assert.equal(block.blockRoot, bytesToHex(ssz.gloas.BeaconBlock.hashTreeRoot(contents.block)))

    const { getExecutionPayloadEnvelopeSigningRoot } = await import('@lodestar/state-transition')
    assert.equal(
      rootAt(node, { type: 'payload', header: block, envelope: block.envelope ?? assert.fail() }),
      bytesToHex(getExecutionPayloadEnvelopeSigningRoot(await readConfig(), contents.executionPayloadEnvelope)),
    )
    assert.equal(block.feeRecipient, `0x${'fe'.repeat(20)}`)

    // Another member reads the same from what the cluster agrees on.
    const { fullSsz: _, value, ...agreed } = block
    assert.equal(value, 12n)
    assert.deepEqual(await node.readBlock(block), agreed)

    const published = new Map<string, unknown>()

    for (const path of ['/eth/v2/beacon/blocks', '/eth/v1/beacon/execution_payload_envelopes']) {
      routes.set(`POST ${path}`, (response, body) => {
        if (!body.startsWith('{')) return sendJson(response, { code: 415, message: 'JSON only' }, 415)
        published.set(path, JSON.parse(body))
        response.writeHead(200).end()
      })
    }

    await node.publishBlock(block, SIGNATURE)
    await node.publishPayload(block, SIGNATURE)

    const signature = hexToBytes(SIGNATURE)
    assert.deepEqual(
      [...published.values()],
      [
        ssz.gloas.SignedBeaconBlock.toJson({ message: contents.block, signature }),
        ssz.gloas.SignedExecutionPayloadEnvelopeContents.toJson({
          signedExecutionPayloadEnvelope: { message: contents.executionPayloadEnvelope, signature },
          kzgProofs: contents.kzgProofs,
          blobs: contents.blobs,
        }),
      ],
    )
  })

  it('rejects a block whose envelope belongs to another block or to a builder', async () => {
    const changes: readonly ((contents: ReturnType<typeof createContents>) => void)[] = [
      ({ executionPayloadEnvelope }) => executionPayloadEnvelope.beaconBlockRoot.fill(9),
      ({ executionPayloadEnvelope }) => executionPayloadEnvelope.payload.blockHash.fill(9),
      ({ executionPayloadEnvelope: { payload } }) => Object.assign(payload, { slotNumber: SLOT + 1 }),
      ({ executionPayloadEnvelope: { payload } }) => Object.assign(payload, { gasLimit: 1 }),
      ({ executionPayloadEnvelope }) => Object.assign(executionPayloadEnvelope, { builderIndex: 3 }),
      ({ executionPayloadEnvelope: { executionRequests } }) => {
        executionRequests.withdrawals = [ssz.electra.WithdrawalRequest.defaultValue()]
      },
    ]
    assert.equal((await read(createContents())).slot, SLOT)

    for (const change of changes) {
      const contents = createContents()
      // The block hash is one array in both places.
      contents.executionPayloadEnvelope.payload.blockHash = hexToBytes(root('12'))
      change(contents)
      await assert.rejects(read(contents), { code: 'MALFORMED', message: /the payload belongs to a different block/ })
    }
  })

  /** Returns a block with a bid of 2 ETH, which a builder has signed as the state transition wants it. */
  async function createExternalBlock(change: object = {}) {
    const { getExecutionPayloadBidSigningRoot } = await import('@lodestar/state-transition')
    const { block } = createContents()
    const signed = block.body.signedExecutionPayloadBid
    const position = { slot: SLOT, parentBlockRoot: block.parentRoot, parentBlockHash: hexToBytes(root('11')) }
    const payment = { value: 2e9, executionPayment: 50n * 10n ** 9n, feeRecipient: new Uint8Array(20).fill(0xfd) }
    Object.assign(signed.message, { builderIndex: 3, ...position, ...payment, ...change })
    signed.signature = BUILDER_KEY.sign(getExecutionPayloadBidSigningRoot(await readConfig(), signed.message)).toBytes()
    return block
  }

  const readBought = async (change: object = {}) =>
    readSummary(true, ssz.gloas.BeaconBlock.serialize(await createExternalBlock(change)))

  it('produces a block with a builder’s bid, and tells the enforced payment from the promise', async () => {
    const message = await createExternalBlock()
    routes.set(`POST /eth/v4/validator/blocks/${SLOT}`, (response, body) => {
      assert.deepEqual(JSON.parse(body), { min_bid: '0', builder_boost_factor: '100', builders: [] })

      sendJson(response, {
        version: 'gloas',
        execution_payload_included: false,
        data: ssz.gloas.BeaconBlock.toJson(message),
      })
    })

    const block = await node.produceBlock(SLOT, SIGNATURE)
    assert.equal(block.blinded, true)
    assert.deepEqual(block.bid, { value: 2n * 10n ** 18n, promise: 50n * 10n ** 18n })
    assert.equal(block.envelope, undefined)
    assert.equal(block.feeRecipient, `0x${'fd'.repeat(20)}`)

    let published: unknown
    routes.set('POST /eth/v2/beacon/blocks', (response, body) => {
      if (!body.startsWith('{')) return sendJson(response, { code: 415, message: 'JSON only' }, 415)
      published = JSON.parse(body)
      response.writeHead(200).end()
    })
    await node.publishBlock(block, SIGNATURE)
    assert.deepEqual(published, ssz.gloas.SignedBeaconBlock.toJson({ message, signature: hexToBytes(SIGNATURE) }))

    for (const change of [
      { builderIndex: Infinity },
      { slot: SLOT + 1 },
      { parentBlockRoot: hexToBytes(root('78')) },
    ]) {
      await assert.rejects(readBought(change), { code: 'MALFORMED' })
    }
  })

  describe('with a listed builder', () => {
    const url = 'https://user:a-long-secret@relay.example/'
    const request = { url, slot: SLOT, signature: SIGNATURE }
    const publicKey = toPublicKey(bytesToHex(BUILDER_KEY.toPublicKey().toBytes()))
    const auth = {
      message: { data: bytesToHex(Buffer.from('relay.example')), slot: String(SLOT) },
      signature: SIGNATURE,
    }
    const entry = { url, auth, max_execution_payment: String(2n ** 64n - 1n) }
    const [PRODUCE, PUBLISH] = [`POST /eth/v4/validator/blocks/${SLOT}`, 'POST /eth/v2/beacon/blocks']
    const ANNOUNCE = 'POST /eth/v1/validator/builder_preferences'

    /** Returns the block of a node that names a builder as the winner, and the request that it got. */
    async function produce(winner: string) {
      const data = ssz.gloas.BeaconBlock.toJson(await createExternalBlock())
      let sent: unknown
      routes.set(PRODUCE, (response, body) => {
        sent = JSON.parse(body)
        sendJson(response.setHeader('eth-builder-url', winner), {
          version: 'gloas',
          execution_payload_included: false,
          data,
        })
      })
      const block = await node.produceBlock(SLOT, SIGNATURE, undefined, [request])
      return { block, sent }
    }

    it('has the node ask it, and names it when the block is published', async () => {
      const { block, sent } = await produce(url)
      let header: unknown
      routes.set(PUBLISH, (response) => {
        header = response.req.headers['eth-builder-url']
        response.end()
      })

      await node.publishBlock(block, SIGNATURE)

      const terms = { min_bid: '0', builder_boost_factor: '100' }
      assert.deepEqual(sent, { ...terms, builders: [{ ...entry, ...terms, builder_pubkeys: [] }] })
      assert.equal(header, url)
    })

    it('ignores a winner that is not listed', async () => {
      assert.equal((await produce('https://other.example/')).block.builderUrl, undefined)
    })

    it('announces that any promise is accepted', async () => {
      let sent: unknown
      routes.set(ANNOUNCE, (response, body) => {
        if (!body.startsWith('[')) return sendJson(response, { code: 415, message: 'JSON only' }, 415)
        sent = JSON.parse(body)
        response.end()
      })

      await node.announceBidRequest(request, publicKey, AbortSignal.timeout(60_000))

      assert.deepEqual(sent, [{ ...entry, proposer_pubkey: publicKey }])
    })

    it('stays up while it waits for a silent builder', async () => {
      routes.set(ANNOUNCE, () => {})

      await assert.rejects(node.announceBidRequest(request, publicKey, AbortSignal.timeout(50)), {
        name: 'TimeoutError',
      })

      assert.equal(node.health().state, 'up')
    })

    it('stays up, and hides the credentials, if it refuses each request with the URL', async () => {
      const { block } = await produce(url)
      for (const route of [ANNOUNCE, PRODUCE, PUBLISH])
        routes.set(route, (response) => sendJson(response, { code: 500, message: `cannot reach ${url}` }, 500))
      const hidden = ({ message }: Error) => /relay\.example/.test(message) && !/secret/.test(message)

      await assert.rejects(node.announceBidRequest(request, publicKey, AbortSignal.timeout(60_000)), hidden)
      await assert.rejects(node.produceBlock(SLOT, SIGNATURE, undefined, [request]), hidden)
      await assert.rejects(node.publishBlock(block, SIGNATURE), hidden)

      assert.equal(node.health().state, 'up')
    })
  })

  it('reads the duties and the status for the payload committee, and publishes its attestation', async () => {
    routes.set('POST /eth/v1/validator/duties/ptc/100', (response, body) => {
      assert.deepEqual(JSON.parse(body), ['5'])

      const duty = { pubkey: `0x${'0a'.repeat(48)}`, validator_index: '5', slot: String(SLOT) }
      sendJson(response, { dependent_root: root('dd'), execution_optimistic: false, data: [duty] })
    })

    const duties = { dependentRoot: root('dd'), duties: [{ validatorIndex: 5, slot: SLOT }] }
    assert.deepEqual(await node.getPayloadCommitteeDuties(toEpoch(100), [toValidatorIndex(5)]), duties)

    const path = '/eth/v1/validator/payload_attestation_data'
    routes.set(`GET ${path}`, (response) => response.writeHead(204).end())
    assert.equal(await node.getPayloadStatus(SLOT), undefined)

    const data = {
      beacon_block_root: root('01'),
      slot: String(SLOT),
      payload_present: true,
      blob_data_available: false,
    }
    routes.set(`GET ${path}`, (response) => sendJson(response, { version: 'gloas', data }))

    const status = await node.getPayloadStatus(SLOT)
    assert.deepEqual(status, {
      beaconBlockRoot: root('01'),
      slot: SLOT,
      payloadPresent: true,
      blobDataAvailable: false,
    })

    let published: unknown
    routes.set('POST /eth/v1/beacon/pool/payload_attestations', (response, body) => {
      published = JSON.parse(body)
      response.writeHead(200).end()
    })
    await node.publishPayloadAttestation({
      status: status ?? assert.fail(),
      validatorIndex: toValidatorIndex(5),
      signature: SIGNATURE,
    })
    assert.deepEqual(published, [{ validator_index: '5', data, signature: SIGNATURE }])
  })

  it('computes the signing root of a payload attestation as the state transition does', async () => {
    const { getPayloadAttestationDataSigningRoot } = await import('@lodestar/state-transition')
    const config = await readConfig()
    const status = { slot: SLOT, payloadPresent: true, blobDataAvailable: true }
    assert.equal(
      rootAt(node, { type: 'payload-attestation', status: { ...status, beaconBlockRoot: toRoot(root('01')) } }),
      bytesToHex(getPayloadAttestationDataSigningRoot(config, { ...status, beaconBlockRoot: hexToBytes(root('01')) })),
    )
  })
})
