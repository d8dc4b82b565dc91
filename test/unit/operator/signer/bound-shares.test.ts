// A validator's key is the "bound key": the cluster's group key plus a tweak, which the pool's deposit determines
// (docs/bound-key.md). The signer learns what the chain says about a pool through `updateTerms`.
import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { Gwei, Hex, PoolId, Slot } from '#common/ids.ts'
import { computeBoundDeposit } from '#operator/protocol/bls/deposit.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { createSigner, openSigner } from '#operator/signer/open.ts'
import { attestationRequest, blockRequest, getRequestRoot, randaoRequest } from '#test/support/duty-messages.ts'
import {
  bound,
  createTempDir,
  deposited,
  filledRoot,
  password,
  scryptCost,
  withShare,
} from '#test/support/operator/signer.ts'
import { DOMAIN } from '#test/support/simulation/deposit/chain.ts'

const GENESIS_ROOT = filledRoot(9)
const OTHER_TWEAK: Hex = `0x${'29'.repeat(32)}`
// `deposited` returns a finalized chain on which pool 1 has deposited, with the given changes to the pool.
const BEFORE_DEPOSIT = deposited({ stage: 'requested', tweak: undefined })
const AFTER_DEPOSIT = deposited()

// A request with another `mark` has different content for the same epochs or slot.
const attestation = attestationRequest(4, 6)
const conflictingAttestation = attestationRequest(4, 6, { mark: 2 })
const block = blockRequest(160)
const conflictingBlock = blockRequest(160, { mark: 2 })

/** Opens a signer that knows nothing of the chain yet. Its share is pool 1's only one, so it makes whole signatures. */
async function openWithShare(test: TestContext) {
  const dataDir = createTempDir(test)
  await createSigner({ dataDir, password, scryptCost })

  const groupKey = await withShare(dataDir)
  const signer = await openSigner({ dataDir, password })
  const close = test.mock.fn(signer.close)
  test.after(() => close.mock.callCount() > 0 || close())
  return { ...signer, close, dataDir, groupKey }
}

const listPublicKeys = (interchangeFile: string): readonly string[] =>
  JSON.parse(interchangeFile).data.map(({ pubkey }: { pubkey: string }) => pubkey)

describe('a share before its pool’s deposit', () => {
  it('signs no duty until the signer has read the chain', async (test) => {
    const { shares } = await openWithShare(test)

    assert.throws(() => shares.sign(randaoRequest(5)), { code: 'NOT_DEPOSITED' })
  })

  it('signs no duty while the chain shows no deposit', async (test) => {
    const { shares } = await openWithShare(test)

    shares.updateTerms(BEFORE_DEPOSIT)

    assert.match(shares.check(attestation) ?? '', /^NOT_DEPOSITED/)
    assert.throws(() => shares.sign(block), { code: 'NOT_DEPOSITED' })
  })

  it('does not record a block that it refuses, so it can sign another for that slot later', async (test) => {
    const { shares } = await openWithShare(test)
    shares.updateTerms(BEFORE_DEPOSIT)
    assert.throws(() => shares.sign(block), { code: 'NOT_DEPOSITED' })

    shares.updateTerms(AFTER_DEPOSIT)

    assert.doesNotThrow(() => shares.sign(conflictingBlock))
  })
})

describe('a share after its pool’s deposit', () => {
  for (const [duty, request] of Object.entries({
    'a RANDAO reveal': randaoRequest(5),
    'a block': block,
    'an attestation': attestation,
  })) {
    it(`signs ${duty} for the bound key, not for the group key`, async (test) => {
      const { shares, groupKey } = await openWithShare(test)
      shares.updateTerms(AFTER_DEPOSIT)

      const signature = shares.sign(request)

      assert.equal(verifySignature(bound(groupKey), getRequestRoot(request), signature), true)
      assert.equal(verifySignature(groupKey, getRequestRoot(request), signature), false)
    })
  }

  it('is still listed under the group key', async (test) => {
    const { shares, groupKey } = await openWithShare(test)
    shares.updateTerms(AFTER_DEPOSIT)

    shares.sign(attestation)

    assert.equal(shares.pools()[0]?.groupKey, groupKey)
  })

  it('exports its slashing protection records under the bound key only', async (test) => {
    const { shares, groupKey, interchange } = await openWithShare(test)
    shares.updateTerms(AFTER_DEPOSIT)
    shares.sign(attestation)

    const file = interchange.export(GENESIS_ROOT)

    assert.deepEqual(listPublicKeys(file), [bound(groupKey)])
    assert.ok(!file.includes(groupKey))
  })
})

