import assert from 'node:assert/strict'
import { after, describe, it } from 'node:test'
import type { Type } from '@chainsafe/ssz'
import { toBlsSignature, toEpoch, toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { sendJson } from '#test/support/adapters/http.ts'
import { GENESIS, HEZE_SPEC, type Route, root, ServedNode } from '#test/support/adapters/served-node.ts'
import { createFilled } from '#test/support/chain/filled-ssz.ts'
import { rootAt } from '#test/support/duty-messages.ts'

const SIGNATURE = toBlsSignature(`0xc0${'00'.repeat(95)}`)
const EPOCH = toEpoch(Number(HEZE_SPEC.HEZE_FORK_EPOCH))
/** The first slot of Heze. */
const SLOT = toSlot(EPOCH * 32)
const PRODUCE = `POST /eth/v4/validator/blocks/${SLOT}`

const served = new ServedNode()
const node = await served.connect(HEZE_SPEC)
after(() => served.server.stop())

// These modules need Lodestar's preset, which the connection has set.
const { heze, gloas } = (await import('#ethereum/ssz.ts')).ssz
const { DOMAIN_BEACON_BUILDER } = await import('@lodestar/params')
const { computeDomain, computeSigningRoot } = await import('@lodestar/state-transition')

/** The ways in which a node can send a value of Heze. */
const FORMATS: Readonly<Record<string, <Value>(type: Type<Value>, value: Value) => Route>> = {
  SSZ: (type, value) => (response) =>
    response
      .writeHead(200, { 'content-type': 'application/octet-stream', 'eth-consensus-version': 'heze' })
      .end(type.serialize(value)),
  'SSZ without a version': (type, value) => (response) => response.writeHead(200).end(type.serialize(value)),
  JSON: (type, value) => (response) => sendJson(response, { version: 'heze', data: type.toJson(value) }),
}

/** Returns a block with a builder's bid of 2 gwei, in which every list has entries. */
function createBuilderBlock() {
  const block = { ...createFilled(heze.BeaconBlock), slot: SLOT }
  const bid = { slot: SLOT, parentBlockRoot: block.parentRoot, value: 2, gasLimit: 60_000_000n }
  Object.assign(block.body.signedExecutionPayloadBid.message, bid)
  return block
}

/** Returns a self-built block with its payload and blobs, in which every list has entries. */
function createContents() {
  const contents = { ...createFilled(heze.BlockContents), block: createBuilderBlock() }
  const { block, executionPayloadEnvelope: envelope } = contents
  const { payload } = envelope
  payload.slotNumber = SLOT
  Object.assign(block.body.signedExecutionPayloadBid.message, {
    builderIndex: Infinity,
    blockHash: payload.blockHash,
    parentBlockHash: payload.parentHash,
    prevRandao: payload.prevRandao,
    gasLimit: BigInt(payload.gasLimit),
    executionRequestsRoot: heze.ExecutionRequests.hashTreeRoot(envelope.executionRequests),
  })
  envelope.builderIndex = Infinity
  envelope.parentBeaconBlockRoot = block.parentRoot
  envelope.beaconBlockRoot = heze.BeaconBlock.hashTreeRoot(block)
  return contents
}

/** Runs `publish` against a node that takes only JSON at this path, and returns what the node has received. */
async function receive(path: string, publish: () => Promise<void>) {
  const received: { readonly version: unknown; readonly data: unknown }[] = []
  served.routes.set(`POST ${path}`, (response, body) => {
    const { headers } = response.req
    if (headers['content-type'] !== 'application/json') return sendJson(response, { code: 400, message: 'no' }, 400)
    received.push({ version: headers['eth-consensus-version'], data: JSON.parse(body) })
    response.writeHead(200).end()
  })

  await publish()
  return received.at(-1) ?? assert.fail(`nothing was published at ${path}`)
}

it('BeaconNode signs with the version of Heze from its first epoch on', () => {
  assert.equal(node.getForkAt(toEpoch(EPOCH - 1)).version, HEZE_SPEC.GLOAS_FORK_VERSION)
  assert.equal(node.getForkAt(EPOCH).version, HEZE_SPEC.HEZE_FORK_VERSION)
})

for (const [format, send] of Object.entries(FORMATS)) {
  describe(`BeaconNode in Heze with mainnet’s preset, if the node sends ${format}`, () => {
    const contents = createContents()
    const builderBlock = createBuilderBlock()
    const signature = hexToBytes(SIGNATURE)

    const produce = <Value>(type: Type<Value>, value: Value) => {
      served.routes.set(PRODUCE, send(type, value))
      return node.produceBlock(SLOT, SIGNATURE)
    }

    it('gives the other members a summary with the root and fee recipient of a self-built block', async () => {
      const { fork, blinded, ssz } = await produce(heze.BlockContents, contents)

      const read = await node.readBlock({ fork, blinded, ssz })

      assert.equal(read.blockRoot, bytesToHex(heze.BeaconBlock.hashTreeRoot(contents.block)))
      assert.equal(read.feeRecipient, bytesToHex(contents.executionPayloadEnvelope.payload.feeRecipient))
    })

    it('gives the other members a summary with the root and bid of a builder’s block', async () => {
      const { fork, blinded, ssz } = await produce(heze.BeaconBlock, builderBlock)

      const read = await node.readBlock({ fork, blinded, ssz })

      assert.equal(read.blockRoot, bytesToHex(heze.BeaconBlock.hashTreeRoot(builderBlock)))
      assert.equal(read.bid?.value, 2_000_000_000n)
    })

    it('computes the signing root of a payload with its registrations', async () => {
      const version = hexToBytes(HEZE_SPEC.HEZE_FORK_VERSION)
      const domain = computeDomain(DOMAIN_BEACON_BUILDER, version, hexToBytes(GENESIS.genesis_validators_root))

      const block = await produce(heze.BlockContents, contents)

      assert.equal(
        rootAt(node, { type: 'payload', header: block, envelope: block.envelope ?? assert.fail() }),
        bytesToHex(computeSigningRoot(heze.ExecutionPayloadEnvelope, contents.executionPayloadEnvelope, domain)),
      )
    })

    for (const [kind, message, produceBlock] of [
      ['self-built', contents.block, () => produce(heze.BlockContents, contents)],
      ['builder’s', builderBlock, () => produce(heze.BeaconBlock, builderBlock)],
    ] as const) {
      it(`publishes a ${kind} block unchanged`, async () => {
        const block = await produceBlock()

        const published = await receive('/eth/v2/beacon/blocks', () => node.publishBlock(block, SIGNATURE))

        assert.deepEqual(published, { version: 'heze', data: heze.SignedBeaconBlock.toJson({ message, signature }) })
      })
    }

    it('publishes a payload with its registrations and blobs', async () => {
      const block = await produce(heze.BlockContents, contents)
      const { executionPayloadEnvelope: message, kzgProofs, blobs } = contents
      const expected = { signedExecutionPayloadEnvelope: { message, signature }, kzgProofs, blobs }

      const published = await receive('/eth/v1/beacon/execution_payload_envelopes', () =>
        node.publishPayload(block, SIGNATURE),
      )

      assert.deepEqual(published, {
        version: 'heze',
        data: heze.SignedExecutionPayloadEnvelopeContents.toJson(expected),
      })
    })

    it('reads the payload hash of a finalized block', async () => {
      const { parentBlockHash } = builderBlock.body.signedExecutionPayloadBid.message
      const signed = { message: builderBlock, signature }
      served.routes.set('GET /eth/v2/beacon/blocks/finalized', send(heze.SignedBeaconBlock, signed))

      assert.equal(await node.getPayloadHash('finalized'), bytesToHex(parentBlockHash))
    })
  })
}

it('BeaconNode finds the last payload of Gloas from the first block of Heze', async () => {
  const parent = createFilled(gloas.SignedBeaconBlock)
  const child = { message: createBuilderBlock(), signature: hexToBytes(SIGNATURE) }
  const parentBid = parent.message.body.signedExecutionPayloadBid.message
  parent.message.slot = parentBid.slot = SLOT - 1
  Object.assign(child.message.body.signedExecutionPayloadBid.message, {
    parentBlockRoot: hexToBytes(root('aa')),
    parentBlockHash: parentBid.blockHash,
  })
  served.data(`/eth/v2/beacon/blocks/${root('aa')}`, gloas.SignedBeaconBlock.toJson(parent))
  served.data(`/eth/v2/beacon/blocks/${root('bb')}`, heze.SignedBeaconBlock.toJson(child))

  assert.deepEqual(await node.getExecutionPayload(root('bb')), {
    hash: bytesToHex(parentBid.blockHash),
    timestamp: Number(GENESIS.genesis_time) + SLOT - 1,
  })
})

for (const [fork, slot] of [
  ['gloas', toSlot(SLOT - 1)],
  ['heze', SLOT],
] as const) {
  describe(`BeaconNode, in the ${fork} slot next to the fork`, () => {
    const path = '/eth/v1/beacon/pool/payload_attestations'
    const status = { beaconBlockRoot: toRoot(root('01')), slot, payloadPresent: true, blobDataAvailable: true }
    const validatorIndex = toValidatorIndex(5)
    const vote = () => node.publishPayloadAttestation({ status, validatorIndex, signature: SIGNATURE })

    it('labels a payload attestation with that fork', async () => {
      const { version } = await receive(path, vote)

      assert.equal(version, fork)
    })

    it('keeps that label if it has to repeat the request', async () => {
      const versions: unknown[] = []
      served.routes.set(`POST ${path}`, (response) => {
        versions.push(response.req.headers['eth-consensus-version'])
        response.writeHead(versions.length === 1 ? 406 : 200).end()
      })

      await vote()

      assert.deepEqual(versions, [fork, fork])
    })
  })
}
