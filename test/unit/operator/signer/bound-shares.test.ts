import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { Gwei, Hex, PoolId, Slot } from '#common/ids.ts'
import { computeBoundDeposit } from '#operator/protocol/bls/deposit.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { openSigner } from '#operator/signer/open.ts'
import { attestationRequest, blockRequest, getRequestRoot, randaoRequest } from '#test/support/duty-messages.ts'
import {
  bound,
  deposited,
  filledRoot,
  newSigner,
  password,
  withCode,
  withShare,
} from '#test/support/operator/signer.ts'
import { DOMAIN } from '#test/support/simulation/deposit/chain.ts'

const POOL = { poolId: 1 as PoolId, drawId: 0 }
const OTHER_TWEAK: Hex = `0x${'29'.repeat(32)}`
const WAITING = { stage: 'requested', tweak: undefined } as const
const CHAIN = { genesisValidatorsRoot: filledRoot(9), slot: 9_000 as Slot, slotsPerEpoch: 32 }
const deposit = { ...POOL, parentHash: filledRoot(1), depositRoot: filledRoot(2), amount: 2_048_000_000_000n as Gwei }
const attestation = (mark: number, target = 5) => attestationRequest(4, target, { mark })
const block = (mark: number) => blockRequest(160, { mark })

/** Returns an open signer with the share of pool 1. It knows nothing of the chain yet. */
async function member(test: TestContext) {
  const { dataDir, signer: empty } = await newSigner(test)
  empty.close()

  const groupKey = await withShare(dataDir)
  const signer = await openSigner({ dataDir, password })
  const close = test.mock.fn(signer.close)
  test.after(() => close.mock.callCount() > 0 || close())
  return { ...signer, close, dataDir, groupKey }
}

describe('tweaked shares', () => {
  it('sign no duty before the deposit, and then for the bound key alone', async (test) => {
    const { shares, groupKey } = await member(test)
    assert.throws(() => shares.sign(randaoRequest(5)), withCode('NOT_DEPOSITED'))

    shares.updateTerms(deposited(WAITING))
    assert.match(shares.check(attestation(1)) ?? '', /^NOT_DEPOSITED/)
    assert.throws(() => shares.sign(block(2)), withCode('NOT_DEPOSITED'))

    shares.updateTerms(deposited())

    for (const request of [randaoRequest(5), block(1), attestation(1)]) {
      assert.deepEqual(
        [bound(groupKey), groupKey].map((key) => verifySignature(key, getRequestRoot(request), shares.sign(request))),
        [true, false],
      )
    }

    assert.equal(shares.pools()[0]?.groupKey, groupKey)
  })

  it('follow a reorganization of the deposit, and the records of the first tweak still count', async (test) => {
    const { shares, groupKey, interchange } = await member(test)
    shares.updateTerms(deposited())
    shares.sign(attestation(1))
    shares.sign(block(1))
    shares.updateTerms(deposited({ tweak: OTHER_TWEAK }))
    assert.throws(() => shares.sign(attestation(2)), withCode('DOUBLE_VOTE'))
    assert.throws(() => shares.sign(block(2)), withCode('DOUBLE_BLOCK'))

    const key = bound(groupKey, OTHER_TWEAK)
    assert.ok(verifySignature(key, getRequestRoot(attestation(1)), shares.sign(attestation(1))))
    assert.deepEqual(
      JSON.parse(interchange.export(filledRoot(9))).data.map(({ pubkey }: { pubkey: string }) => pubkey),
      [key],
    )
  })

  for (const phase of ['before', 'after']) {
    it(`obey records that name the validator, imported ${phase} the signer has seen the deposit`, async (test) => {
      const from = await member(test)
      const to = await member(test)
      from.shares.updateTerms(deposited())
      from.shares.sign(attestation(1, 6))
      from.shares.sign(block(1))

      const file = from.interchange.export(filledRoot(9))
      assert.ok(file.includes(bound(from.groupKey)) && !file.includes(from.groupKey))

      if (phase === 'after') to.shares.updateTerms(deposited())
      to.interchange.import(file, CHAIN)
      to.shares.updateTerms(deposited())
      assert.throws(() => to.shares.sign(attestation(2, 6)), withCode('DOUBLE_VOTE'))
      assert.throws(() => to.shares.sign(attestation(2, 5)), withCode('TARGET_TOO_OLD'))
      assert.throws(() => to.shares.sign(block(2)), withCode('DOUBLE_BLOCK'))

      to.close()

      // The command that exports knows no chain.
      const offline = await openSigner({ dataDir: to.dataDir, password })
      test.after(offline.close)
      assert.equal(offline.interchange.export(filledRoot(9)), file)
    })
  }

  for (const stage of ['expired', 'closed'] as const) {
    it(`are erased once it is final that their pool has ${stage}`, async (test) => {
      const { shares } = await member(test)
      // A pool can expire before its key is registered.
      const over = deposited({
        stage,
        clusterStage: 'retired',
        ...(stage === 'expired' && { terms: [], tweak: undefined }),
      })
      shares.updateTerms({ ...over, finalized: deposited(WAITING).finalized })
      assert.equal(shares.pools().length, 1)

      shares.updateTerms(over)
      assert.deepEqual(shares.pools(), [])
    })
  }
})

describe('the signature of a deposit', () => {
  it('is for the key that the parent block determines, and for the deployment’s withdrawal credentials', async (test) => {
    const { shares, groupKey } = await member(test)
    assert.throws(() => shares.signDeposit(deposit), withCode('NOT_WAITING'))

    shares.updateTerms(deposited(WAITING))

    const { publicKey, signingRoot } = computeBoundDeposit(DOMAIN, groupKey, deposit)
    assert.ok(verifySignature(publicKey, signingRoot, shares.signDeposit(deposit)))
  })

  it('is refused before the key is finalized, after the deposit, and for another draw', async (test) => {
    const { shares } = await member(test)

    for (const known of [
      { ...deposited(WAITING), finalized: deposited({ ...WAITING, terms: [] }).finalized },
      deposited(),
    ]) {
      shares.updateTerms(known)
      assert.throws(() => shares.signDeposit(deposit), withCode('NOT_WAITING'))
    }

    shares.updateTerms(deposited(WAITING))
    assert.throws(() => shares.signDeposit({ ...deposit, drawId: 1 }), withCode('NOT_WAITING'))
  })
})