describe('a share after a reorg has changed the deposit’s tweak', () => {
  /** Signs `attestation` and `block` with the first tweak, and then sees the reorg. */
  async function openAfterReorg(test: TestContext) {
    const signer = await openWithShare(test)
    signer.shares.updateTerms(AFTER_DEPOSIT)
    signer.shares.sign(attestation)
    signer.shares.sign(block)
    signer.shares.updateTerms(deposited({ tweak: OTHER_TWEAK }))
    return { ...signer, newBoundKey: bound(signer.groupKey, OTHER_TWEAK) }
  }

  it('signs for the new bound key', async (test) => {
    const { shares, newBoundKey } = await openAfterReorg(test)

    const signature = shares.sign(attestation)

    assert.ok(verifySignature(newBoundKey, getRequestRoot(attestation), signature))
  })

  it('refuses what conflicts with its signatures from before the reorg', async (test) => {
    const { shares } = await openAfterReorg(test)

    assert.throws(() => shares.sign(conflictingAttestation), { code: 'DOUBLE_VOTE' })
    assert.throws(() => shares.sign(conflictingBlock), { code: 'DOUBLE_BLOCK' })
  })

  it('exports its records under the new bound key only', async (test) => {
    const { interchange, newBoundKey } = await openAfterReorg(test)

    assert.deepEqual(listPublicKeys(interchange.export(GENESIS_ROOT)), [newBoundKey])
  })
})

for (const when of ['before', 'after']) {
  describe(`a signer that imports records of the bound key ${when} it sees the deposit`, () => {
    /** Imports another signer's records of `attestation` (epochs 4 → 6) and `block`. */
    async function openWithImport(test: TestContext) {
      const exporter = await openWithShare(test)
      exporter.shares.updateTerms(AFTER_DEPOSIT)
      exporter.shares.sign(attestation)
      exporter.shares.sign(block)

      const file = exporter.interchange.export(GENESIS_ROOT)
      const importer = await openWithShare(test)
      if (when === 'after') importer.shares.updateTerms(AFTER_DEPOSIT)
      importer.interchange.import(file, { genesisValidatorsRoot: GENESIS_ROOT, slot: 9_000 as Slot, slotsPerEpoch: 32 })
      importer.shares.updateTerms(AFTER_DEPOSIT)
      return { importer, file }
    }

    it('refuses what the imported records forbid', async (test) => {
      const { importer } = await openWithImport(test)
      const earlierAttestation = attestationRequest(4, 5)

      assert.throws(() => importer.shares.sign(conflictingAttestation), { code: 'DOUBLE_VOTE' })
      assert.throws(() => importer.shares.sign(earlierAttestation), { code: 'TARGET_TOO_OLD' })
      assert.throws(() => importer.shares.sign(conflictingBlock), { code: 'DOUBLE_BLOCK' })
    })

    it('exports the same file after a restart, without reading the chain', async (test) => {
      const { importer, file } = await openWithImport(test)
      importer.close()

      const offline = await openSigner({ dataDir: importer.dataDir, password })
      test.after(offline.close)

      assert.equal(offline.interchange.export(GENESIS_ROOT), file)
    })
  })
}

describe('the share of a pool that has ended', () => {
  for (const [ending, ended] of Object.entries({
    'expired before its key was registered': deposited({
      stage: 'expired',
      clusterStage: 'retired',
      terms: [],
      tweak: undefined,
    }),
    closed: deposited({ stage: 'closed', clusterStage: 'retired' }),
  })) {
    it(`is kept while only the head shows that the pool has ${ending}`, async (test) => {
      const { shares } = await openWithShare(test)

      shares.updateTerms({ ...ended, finalized: BEFORE_DEPOSIT.finalized })

      assert.equal(shares.pools().length, 1)
    })

    it(`is erased once the finalized chain shows that the pool has ${ending}`, async (test) => {
      const { shares } = await openWithShare(test)

      shares.updateTerms(ended)

      assert.deepEqual(shares.pools(), [])
    })
  }
})

describe('signDeposit', () => {
  const deposit = {
    poolId: 1 as PoolId,
    drawId: 0,
    parentHash: filledRoot(1),
    depositRoot: filledRoot(2),
    amount: 2_048_000_000_000n as Gwei,
  }

  it('signs for the key that the parent block determines, with the deployment’s withdrawal credentials', async (test) => {
    const { shares, groupKey } = await openWithShare(test)
    shares.updateTerms(BEFORE_DEPOSIT)

    const signature = shares.signDeposit(deposit)

    const expected = computeBoundDeposit(DOMAIN, groupKey, deposit)
    assert.ok(verifySignature(expected.publicKey, expected.signingRoot, signature))
  })

  it('refuses until the signer has read the chain', async (test) => {
    const { shares } = await openWithShare(test)

    assert.throws(() => shares.signDeposit(deposit), { code: 'NOT_WAITING' })
  })

  it('refuses until the pool’s key is finalized', async (test) => {
    const { shares } = await openWithShare(test)
    const withoutKey = deposited({ stage: 'requested', tweak: undefined, terms: [] })

    shares.updateTerms({ ...BEFORE_DEPOSIT, finalized: withoutKey.finalized })

    assert.throws(() => shares.signDeposit(deposit), { code: 'NOT_WAITING' })
  })

  it('refuses once the pool has deposited', async (test) => {
    const { shares } = await openWithShare(test)

    shares.updateTerms(AFTER_DEPOSIT)

    assert.throws(() => shares.signDeposit(deposit), { code: 'NOT_WAITING' })
  })

  it('refuses a deposit for a different draw from that of its share', async (test) => {
    const { shares } = await openWithShare(test)
    shares.updateTerms(BEFORE_DEPOSIT)

    assert.throws(() => shares.signDeposit({ ...deposit, drawId: 1 }), { code: 'NOT_WAITING' })
  })
})
