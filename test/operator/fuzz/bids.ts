import assert from 'node:assert/strict'
import { createServer, get } from 'node:http'
import { createRelay } from '../../../ethereum/beacon/blocks/relay.ts'
import { bytesToHex, hexToBytes, toPublicKey } from '../../../ethereum/core/parse.ts'
import { silentLog } from '../../../ethereum/core/ports/log.ts'
import { blst } from '../../../operator/protocol/bls/backend.ts'
import { endOf, listen } from './resources.ts'
import { refusedBy, type Target } from './target.ts'

const SPEC = { genesisForkVersion: '0x00000000' } as const
/** Status lines, some with a header behind them. */
const STATUSES = ['000', '099', '100', '101', '204', '304', '500', '999', '200 OK\r\ntrailer:', '200 OK\r\ntransfer-encoding:']

export const BIDS: Target = {
  name: 'answers of a relay',
  async open(after) {
    // A chain must be able to set Lodestar's preset before these modules are loaded.
    const { ssz } = await import('../../../ethereum/ssz.ts')
    const { decodeBlock, summarize, withBid } = await import('../../../ethereum/beacon/blocks/blocks.ts')
    const { builderDomain, signingRoot } = await import('../../../ethereum/beacon/domains.ts')
    const { BuilderBid, SignedBuilderBid, BlindedBeaconBlock } = ssz.electra
    const key = blst.SecretKey.fromKeygen(new Uint8Array(32).fill(1))
    const message = { ...BuilderBid.defaultValue(), value: 7n, pubkey: key.toPublicKey().toBytes() }
    const signature = key.sign(hexToBytes(signingRoot(BuilderBid.hashTreeRoot(message), builderDomain(SPEC)))).toBytes()
    const block = { fork: 'electra', blinded: true, ssz: BlindedBeaconBlock.serialize(BlindedBeaconBlock.defaultValue()) }

    let [answer, isAsked] = [Buffer.alloc(0), false]
    const relayPort = await listen(after, (socket) => {
      socket.once('data', () => {
        isAsked = true
        socket.end(answer)
      })
    })
    let relay: ReturnType<typeof createRelay>
    const operator = createServer((request, response) => relay.pass(request, response))
    const port = await listen(after, (socket) => operator.emit('connection', socket))
    return async ({ random, bytes, json }) => {
      const [isSsz, part] = [random?.chance(0.5), random?.pick(['status', 'head', 'head', 'body', 'body', 'body'])]
      const [asJson, asSsz] = [
        { data: SignedBuilderBid.toJson({ message, signature }) },
        SignedBuilderBid.serialize({ message, signature }),
      ]
      const honest = Buffer.from(isSsz ? asSsz : JSON.stringify(asJson))
      const spoiled = isSsz ? bytes(asSsz) : json(asJson)
      const body = part === 'body' ? spoiled : honest
      const headers = [
        `content-type: application/${isSsz ? 'octet-stream' : 'json'}`,
        `content-length: ${body.length}`,
        'connection: close',
      ]
      const head = Buffer.from(`HTTP/1.1 ${part === 'status' ? random?.pick(STATUSES) : 200} OK\r\n${headers.join('\r\n')}\r\n\r\n`)
      answer = Buffer.concat([part === 'head' ? bytes(head) : head, body])
      isAsked = false
      relay = createRelay(`http://127.0.0.1:${relayPort}`, silentLog)
      relay.trust(new Set([toPublicKey(bytesToHex(message.pubkey))]))
      const asking = { host: '127.0.0.1', port, path: '/eth/v1/builder/header/1/0x/0x', agent: false, signal: AbortSignal.timeout(10_000) }
      await endOf(get(asking, (passed) => passed.on('error', () => undefined).resume()))
      if (!isAsked) return 'lost'
      try {
        const bought = withBid(block, relay)
        if (bought === undefined) return 'refused'
        const { relay: signer, value } = decodeBlock({ ...bought, ssz: summarize(bought) }, SPEC).bid ?? {}
        assert.deepEqual([signer, value], [bytesToHex(message.pubkey), message.value])
        return 'read'
      } catch (error) {
        return refusedBy(error)
      }
    }
  },
}
