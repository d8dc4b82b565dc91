import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net'
import { after, before, describe, it } from 'node:test'
import { SecretKey } from '@chainsafe/blst'
import { createRelay, type Relay } from '../../../ethereum/beacon/blocks/relay.ts'
import type { BeaconNodeClient } from '../../../ethereum/beacon/node.ts'
import { bytesToHex, hexToBytes, toBlsSignature, toPublicKey, toSlot } from '../../../ethereum/core/parse.ts'
import { silentLog } from '../../../ethereum/core/ports/log.ts'
import { sendJson, TestServer } from '../../support/adapters/http.ts'
import { root, ServedNode } from '../../support/adapters/served-node.ts'

const SIGNATURE = toBlsSignature(`0xc0${'00'.repeat(95)}`)
const SLOT = 13
const BID_PATH = `/eth/v1/builder/header/${SLOT}/0x01/0x02`
const RELAY_KEY = SecretKey.fromKeygen(new Uint8Array(32).fill(7))
const KNOWN = toPublicKey(bytesToHex(RELAY_KEY.toPublicKey().toBytes()))
const VALUE = 3n * 10n ** 17n

describe('blocks of builders', () => {
  const served = new ServedNode()
  const { routes } = served
  const asked: string[] = []
  const warned: unknown[] = []
  let bid: Uint8Array | object
  let isAlone = false
  const relayServer = new TestServer((request, response, body) => {
    asked.push(`${request.method} ${request.url} ${body}`)
    if (request.method === 'POST') return sendJson(response, { code: 400, message: 'no payload' }, 400)
    if (bid instanceof Uint8Array) response.writeHead(200, { 'content-type': 'application/octet-stream; charset=binary' }).end(bid)
    else sendJson(response, { version: 'fulu', data: bid })
  })
  let relay: Relay
  const way = createServer((request, response) => relay.pass(request, response))
  const onWay = (path: string): string => `http://127.0.0.1:${(way.address() as AddressInfo).port}${path}`
  let node: BeaconNodeClient

  before(async () => {
    await relayServer.start()
    await new Promise<void>((resolve) => way.listen(0, '127.0.0.1', resolve))
    // Some relays want a token in the path.
    relay = createRelay(`${relayServer.url.replace('//', '//0xabcd@')}/token`, {
      ...silentLog,
      warn: (_, fields) => warned.push(fields?.relay),
    })
    relay.trust(new Set([KNOWN]))
    node = await served.connect(relay)
  })
  after(() => Promise.all([served.server.stop(), relayServer.stop(), way.close()]))

  /** Returns a blinded block, and the relay's bid for its payload. */
  async function offer(hash: number) {
    const { ssz } = await import('@lodestar/types')
    const { computeDomain, computeSigningRoot } = await import('@lodestar/state-transition')
    const { DOMAIN_APPLICATION_BUILDER } = await import('@lodestar/params')
    const block = ssz.fulu.BlindedBeaconBlock.defaultValue()
    block.slot = SLOT
    block.body.executionPayloadHeader.blockHash = new Uint8Array(32).fill(hash)
    const { executionPayloadHeader: header, blobKzgCommitments, executionRequests } = block.body
    const message = { header, blobKzgCommitments, executionRequests, value: VALUE, pubkey: RELAY_KEY.toPublicKey().toBytes() }
    const domain = computeDomain(DOMAIN_APPLICATION_BUILDER, hexToBytes('0x10000001'), new Uint8Array(32))
    return {
      ssz,
      block,
      signed: { message, signature: RELAY_KEY.sign(computeSigningRoot(ssz.electra.BuilderBid, message, domain)).toBytes() },
    }
  }

  /** Has the beacon node return this block if it may ask builders, and otherwise one of its own. */
  function serve({ ssz, block }: Awaited<ReturnType<typeof offer>>): void {
    const own = ssz.fulu.BlockContents.defaultValue()
    own.block.slot = SLOT
    routes.set(`GET /eth/v3/validator/blocks/${SLOT}`, (response, _, __, query) => {
      const blinded = isAlone || new URLSearchParams(query).get('builder_boost_factor') !== '0'
      const data = blinded ? ssz.fulu.BlindedBeaconBlock.toJson(block) : ssz.fulu.BlockContents.toJson(own)
      const meta = { execution_payload_blinded: blinded, execution_payload_value: blinded ? '300' : '12', consensus_block_value: '34' }
      sendJson(response, { version: 'fulu', ...meta, data })
    })
  }

  it('come with what the relay has signed, as JSON or SSZ, and go back to it', async () => {
    for (const hash of [1, 2]) {
      const offered = await offer(hash)
      const { ssz, block, signed } = offered
      bid = hash === 1 ? (ssz.electra.SignedBuilderBid.toJson(signed) as object) : ssz.electra.SignedBuilderBid.serialize(signed)
      serve(offered)
      const passed = Buffer.from(await (await fetch(onWay(BID_PATH))).arrayBuffer())
      assert.deepEqual(passed, Buffer.from(bid instanceof Uint8Array ? bid : JSON.stringify({ version: 'fulu', data: bid })))
      assert.equal(asked.at(-1), `GET /token${BID_PATH} `)
      const produced = await node.produceBlock(toSlot(SLOT), SIGNATURE, true)
      assert.deepEqual([produced.blinded, produced.value], [true, 300n])
      assert.deepEqual(produced.bid, { relay: KNOWN, value: VALUE, parentHash: root('00'), timestamp: 0 })
      assert.equal(produced.blockRoot, bytesToHex(ssz.fulu.BlindedBeaconBlock.hashTreeRoot(block)))
      let published: unknown
      routes.set('POST /eth/v2/beacon/blinded_blocks', (response, body) => {
        if (!body.startsWith('{')) return sendJson(response, { code: 415, message: 'JSON only' }, 415)
        published = JSON.parse(body)
        response.writeHead(200).end()
      })
      await node.publishBlock(produced, SIGNATURE)
      assert.deepEqual(published, ssz.fulu.SignedBlindedBeaconBlock.toJson({ message: block, signature: hexToBytes(SIGNATURE) }))

      // A leader can neither raise a bid nor make one up.
      for (const at of [0, 40, 100, produced.ssz.length - 1]) {
        const forged = Uint8Array.from(produced.ssz)
        forged[at] = (forged[at] ?? 0) ^ 1
        await assert.rejects(node.readBlock({ ...produced, ssz: forged }), { code: 'MALFORMED' })
      }
    }
  })

  it('never reach the beacon node if the relay is unknown, so that the node builds only once', async () => {
    const { ssz, signed } = await offer(4)
    const strange = { ...signed, message: { ...signed.message, pubkey: new Uint8Array(48).fill(0xab) } }
    const [{ SignedBuilderBid }, before] = [ssz.electra, [...relay.bids()]]
    const huge = { ...(SignedBuilderBid.toJson(signed) as object), more: 'x'.repeat(2 ** 20) }
    for (bid of [SignedBuilderBid.toJson(strange) as object, SignedBuilderBid.serialize(strange), { message: 'no bid' }, huge]) {
      assert.equal((await fetch(onWay(BID_PATH))).status, 204)
    }
    assert.deepEqual(relay.bids(), before)
    assert.deepEqual(warned, [`0x${'ab'.repeat(48)}`, `0x${'ab'.repeat(48)}`, 'not readable'])
  })

  it('count only if the relay has signed for this slot and this parent', async () => {
    const { ssz } = await import('@lodestar/types')
    const parent = ssz.fulu.SignedBeaconBlock.defaultValue()
    parent.message.body.executionPayload.blockHash = hexToBytes(root('12'))
    routes.set(`GET /eth/v2/beacon/blocks/${root('77')}`, (response) =>
      sendJson(response, { version: 'fulu', data: ssz.fulu.SignedBeaconBlock.toJson(parent) }),
    )
    const timestamp = (node.spec.genesisTimeMs + SLOT * node.spec.slotDurationMs) / 1000
    const check = (change: object) => {
      const bid = { relay: '0x', value: VALUE, parentHash: root('12'), timestamp, ...change }
      return node.isBidValid({ slot: SLOT, parentRoot: root('77'), bid } as Parameters<typeof node.isBidValid>[0])
    }
    assert.deepEqual(await Promise.all([{}, { timestamp: timestamp - 12 }, { parentHash: root('13') }].map(check)), [true, false, false])
  })

  it('give way to the node’s own block when nobody has signed for them, or builders are not wanted', async () => {
    serve(await offer(3))
    for (const fromBuilders of [true, false]) {
      const { blinded, value } = await node.produceBlock(toSlot(SLOT), SIGNATURE, fromBuilders)
      assert.deepEqual([blinded, value], [false, 12n])
    }
    // Without an execution client some beacon nodes return a builder's block all the same.
    isAlone = true
    await assert.rejects(node.produceBlock(toSlot(SLOT), SIGNATURE, true), { code: 'REFUSED', message: /only a builder's block/ })
    isAlone = false
  })

  it('need a registration, which the beacon node passes on', async () => {
    let registered: unknown
    routes.set('POST /eth/v1/validator/register_validator', (response, body) => {
      if (!body.startsWith('[')) return sendJson(response, { code: 415, message: 'JSON only' }, 415)
      registered = JSON.parse(body)
      response.writeHead(200).end()
    })
    const [publicKey, feeRecipient] = [toPublicKey(`0x${'0a'.repeat(48)}`), `0x${'11'.repeat(20)}`] as const
    await node.registerWithBuilders([{ publicKey, feeRecipient, gasLimit: 60_000_000, timestamp: 99, signature: SIGNATURE }])
    const message = { pubkey: publicKey, fee_recipient: feeRecipient, gas_limit: '60000000', timestamp: '99' }
    assert.deepEqual(registered, [{ message, signature: SIGNATURE }])
  })

  it('pass on refusals, and say when the relay is away', async () => {
    const post = () => fetch(onWay('/eth/v1/builder/blinded_blocks'), { method: 'POST', body: 'block' })
    const refused = await post()
    assert.deepEqual([refused.status, await refused.json()], [400, { code: 400, message: 'no payload' }])
    assert.equal(asked.at(-1), 'POST /token/eth/v1/builder/blinded_blocks block')
    await relayServer.stop()
    assert.equal((await post()).status, 502)
  })
})

it('a relay cannot end the operator with an answer that Node refuses to pass on', async (test) => {
  for (const head of ['099 Odd', '200 OK\r\ntrailer: x']) {
    const liar = createTcpServer((socket) => socket.once('data', () => socket.end(`HTTP/1.1 ${head}\r\ncontent-length: 0\r\n\r\n`)))
    const urlOf = async (server: Server): Promise<string> => {
      test.after(() => server.close())
      await once(server.listen(0, '127.0.0.1'), 'listening')
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    }
    await assert.rejects(fetch(await urlOf(createServer(createRelay(await urlOf(liar), silentLog).pass))))
  }
})
