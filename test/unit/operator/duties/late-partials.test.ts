import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { PartialSignature } from '#common/ids.ts'
import { Partials } from '#operator/duties/partials.ts'
import { verifyDutySignature } from '#operator/protocol/bls/duty-signatures.ts'
import { verifyEach } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { signDutyWith } from '#operator/signer/keys/signing-key.ts'
import { NobleG2, signatureOutsideSubgroup } from '#test/support/operator/bls.ts'
import {
  attestationDuty,
  member,
  recordingLog,
  recordingNetwork,
  root,
  TestClock,
  testPool,
} from '#test/support/operator/duties.ts'
import { createDealerKey } from '#test/support/simulation/deposit/run.ts'

const { groupKey, publicShares, secrets } = createDealerKey(16)
const pool = { ...testPool(1, 16).pool, publicKey: groupKey, publicShares }
const ROOT = root('root')
const sign = (index: number, signed = ROOT): PartialSignature =>
  signDutyWith(secrets[index - 1] ?? assert.fail(), signed)
const toPartial = (point: typeof NobleG2.BASE) => `0x${point.toHex(false)}` as PartialSignature

/** Has all members sign in the order of their indices, with real keys. So the members from 12 on are late. */
async function collect(t: TestContext, forged: Readonly<Record<number, string>> = {}) {
  const clock = new TestClock()
  const { log, lines } = recordingLog()
  const scheme = { combine: combinePartials, verify: t.mock.fn(verifyDutySignature), verifyEach: t.mock.fn(verifyEach) }
  let signers: readonly number[] = []
  const partials = new Partials({
    clock,
    log,
    scheme,
    sender: recordingNetwork().sender,
    metrics: { doubleVoteSuspected() {} },
    resendMs: 100,
    maxResendMs: 100,
    graceMs: 1_000,
    participationObserver: {
      onSigned(_, members) {
        signers = members
      },
    },
  })
  const duty = attestationDuty(pool)
  partials.share(duty, { root: ROOT, partial: sign(1) }, t.signal)

  for (let index = 2; index <= 16; index++) {
    const signature = (forged[index] ?? sign(index)) as PartialSignature
    partials.receive(duty, member(index), { root: ROOT, signature, wanted: false })
  }

  await clock.advanceTo(1_000)
  return {
    uncounted: pool.members.flatMap((producer, at) => (signers.includes(producer) ? [] : [at + 1])),
    blamed: lines.map(({ data }) => data.member),
    calls: [scheme.verify.mock.callCount(), scheme.verifyEach.mock.callCount()],
  }
}

describe('the five late partial signatures of a cluster of 16', () => {
  it('are verified as one batch, beside the group signature', async (t) => {
    assert.deepEqual(await collect(t), { uncounted: [], blamed: [], calls: [1, 1] })
  })

  const shift = (index: number, by: typeof NobleG2.BASE) => toPartial(NobleG2.fromHex(sign(index).slice(2)).add(by))
  const FORGERIES: Readonly<Record<string, Readonly<Record<number, string>>>> = {
    'a signature of another root': { 13: sign(13, root('other')) },
    'another member’s signature': { 13: sign(14) },
    'bytes that are no point': { 13: `0x${'13'.repeat(192)}` },
    'the point at infinity': { 13: `0x40${'00'.repeat(191)}` },
    'a point outside the subgroup': { 13: signatureOutsideSubgroup() },
    'two forgeries that cancel out in a sum': { 13: shift(13, NobleG2.BASE), 16: shift(16, NobleG2.BASE.negate()) },
  }

  for (const [name, forged] of Object.entries(FORGERIES)) {
    it(`count for the honest members alone, beside ${name}`, async (t) => {
      const { uncounted, blamed } = await collect(t, forged)
      const forgers = Object.keys(forged).map(Number)
      assert.deepEqual(uncounted, forgers)
      assert.deepEqual(blamed, forgers)
    })
  }
})
