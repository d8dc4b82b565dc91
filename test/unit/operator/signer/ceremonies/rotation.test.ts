import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { Keystore } from '@chainsafe/bls-keystore'
import { toSlot } from '#common/parse.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { openSigner } from '#operator/signer/open.ts'
import { dutyRequest, getMessageRoot, randaoRequest } from '#test/support/duty-messages.ts'
import { filledRoot, password, withCode } from '#test/support/operator/signer.ts'
import {
  attestationFor,
  blockAt,
  createNodes,
  findRefusal,
  makeKey,
  POOL,
  restart,
  rotate,
  SLOTS_PER_EPOCH,
  terms,
  toAttemptId,
  toTerm,
} from './rotation-support.ts'

const listShareFiles = (dataDir: string): readonly string[] => readdirSync(join(dataDir, 'signer', 'shares')).sort()

describe('the shares of a rotation', () => {
  it('sign with the same key, beside the old ones; shares of different terms do not combine', async (test) => {
    const nodes = await createNodes(test, 6)
    const old = await makeKey(nodes.slice(0, 4))
    // Nodes 3 and 4 are in both clusters.
    const rotated = await rotate({ drawId: 1, nodes: nodes.slice(2) })
    // The signing root of a sync message does not depend on its slot.
    const createMessage = (epoch: number) =>
      ({ type: 'sync-message', slot: toSlot(epoch * SLOTS_PER_EPOCH), head: filledRoot(7) }) as const
    const root = getMessageRoot(createMessage(0))
    const known = terms({ head: [toTerm(old, 0), toTerm(rotated, 20)], finalizedEpoch: 18 })

    const partial = (cluster: typeof old, position: number, epoch: number) => {
      const { signer } = cluster.nodes[position - 1] ?? assert.fail()
      signer.shares.updateTerms(known)
      return {
        index: position,
        signature: signer.shares.sign(dutyRequest(createMessage(epoch), { poolId: POOL, drawId: cluster.drawId })),
      }
    }

    const holds = (partials: readonly ReturnType<typeof partial>[]) =>
      verifySignature(old.groupKey, root, combinePartials(partials, partials.length))
    const [before, after] = [old, rotated].map((cluster, at) =>
      [1, 2, 3, 4].map((position) => partial(cluster, position, 19 + at)),
    )
    assert.ok(before !== undefined && after !== undefined)

    for (const without of [0, 1, 2, 3]) {
      assert.ok(holds(before.filter((_, at) => at !== without)))
      assert.ok(holds(after.filter((_, at) => at !== without)))
    }

    for (const mixed of [
      [0, 1],
      [0, 2],
      [2, 3],
    ]) {
      const mixedShares = before.map((oldShare, at) => (mixed.includes(at) ? (after[at] ?? oldShare) : oldShare))
      assert.ok(!holds(mixedShares.slice(0, 3)) || mixed.every((at) => at === 3), mixed.join())
    }

    for (const [at, { index, signature }] of after.entries())
      assert.ok(verifySignature(rotated.publicShares[at] ?? assert.fail(), root, signature), `${index}`)
  })
})

