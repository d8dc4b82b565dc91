import assert from 'node:assert/strict'
import { once } from 'node:events'
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { ALL_KINDS, type Fault, findFaultsIn, hadQuorum, type Kind, planFaults } from '#test/chaos/plan.ts'
import { SignatureReader } from '#test/chaos/signatures.ts'
import { Tap, toSignedAttestation, toSignedBlock } from '#test/chaos/tap.ts'
import { judgeGrowth, measureUsage } from '#test/chaos/usage.ts'
import { createTempDir } from '#test/support/operator/signer.ts'
import { Random } from '#test/support/simulation/random.ts'

const LENGTH_MS = 1_800_000
const EPOCH_MS = 8_000
const fault = (kind: Kind, ...members: readonly number[]): Fault => ({
  kind,
  members,
  from: 10_000,
  until: 20_000,
  amount: 0,
})
const hadQuorumAt = (faults: readonly Fault[], at: number): boolean =>
  hadQuorum(findFaultsIn(faults, { from: at, until: at + 1_000 }, EPOCH_MS))

describe('the faults of a run', () => {
  it('follow from its seed, are over at its end, and leave a quorum able most of the time', () => {
    for (let seed = 1; seed <= 10; seed++) {
      const plan = () => planFaults({ random: new Random(seed), kinds: ALL_KINDS, lengthMs: LENGTH_MS })
      const faults = plan()
      assert.deepEqual(plan(), faults)
      assert.ok(faults.every(({ until }) => until < LENGTH_MS))
      assert.deepEqual(new Set(faults.map(({ kind }) => kind)), new Set(ALL_KINDS), `seed ${seed}`)

      const spans = Array.from({ length: LENGTH_MS / 1_000 }, (_, second) => second * 1_000)
      const able = spans.filter((at) => hadQuorumAt(faults, at)).length
      assert.ok(able > spans.length / 2 && able < spans.length, `seed ${seed}: ${able} of ${spans.length} seconds`)
    }
  })

  it('stop a quorum of four if they leave no three members that reach each other', () => {
    const killed = fault('killed', 2)
    const paused = fault('paused', 3)
    assert.equal(hadQuorumAt([killed], 15_000), true)
    assert.equal(hadQuorumAt([killed, paused], 15_000), false)
    assert.equal(hadQuorumAt([killed, paused], 5_000), true)
    assert.equal(hadQuorumAt([killed, fault('flooded by strangers', 3)], 15_000), true)
    assert.equal(hadQuorumAt([killed, fault('link cut', 2, 3)], 15_000), true)
    assert.equal(hadQuorumAt([killed, fault('link cut', 1, 3)], 15_000), false)
    assert.equal(hadQuorumAt([fault('link cut', 1, 2), fault('link cut', 3, 4)], 15_000), false)
  })
})

it('the soak run finds a leak of descriptors and a database that grows', {
  skip: process.platform !== 'linux',
}, (test) => {
  const dir = createTempDir(test)
  const first = measureUsage(process.pid, dir)
  const leaked = Array.from({ length: first.descriptors + 20 }, () => openSync('/dev/null', 'r'))
  writeFileSync(join(dir, 'state.sqlite-wal'), new Uint8Array(1 << 20))

  const last = measureUsage(process.pid, dir)
  for (const descriptor of leaked) closeSync(descriptor)

  for (const metric of ['descriptors', 'databasesKb'] as const) {
    assert.equal(judgeGrowth([first, first, first, last], metric).isFlat, false, metric)
    assert.equal(judgeGrowth([first, last, last, last], metric).isFlat, true, metric)
  }
})

describe('the reader of signatures', () => {
  const attestation = (source: number, target: number, content = `${source}/${target}`) => ({
    validator: 7,
    source,
    target,
    content,
  })

  const read = (...attestations: readonly ReturnType<typeof attestation>[]): number => {
    const reader = new SignatureReader()
    for (const signed of attestations) reader.attestation(signed)
    return reader.violations.length
  }

  it('finds double votes and surrounding ones, in any order', () => {
    assert.equal(read(attestation(1, 2), attestation(2, 3), attestation(2, 4), attestation(1, 2)), 0)
    assert.equal(read(attestation(1, 2), attestation(1, 2, 'another head')), 1)
    assert.equal(read(attestation(2, 3), attestation(1, 4)), 1)
    assert.equal(read(attestation(1, 4), attestation(2, 3)), 1)
  })

  it('finds two blocks of one slot', () => {
    const reader = new SignatureReader()
    for (const content of ['a', 'a', 'b']) reader.block({ validator: 7, slot: 9, content })
    reader.block({ validator: 8, slot: 9, content: 'c' })
    assert.deepEqual(reader.violations, ['validator 7 signed two blocks for slot 9'])
  })

  it('reads what an operator sends as it reads the chain, and passes it on', async (test) => {
    const received: string[] = []
    const node = createServer((request, response) => {
      received.push(request.url ?? '')
      response.end('{}')
    }).listen(0, '127.0.0.1')
    await once(node, 'listening')

    const reader = new SignatureReader()
    const tap = await new Tap(`http://127.0.0.1:${(node.address() as AddressInfo).port}`, reader).open()
    test.after(() => {
      tap.close()
      node.close()
    })

    const send = async (path: string, body: unknown, type = 'application/json'): Promise<number> =>
      (
        await fetch(`${tap.url}${path}`, {
          method: 'POST',
          body: JSON.stringify(body),
          headers: { 'content-type': type },
        })
      ).status
    const attestations = '/eth/v2/beacon/pool/attestations'
    const blocks = '/eth/v2/beacon/blocks?broadcast_validation=gossip'

    const checkpoint = { epoch: '1', root: '0x01' }
    const data = {
      slot: '9',
      index: '0',
      beacon_block_root: '0x02',
      source: checkpoint,
      target: { ...checkpoint, epoch: '2' },
    }
    reader.attestation(toSignedAttestation(7, data))
    reader.block(toSignedBlock({ slot: 9, proposerIndex: 7, parentRoot: '0x03', stateRoot: '0x04' }))
    assert.equal(await send(attestations, [{ committee_index: '0', attester_index: '7', data, signature: '0x' }]), 200)

    const message = { slot: '9', proposer_index: '7', parent_root: '0x03', state_root: '0x04', body: {} }
    assert.equal(await send(blocks, { signed_block: { message, signature: '0x' }, kzg_proofs: [], blobs: [] }), 200)
    assert.equal(reader.count, 2)
    assert.deepEqual(reader.violations, [])

    // An operator sends SSZ again as JSON when it is refused.
    assert.equal(await send(attestations, [], 'application/octet-stream'), 415)
    assert.deepEqual(received, [attestations, blocks])

    await send(attestations, [{ attester_index: '7', data: { ...data, beacon_block_root: '0x05' } }])
    // After Gloas a block is sent without a wrapper.
    await send(blocks, { message: { ...message, state_root: '0x06' } })
    assert.equal(reader.violations.length, 2)
    assert.equal(tap.read, 4)
    assert.equal(tap.unread, 0)

    await send(blocks, {})
    assert.equal(tap.unread, 1)
  })
})
