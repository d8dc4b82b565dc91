import type { PublicKey } from '#common/ids.ts'
import { SlashingProtectionError } from '../errors.ts'
import type { ProtectionDatabase } from './database.ts'
import { assertIntegers } from './integers.ts'
import type { Reservations } from './reservations.ts'
import {
  checkProposal,
  checkVote,
  isAboveAllRecords,
  type LowWatermark,
  type Proposal,
  type Verdict,
  type Vote,
} from './slashing-rule.ts'

/**
 * `publicKey` is the group key P that the cluster has generated, never the validator's key, which is P plus a public
 * tweak. `createValidatorKeys` explains why.
 */
type ByGroupKey = { readonly publicKey: PublicKey }
export type SignedAttestation = ByGroupKey & Vote
export type SignedBlock = ByGroupKey & Proposal

/** For how many epochs attestations are kept: two days on mainnet. `prune` replaces older ones by a low watermark. */
const EPOCHS_KEPT = 512
const EPOCHS_PER_PRUNE = 256

export type SlashingProtection = ReturnType<typeof createSlashingProtection>

/** Stores the signed attestations and blocks (EIP-3076). The rules that check them are in `slashing-rule.ts`. */
export function createSlashingProtection(
  database: ProtectionDatabase,
  reservations: Pick<Reservations, 'coversAttestation'>,
) {
  const selectVotes = database.prepare(
    'SELECT source_epoch AS sourceEpoch, target_epoch AS targetEpoch, signing_root AS signingRoot FROM attestations WHERE public_key = ?',
  )
  const selectProposals = database.prepare(
    'SELECT slot, signing_root AS signingRoot FROM blocks WHERE public_key = ? AND slot >= ?',
  )
  const selectMinTarget = database.prepare('SELECT min(target_epoch) AS target FROM attestations WHERE public_key = ?')
  const selectWatermark = database.prepare('SELECT source_epoch, target_epoch, slot FROM floors WHERE public_key = ?')
  const selectMaxEpochs = database.prepare(
    'SELECT max(source_epoch) AS source, (SELECT max(target_epoch) FROM attestations WHERE public_key = ?1) AS target FROM attestations WHERE public_key = ?1',
  )
  const keyAfter = database.prepare('SELECT min(public_key) AS key FROM attestations WHERE public_key > ?')
  const oldAttestations = database.prepare(
    'SELECT max(source_epoch) AS source, max(target_epoch) AS target FROM attestations WHERE public_key = ? AND target_epoch <= ?',
  )
  const dropAttestations = database.prepare('DELETE FROM attestations WHERE public_key = ? AND target_epoch <= ?')
  const insertAttestation = database.prepare('INSERT INTO attestations VALUES (?, ?, ?, ?)')
  const insertBlock = database.prepare('INSERT INTO blocks VALUES (?, ?, ?)')
  const raise = database.prepare(
    `INSERT INTO floors VALUES (?, ?, ?, ?) ON CONFLICT (public_key) DO UPDATE SET source_epoch = max(source_epoch, excluded.source_epoch),
     target_epoch = max(target_epoch, excluded.target_epoch), slot = max(slot, excluded.slot)`,
  )

  const readWatermark = (publicKey: PublicKey): LowWatermark => {
    const row = selectWatermark.get(publicKey)
    return {
      sourceEpoch: Number(row?.source_epoch ?? -1),
      targetEpoch: Number(row?.target_epoch ?? -1),
      slot: Number(row?.slot ?? -1),
    }
  }

  // A cache of each key's highest recorded epochs. An attestation above them needs no query. The cache cannot go stale,
  // because only this process writes records.
  const highestByKey = new Map<PublicKey, Omit<LowWatermark, 'slot'>>()

  const getHighest = (publicKey: PublicKey): Omit<LowWatermark, 'slot'> => {
    const cached = highestByKey.get(publicKey)
    if (cached !== undefined) return cached

    const row = selectMaxEpochs.get(publicKey)
    const watermark = readWatermark(publicKey)
    const highest = {
      sourceEpoch: Math.max(watermark.sourceEpoch, Number(row?.source ?? -1)),
      targetEpoch: Math.max(watermark.targetEpoch, Number(row?.target ?? -1)),
    }
    highestByKey.set(publicKey, highest)
    return highest
  }

  /** The key that `prune` handled last. */
  let lastPrunedKey = ''

  const checkAttestation = (attestation: SignedAttestation): Verdict => {
    const { publicKey } = attestation
    if (isAboveAllRecords(attestation, getHighest(publicKey))) return { kind: 'new' }
    return checkVote(attestation, selectVotes.all(publicKey) as unknown as readonly Vote[], readWatermark(publicKey))
  }

  const checkBlock = (block: SignedBlock): Verdict =>
    checkProposal(
      block,
      selectProposals.all(block.publicKey, block.slot) as unknown as readonly Proposal[],
      readWatermark(block.publicKey),
    )

  return {
    checkAttestation,
    checkBlock,
    /**
     * Records a signature before it is made.
     * @throws SlashingProtectionError. Nothing is recorded then.
     */
    recordAttestation(attestation: SignedAttestation) {
      assertIntegers(attestation.sourceEpoch, attestation.targetEpoch)

      const verdict = checkAttestation(attestation)
      if (verdict.kind === 'refused') throw new SlashingProtectionError(verdict.rule, verdict.reason)
      if (verdict.kind === 'repeat') return database.assertDiskHealthy()

      const { publicKey, sourceEpoch, targetEpoch, signingRoot } = attestation
      // No fsync is needed within the epochs that the signer has reserved on disk ahead of time (reservations.ts).
      const durability = reservations.coversAttestation(attestation) ? 'written' : 'synced'
      database.record(() => insertAttestation.run(publicKey, targetEpoch, sourceEpoch, signingRoot), durability)

      const highest = getHighest(publicKey)
      highestByKey.set(publicKey, {
        sourceEpoch: Math.max(highest.sourceEpoch, sourceEpoch),
        targetEpoch: Math.max(highest.targetEpoch, targetEpoch),
      })
    },
    /** Like `recordAttestation`, for a block. Its record is always synced. */
    recordBlock(block: SignedBlock) {
      assertIntegers(block.slot)

      const verdict = checkBlock(block)
      if (verdict.kind === 'refused') throw new SlashingProtectionError(verdict.rule, verdict.reason)
      if (verdict.kind === 'repeat') return database.assertDiskHealthy()
      database.record(() => insertBlock.run(block.publicKey, block.slot, block.signingRoot))
    },
    /** Raises a key's low watermark. Never lowers it. */
    raiseWatermark(publicKey: PublicKey, watermark: LowWatermark): void {
      // An import inserts records and then calls this, so the cache is invalidated here.
      highestByKey.delete(publicKey)
      database.record(() => raise.run(publicKey, watermark.sourceEpoch, watermark.targetEpoch, watermark.slot))
    },
    /**
     * Replaces the old attestations of one key by a low watermark. To keep each call short, calls take the keys in
     * turn, and start over after the last one.
     */
    prune(): void {
      const next = keyAfter.get(lastPrunedKey)?.key ?? ''
      lastPrunedKey = String(next)
      if (lastPrunedKey === '') return

      const publicKey = lastPrunedKey as PublicKey
      const upTo = Math.min(
        getHighest(publicKey).targetEpoch - EPOCHS_KEPT,
        Number(selectMinTarget.get(publicKey)?.target) + EPOCHS_PER_PRUNE - 1,
      )
      const old = oldAttestations.get(publicKey, upTo)
      if (old === undefined || old.target === null) return
      database.record(() => {
        raise.run(publicKey, Number(old.source), Number(old.target), -1)
        dropAttestations.run(publicKey, upTo)
      }, 'written')
    },
  }
}