describe('createShareTerms', () => {
  it('lets the old share sign before the takeover, and the new one from the takeover on once it is finalized', async (test) => {
    const nodes = await createNodes(test, 8)
    const old = await makeKey(nodes.slice(0, 4))
    const rotated = await rotate({ drawId: 1, nodes: nodes.slice(4) })
    const before = old.nodes[0] ?? assert.fail()
    const after = rotated.nodes[0] ?? assert.fail()
    const first = [toTerm(old, 0)]
    const both = [toTerm(old, 0), toTerm(rotated, 20)]
    const updateTerms = (known: ReturnType<typeof terms>) =>
      [before, after].forEach((node) => void node.signer.shares.updateTerms(known))
    const states = (epoch: number) =>
      [findRefusal(before, attestationFor(0, epoch)), findRefusal(after, attestationFor(1, epoch))].map(
        (refusal) => refusal?.split(':')[0],
      )

    updateTerms(terms({ head: first, finalizedEpoch: 13 }))
    assert.deepEqual(states(15), [undefined, 'OTHER_TERM'])

    // Completed in epoch 15, not final.
    updateTerms(terms({ head: both, finalized: first, finalizedEpoch: 17 }))
    assert.deepEqual(states(19), [undefined, 'OTHER_TERM'])
    assert.deepEqual(states(20), ['OTHER_TERM', 'OTHER_TERM'])

    // Taken back by a reorganization.
    updateTerms(terms({ head: first, finalizedEpoch: 17 }))
    assert.deepEqual(states(20), [undefined, 'OTHER_TERM'])

    // Final, also after the takeover.
    updateTerms(terms({ head: both, finalizedEpoch: 18 }))
    assert.deepEqual(states(19), [undefined, 'OTHER_TERM'])
    assert.deepEqual(states(20), ['OTHER_TERM', undefined])
    assert.match(before.signer.shares.check(blockAt(0, 80)) ?? '', /^OTHER_TERM/)
    assert.equal(after.signer.shares.check(blockAt(1, 80)), undefined)
    assert.throws(() => before.signer.shares.sign(attestationFor(0, 20)), withCode('OTHER_TERM'))
    assert.throws(() => after.signer.shares.sign(blockAt(1, 79)), withCode('OTHER_TERM'))
    assert.throws(() => before.signer.shares.sign(randaoRequest(20, { poolId: POOL })), withCode('OTHER_TERM'))
  })

  it('restricts a member that has pledged to epochs close to finality until the rotation ends, also after a restart', async (test) => {
    const nodes = await createNodes(test, 8)
    const old = await makeKey(nodes.slice(0, 4))
    const to = { drawId: 1, nodes: nodes.slice(4) }
    const dealer = old.nodes[0] ?? assert.fail()
    const idle = old.nodes[1] ?? assert.fail()
    const context = toAttemptId(to)
    const joined = { ephemeral: filledRoot(1), joinKey: '0x', proofs: [], complaints: {} } as const
    const head = [toTerm(old, 0)]
    const open = 1
    dealer.signer.shares.updateTerms(terms({ head, finalizedEpoch: 10, open }))
    await dealer.signer.inner.ceremonyStates.save(context, joined)
    assert.equal(findRefusal(dealer, attestationFor(0, 15)), undefined, 'a join does not bind')

    await dealer.signer.inner.ceremonyStates.save(context, { ...joined, isPledged: true })
    // A result of epoch 9 takes over in epoch 13, one of epoch 10 in epoch 14. All blocks before epoch 10 are final.
    assert.equal(findRefusal(dealer, attestationFor(0, 13)), undefined)
    assert.match(findRefusal(dealer, attestationFor(0, 14)) ?? '', /^FINALITY_BEHIND/)

    await restart(dealer)
    assert.match(findRefusal(dealer, attestationFor(0, 13)) ?? '', /^FINALITY_BEHIND/, 'nothing is known yet')

    dealer.signer.shares.updateTerms(terms({ head, finalizedEpoch: 11, open }))
    assert.equal(findRefusal(dealer, attestationFor(0, 14)), undefined)
    assert.match(findRefusal(dealer, attestationFor(0, 15)) ?? '', /^FINALITY_BEHIND/)

    // A client that has fallen behind shows a state from before the draw.
    dealer.signer.shares.updateTerms(terms({ head, finalizedEpoch: 5 }))
    assert.match(findRefusal(dealer, attestationFor(0, 14)) ?? '', /^FINALITY_BEHIND/)

    // A member that has not signed the result goes on.
    idle.signer.shares.updateTerms(terms({ head, finalizedEpoch: 3, open }))
    assert.equal(findRefusal(idle, attestationFor(0, 16)), undefined)

    // It is final that the pool has no more ceremonies.
    dealer.signer.shares.updateTerms(terms({ head, finalizedEpoch: 11, isRetired: true }))
    assert.equal(findRefusal(dealer, attestationFor(0, 16)), undefined)

    // The workflow erases an attempt when it is final that it has no result.
    dealer.signer.shares.updateTerms(terms({ head, finalizedEpoch: 11, open }))
    assert.match(findRefusal(dealer, attestationFor(0, 16)) ?? '', /^FINALITY_BEHIND/)

    await dealer.signer.inner.ceremonyStates.erase(context)
    assert.equal(findRefusal(dealer, attestationFor(0, 16)), undefined)
  })

  it('sets a new cluster’s low watermark: source takeover − 2, target takeover − 1, and the slot before the takeover', async (test) => {
    const nodes = await createNodes(test, 6)
    const old = await makeKey(nodes.slice(0, 4))
    const rotated = await rotate({ drawId: 1, nodes: nodes.slice(2) })
    const both = rotated.nodes[0] ?? assert.fail()
    const fresh = rotated.nodes[3] ?? assert.fail()
    both.signer.shares.updateTerms(terms({ head: [toTerm(old, 0)], finalizedEpoch: 16 }))
    both.signer.shares.sign(attestationFor(0, 18))

    const known = terms({ head: [toTerm(old, 0), toTerm(rotated, 20)], finalizedEpoch: 18 })

    for (const node of [both, fresh]) {
      node.signer.shares.updateTerms(known)
      assert.match(findRefusal(node, attestationFor(1, 20, { source: 17 })) ?? '', /^SOURCE_TOO_OLD/)
      assert.equal(findRefusal(node, attestationFor(1, 20, { source: 18 })), undefined)
    }

    // The next cluster may sign 18 → 20, which would surround this one.
    const pending = attestationFor(0, 19, { source: 19 })
    assert.match(findRefusal(both, pending) ?? '', /^SOURCE_AFTER_TARGET/)
    assert.throws(() => both.signer.shares.sign(pending), { code: 'SOURCE_AFTER_TARGET' })

    // In both clusters: the old term's last duty may come after the new one's first, and no rule is broken by it.
    both.signer.shares.sign(attestationFor(1, 20, { source: 19 }))
    both.signer.shares.sign(attestationFor(0, 19, { source: 18 }))
    assert.match(findRefusal(both, attestationFor(0, 19, { source: 17, root: 3 })) ?? '', /^DOUBLE_VOTE/)

    // Also by the database alone, whatever becomes of the share.
    await restart(fresh)
    fresh.signer.shares.updateTerms(terms({ head: [{ ...toTerm(rotated, 20), from: 1 as never }], finalizedEpoch: 18 }))
    assert.match(findRefusal(fresh, attestationFor(1, 20, { source: 17 })) ?? '', /^SOURCE_TOO_OLD/)
    assert.match(findRefusal(fresh, attestationFor(1, 19, { source: 18 })) ?? '', /^TARGET_TOO_OLD/)
    assert.match(fresh.signer.shares.check(blockAt(1, 79)) ?? '', /^SLOT_TOO_OLD/)
    assert.equal(fresh.signer.shares.check(blockAt(1, 80)), undefined)
  })

  it('erases an old share once its end is finalized and past, and a new one if its rotation fails, without a trace', async (test) => {
    const nodes = await createNodes(test, 6)
    const old = await makeKey(nodes.slice(0, 4))
    const rotated = await rotate({ drawId: 1, nodes: nodes.slice(2) })
    const leaver = old.nodes[0] ?? assert.fail()
    const remaining = old.nodes[2] ?? assert.fail()
    const newcomer = rotated.nodes[3] ?? assert.fail()
    const copy = readFileSync(join(leaver.dataDir, 'signer', 'shares', 'pool-3-round-0.keystore.json'), 'utf8')
    const secret = await Keystore.parse(copy).decrypt(password)
    const both = [toTerm(old, 0), toTerm(rotated, 20)]
    const updateTerms = (known: ReturnType<typeof terms>) =>
      [leaver, remaining, newcomer].forEach((node) => void node.signer.shares.updateTerms(known))
    const held = () =>
      [leaver, remaining, newcomer].map(({ signer }) => signer.shares.pools().map(({ drawId }) => drawId))

    updateTerms(terms({ head: both, finalized: both.slice(0, 1), finalizedEpoch: 30 }))
    assert.deepEqual(held(), [[0], [0, 1], [1]], 'not final, however late')

    updateTerms(terms({ head: both, finalizedEpoch: 19 }))
    assert.deepEqual(held(), [[0], [0, 1], [1]], 'final, and the takeover to come')

    updateTerms(terms({ head: both, finalizedEpoch: 20 }))
    assert.deepEqual(held(), [[], [1], [1]])
    assert.deepEqual(listShareFiles(leaver.dataDir), [])
    assert.deepEqual(listShareFiles(remaining.dataDir), ['pool-3-round-1.json', 'pool-3-round-1.keystore.json'])

    for (const { dataDir, signer } of [leaver, remaining]) {
      signer.close()

      // Neither the secret nor a keystore of it is in any file.
      for (const file of readdirSync(dataDir, { recursive: true, withFileTypes: true })) {
        if (!file.isFile()) continue

        const bytes = readFileSync(join(file.parentPath, file.name))
        assert.ok(
          !bytes.includes(Buffer.from(secret)) && !bytes.includes(Buffer.from(secret).toString('hex')),
          file.name,
        )
        if (!file.name.endsWith('.keystore.json')) continue

        const opened = await Keystore.parse(bytes.toString('utf8')).decrypt(password)
        assert.notDeepEqual(opened, secret)
      }
    }

    leaver.signer = await openSigner({ dataDir: leaver.dataDir, password })
    remaining.signer = await openSigner({ dataDir: remaining.dataDir, password })
    assert.deepEqual(held(), [[], [1], [1]])
  })

  it('never signs with the share of a failed attempt, which is replaced or erased', async (test) => {
    const nodes = await createNodes(test, 6)
    const old = await makeKey(nodes.slice(0, 4))
    const next = nodes.slice(2)
    const first = await rotate({ drawId: 1, nodes: next })
    const member = next[0] ?? assert.fail()
    const absent = next[3] ?? assert.fail()
    const listDrawIds = (node: typeof member) =>
      node.signer.shares.pools().map(({ drawId, attempt }) => `${drawId}/${attempt}`)
    const head = [toTerm(old, 0)]
    member.signer.shares.updateTerms(terms({ head, finalizedEpoch: 30, open: 1 }))
    assert.deepEqual(listDrawIds(member), ['0/1', '1/1'], 'it may still be completed')

    // The same next cluster tries again, without the last member, which keeps the share of the first attempt.
    const second = await rotate({ drawId: 1, attempt: 2, nodes: next }, next.slice(0, 3))
    assert.deepEqual([listDrawIds(member), listDrawIds(absent)], [['0/1', '1/2'], ['1/1']])
    assert.notDeepEqual(second.publicShares, first.publicShares)

    await restart(member)

    const known = terms({ head: [toTerm(old, 0), toTerm(second, 40)], finalizedEpoch: 41 })
    for (const { signer } of [member, absent]) signer.shares.updateTerms(known)
    assert.deepEqual([listDrawIds(member), listDrawIds(absent)], [['1/2'], []])
    assert.equal(findRefusal(member, attestationFor(1, 41)), undefined)
    assert.match(findRefusal(absent, attestationFor(1, 41)) ?? '', /^UNKNOWN_POOL/)
  })

  it('erases a share if its pool must exit before the share could sign', async (test) => {
    const nodes = await createNodes(test, 6)
    const old = await makeKey(nodes.slice(0, 4))
    const { nodes: next } = await rotate({ drawId: 1, nodes: nodes.slice(2) })
    const member = next[0] ?? assert.fail()
    member.signer.shares.updateTerms(terms({ head: [toTerm(old, 0)], finalizedEpoch: 30, isRetired: true }))

    const held = () => member.signer.shares.pools().map(({ drawId }) => drawId)
    assert.deepEqual(held(), [0])
    assert.equal(findRefusal(member, attestationFor(0, 31)), undefined)
  })

  it('erases a share that is older than both known terms, however long the node was offline', async (test) => {
    const nodes = await createNodes(test, 4)
    await makeKey(nodes)

    const second = await rotate({ drawId: 1, nodes })
    const third = await rotate({ drawId: 2, nodes })
    const [node] = nodes
    assert.ok(node)

    const held = () => node.signer.shares.pools().map(({ drawId }) => drawId)
    assert.deepEqual(held(), [0, 1, 2])

    node.signer.shares.updateTerms(terms({ head: [toTerm(second, 20), toTerm(third, 40)], finalizedEpoch: 38 }))
    assert.deepEqual(held(), [1, 2])

    // Never three clusters for one epoch: each has its own.
    const signers = (epoch: number) =>
      [0, 1, 2].filter((drawId) => findRefusal(node, attestationFor(drawId, epoch)) === undefined)
    assert.deepEqual([39, 40].map(signers), [[1], [2]])
  })

  it('finishes an erasure that a crash interrupted when the signer is opened', async (test) => {
    const nodes = await createNodes(test, 4)
    await makeKey(nodes)

    const [node] = nodes
    assert.ok(node)

    const dir = join(node.dataDir, 'signer', 'shares')
    node.signer.close()
    // As the first step of an erasure leaves it.
    renameSync(join(dir, 'pool-3-round-0.json'), join(dir, 'pool-3-round-0.over'))
    node.signer = await openSigner({ dataDir: node.dataDir, password })
    assert.deepEqual(node.signer.shares.pools(), [])
    assert.ok(!existsSync(join(dir, 'pool-3-round-0.keystore.json')))
    assert.deepEqual(listShareFiles(node.dataDir), [])
  })
})
