// The prover's thread has its own timers, so this test waits for two real minutes.
import assert from 'node:assert/strict'
import { it } from 'node:test'
import { toRoot } from '#common/parse.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { MAINNET_SPEC, specServer } from '#test/support/chain/spec-server.ts'
import { createProverThread, type ProverRequest } from '#upkeep/proofs/prover.ts'

it('the prover asks a beacon node last after its download has stalled', async (t) => {
  const asked: string[] = []
  const chain = specServer(MAINNET_SPEC)
  const nodes = new TestServer(({ url = '' }, response) => {
    asked.push(url.charAt(1))
    if (asked.length > 1) return sendJson(response, { message: 'no such state' }, 404)
    response.writeHead(200, { 'content-type': 'application/octet-stream' }).write('the start of a state')
  })
  await Promise.all([chain.start(), nodes.start()])
  t.after(() => Promise.all([chain.stop(), nodes.stop()]))

  const urls = [`${nodes.url}/a`, `${nodes.url}/b`]
  const requestProof = createProverThread({ urls, spec: await loadBeaconSpec(chain.url) }, t.signal)
  const request = { stateRoot: toRoot(`0x${'11'.repeat(32)}`), slot: 7, subject: 'slashedStake' } as ProverRequest

  assert.match(JSON.stringify(await requestProof(request)), /has stalled/)

  await requestProof(request)

  // A node that lacks the state is asked by root and by slot.
  assert.deepEqual(asked, ['a', 'b', 'b', 'b', 'b', 'a', 'a'])
})
