import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { EcdsaSignature, Epoch, MemberIndex, PoolId } from '../../../../client/ids.ts'
import { agreedAttendance, type Envelope, type PaySigner, SheetTalk } from '../../../../operator/pay/sheet.ts'
import { FULL, type PayMessage, type Seen } from '../../../../operator/protocol/messages/pay.ts'

const period = { poolId: 1 as PoolId, since: 10 as Epoch, until: 42 as Epoch }
const place = (at: number): MemberIndex => at as MemberIndex
const all = [FULL, FULL, FULL, FULL]

const signatureOf = (kind: string, attendance: readonly number[], by: number): EcdsaSignature =>
  `0x${[kind, attendance, by].join()}` as EcdsaSignature
const seenBy = (by: number, attendance: readonly number[] = all): Seen => ({
  place: place(by),
  attendance,
  signature: signatureOf('seen', attendance, by),
})
const proposal = (...seen: readonly Seen[]): PayMessage => ({ period, kind: 'proposal', seen })

function talkOf(self: number, { size = 4, attendance = all as readonly number[] } = {}) {
  let signed = 0
  let verified = 0
  const signer: PaySigner = {
    sign(kind, of) {
      signed++
      return signatureOf(kind, of, self)
    },
    verify(kind, of, { by, signature }) {
      verified++
      return signature === signatureOf(kind, of, by)
    },
  }
  const talk = new SheetTalk({ period, size, self: place(self), attendance, signer })
  return { talk, signed: () => signed, verified: () => verified }
}

const told = (envelopes: readonly Envelope[]) =>
  envelopes.map(({ to, message }) => [
    to,
    message.kind,
    message.kind === 'signed' ? message.attendance : message.seen.map((one) => one.place),
  ])

describe('a pay sheet', () => {
  it('has for each member the t-th lowest of what members saw, what is missing counting as full', () => {
    const seen = [
      [FULL, 9_000, 50, 0],
      [9_500, FULL, 100, 0],
      [9_400, 9_100, FULL, 0],
      [0, 0, 0, FULL],
    ].map((attendance) => ({ attendance }))
    // One liar of four slanders the others, and lowers nobody below what honest members saw.
    assert.deepEqual(agreedAttendance(seen, 4), [9_500, 9_100, 100, 0])
    assert.deepEqual(agreedAttendance(seen.slice(0, 3), 4), [FULL, FULL, FULL, 0])
    assert.deepEqual(agreedAttendance([], 4), all)
  })

  it('is signed when it follows from what t members saw, and complete with t signatures', () => {
    const { talk } = talkOf(1, { attendance: [FULL, FULL, FULL, 0] })
    const views = [seenBy(1, [FULL, FULL, FULL, 0]), seenBy(2, [FULL, FULL, FULL, 10]), seenBy(3, [FULL, FULL, FULL, 20])]
    const sheet = [FULL, FULL, FULL, 20]
    assert.deepEqual(told(talk.receive(place(2), proposal(...views))), [['all', 'signed', sheet]])
    assert.equal(talk.complete(), undefined)
    for (const by of [3, 4]) {
      assert.equal(talk.complete(), undefined)
      talk.receive(place(by), { period, kind: 'signed', attendance: sheet, signature: signatureOf('sheet', sheet, by) })
    }
    assert.deepEqual(talk.complete(), {
      attendance: sheet,
      signatures: [1, 3, 4].map((by) => ({ place: by, signature: signatureOf('sheet', sheet, by) })),
    })
  })

  it('is not signed when the proposal leaves out what this member knows: it answers with that', () => {
    const { talk, signed } = talkOf(1)
    talk.receive(place(4), { period, kind: 'seen', seen: [seenBy(4)] })
    const before = signed()
    assert.deepEqual(told(talk.receive(place(2), proposal(seenBy(1), seenBy(2), seenBy(3)))), [[2, 'seen', [4]]])
    assert.deepEqual(told(talk.receive(place(2), proposal(seenBy(2), seenBy(3), seenBy(4)))), [[2, 'seen', [1]]])
    assert.equal(signed(), before)
  })

  it('is not signed for fewer than t observations, nor for one that is forged or of another cluster', () => {
    const { talk } = talkOf(1)
    assert.deepEqual(talk.receive(place(2), proposal(seenBy(1), seenBy(2))), [])
    const forged = { ...seenBy(3), signature: signatureOf('seen', all, 2) }
    assert.deepEqual(talk.receive(place(2), proposal(seenBy(1), seenBy(2), forged)), [])
    assert.deepEqual(talk.receive(place(2), proposal(seenBy(1), seenBy(2), seenBy(3, [FULL]))), [])
    assert.deepEqual(talk.receive(place(2), proposal(seenBy(1), seenBy(2), seenBy(5))), [])
    // Nothing of that was kept.
    assert.deepEqual(told(talk.propose()), [['all', 'proposal', [1, 2]]])
  })

  it('counts no signature of another member, of another sheet, or of a short one', () => {
    const { talk } = talkOf(1)
    talk.receive(place(2), proposal(seenBy(1), seenBy(2), seenBy(3)))
    const signedBy = (by: number, attendance: readonly number[], signature = signatureOf('sheet', attendance, by)): PayMessage => ({
      ...{ period, kind: 'signed', attendance },
      signature,
    })
    talk.receive(place(2), signedBy(2, all, signatureOf('sheet', all, 3)))
    talk.receive(place(3), signedBy(3, [FULL]))
    talk.receive(place(4), signedBy(4, [0, 0, 0, FULL]))
    assert.equal(talk.complete(), undefined)
  })

  it('costs a bounded number of signatures and checks, whatever one member sends', () => {
    const wide = (value: number) => Array.from({ length: 7 }, () => value)
    const { talk, signed, verified } = talkOf(1, { size: 7, attendance: wide(0) })
    const honest = [1, 3, 4, 5].map((by) => seenBy(by, wide(0)))
    talk.receive(place(3), { period, kind: 'seen', seen: honest })
    const [signedBefore, verifiedBefore] = [signed(), verified()]
    for (let block = 0; block < 100; block++) {
      talk.nextBlock()
      // The member has seen something else each time, and another sheet follows from it.
      for (let i = 0; i < 50; i++) {
        const seen = [...honest, seenBy(2, wide(block * 50 + i))].sort((a, b) => a.place - b.place)
        talk.receive(place(2), proposal(...seen))
      }
    }
    assert.ok(signed() - signedBefore > 1)
    assert.ok(signed() - signedBefore <= 8, `${signed() - signedBefore} signatures`)
    assert.ok(verified() - verifiedBefore <= 100 * 8, `${verified() - verifiedBefore} checks`)
  })
})
