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

/**
 * Delivers the partial signatures of members 1 to 16 in that order, with real keys. The first 11 make the group
 * signature. The other five are late, and are verified only to credit their members for their pay.
 * @param forged What some members send in place of their valid signature, by member index.
 */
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
    uncredited: pool.members.flatMap((producer, at) => (signers.includes(producer) ? [] : [at + 1])),
    blamed: lines.map(({ data }) => data.member),
    singleVerifications: scheme.verify.mock.callCount(),
    batchVerifications: scheme.verifyEach.mock.callCount(),
  }
}

describe('the five late partial signatures of a cluster of 16', () => {
  it('are all credited after one batch verification, in addition to that of the group signature', async (t) => {
    const { uncredited, blamed, singleVerifications, batchVerifications } = await collect(t)

    assert.deepEqual(uncredited, [])
    assert.deepEqual(blamed, [])
    assert.equal(singleVerifications, 1)
    assert.equal(batchVerifications, 1)
  })

  /** Returns a member's valid signature plus a point. */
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
    it(`are credited only to the honest members, and each forger is blamed, if they include ${name}`, async (t) => {
      const forgers = Object.keys(forged).map(Number)

      const { uncredited, blamed } = await collect(t, forged)

      assert.deepEqual(uncredited, forgers)
      assert.deepEqual(blamed, forgers)
    })
  }
})
