import type { Epoch, PublicKey, Root, Slot } from '../../../client/ids.ts'
import { SlashingProtectionError, type SlashingRule } from '../errors.ts'
import type { Announcements } from './announcements.ts'
import type { ProtectionDatabase } from './database.ts'
import { assertIntegers } from './integers.ts'

export type SignedAttestation = {
  /** The group key P, never the validator's key: see `createValidatorKeys`. */
  readonly publicKey: PublicKey
  readonly sourceEpoch: Epoch
  readonly targetEpoch: Epoch
  readonly signingRoot: Root
}
export type SignedBlock = { readonly publicKey: PublicKey; readonly slot: Slot; readonly signingRoot: Root }

/**
 * Nothing at these numbers or below may be signed. A source may be equal. −1 before the first
 * signature.
 */
export type LowWatermark = { readonly sourceEpoch: number; readonly targetEpoch: number; readonly slot: number }

/** The verdict on a request: it is new, it was signed before, or a rule forbids it. */
export type Verdict =
  | { readonly kind: 'new' }
  | { readonly kind: 'repeat' }
  | { readonly kind: 'refused'; readonly rule: SlashingRule; readonly reason: string }

/**
 * Epochs for which attestations are kept: two days on mainnet. A low watermark stands for older
 * ones.
 */
const EPOCHS_KEPT = 512
/** Epochs of one key that are forgotten at a time. */
const EPOCHS_AT_ONCE = 256

export type SlashingProtection = ReturnType<typeof createSlashingProtection>

const refused = (rule: SlashingRule, reason: string): Verdict => ({ kind: 'refused', rule, reason })

/**
 * Applies the rules of EIP-3076. The same signing root may be signed again.
 * - no second attestation for an epoch, and no attestation that surrounds another
 * - no source or target below the records
 * - no block at the last slot or before
 */
export function createSlashingProtection(database: ProtectionDatabase, announcements: Pick<Announcements, 'coversAttestation'>) {
  const sameTarget = database.prepare('SELECT source_epoch, signing_root FROM attestations WHERE public_key = ? AND target_epoch = ?')
  const surrounded = database.prepare(
    // The target lies in between too. With this condition SQLite needs not search all attestations.
    `SELECT source_epoch, target_epoch FROM attestations
     WHERE public_key = ?1 AND source_epoch > ?2 AND target_epoch > ?2 AND target_epoch < ?3 LIMIT 1`,
  )
  const surrounding = database.prepare(
    'SELECT source_epoch, target_epoch FROM attestations WHERE public_key = ? AND target_epoch > ? AND source_epoch < ? LIMIT 1',
  )
  const leastTarget = database.prepare('SELECT min(target_epoch) AS least FROM attestations WHERE public_key = ?')
  const leastSource = database.prepare('SELECT min(source_epoch) AS least FROM attestations WHERE public_key = ?')
  const lastSlot = database.prepare('SELECT max(slot) AS last FROM blocks WHERE public_key = ?')
  const sameSlot = database.prepare('SELECT signing_root FROM blocks WHERE public_key = ? AND slot = ?')
  const floorOf = database.prepare('SELECT source_epoch, target_epoch, slot FROM floors WHERE public_key = ?')
  const most = database.prepare(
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

  const floorFor = (publicKey: PublicKey): LowWatermark => {
    const row = floorOf.get(publicKey)
    return { sourceEpoch: Number(row?.source_epoch ?? -1), targetEpoch: Number(row?.target_epoch ?? -1), slot: Number(row?.slot ?? -1) }
  }

  // The highest epochs on record. An attestation above them needs no search, because only this
  // process writes records.
  const tops = new Map<PublicKey, { readonly source: number; readonly target: number }>()
  const topOf = (publicKey: PublicKey): { readonly source: number; readonly target: number } => {
    const known = tops.get(publicKey)
    if (known !== undefined) return known
    const [row, floor] = [most.get(publicKey), floorFor(publicKey)]
    const top = {
      source: Math.max(floor.sourceEpoch, Number(row?.source ?? -1)),
      target: Math.max(floor.targetEpoch, Number(row?.target ?? -1)),
    }
    tops.set(publicKey, top)
    return top
  }

  /** The key that `forget` looked at last. */
  let visited = ''

  const judgeByAll = ({ publicKey, sourceEpoch, targetEpoch, signingRoot }: SignedAttestation): Verdict => {
    const vote = `${sourceEpoch} → ${targetEpoch}`
    const rivals = sameTarget.all(publicKey, targetEpoch)
    if (rivals.some((row) => row.signing_root !== signingRoot || row.source_epoch !== sourceEpoch))
      return refused('DOUBLE_VOTE', `another attestation for target ${targetEpoch} was signed`)
    if (rivals.length > 0) return { kind: 'repeat' }
    const inner = surrounded.get(publicKey, sourceEpoch, targetEpoch)
    if (inner !== undefined)
      return refused('SURROUNDING_VOTE', `${vote} surrounds the signed ${inner.source_epoch} → ${inner.target_epoch}`)
    const outer = surrounding.get(publicKey, targetEpoch, sourceEpoch)
    if (outer !== undefined)
      return refused('SURROUNDED_VOTE', `${vote} is surrounded by the signed ${outer.source_epoch} → ${outer.target_epoch}`)
    const floor = floorFor(publicKey)
    const source = Math.max(floor.sourceEpoch, Number(leastSource.get(publicKey)?.least ?? -1))
    if (sourceEpoch < source) return refused('SOURCE_TOO_OLD', `source ${sourceEpoch} is below ${source}`)
    const target = Math.max(floor.targetEpoch, Number(leastTarget.get(publicKey)?.least ?? -1))
    if (targetEpoch <= target) return refused('TARGET_TOO_OLD', `target ${targetEpoch} is not above ${target}`)
    return { kind: 'new' }
  }

  const judgeAttestation = (attestation: SignedAttestation): Verdict => {
    const { publicKey, sourceEpoch, targetEpoch } = attestation
    if (sourceEpoch > targetEpoch) return refused('SOURCE_AFTER_TARGET', `source after target in ${sourceEpoch} → ${targetEpoch}`)
    const top = topOf(publicKey)
    return sourceEpoch >= top.source && targetEpoch > top.target ? { kind: 'new' } : judgeByAll(attestation)
  }

  const judgeBlock = ({ publicKey, slot, signingRoot }: SignedBlock): Verdict => {
    const rivals = sameSlot.all(publicKey, slot)
    if (rivals.some((row) => row.signing_root !== signingRoot)) return refused('DOUBLE_BLOCK', `another block for slot ${slot} was signed`)
    if (rivals.length > 0) return { kind: 'repeat' }
    const last = Math.max(floorFor(publicKey).slot, Number(lastSlot.get(publicKey)?.last ?? -1))
    if (slot <= last) return refused('SLOT_TOO_OLD', `slot ${slot} is not above ${last}`)
    return { kind: 'new' }
  }

  return {
    judgeAttestation,
    judgeBlock,
    /**
     * Records a signature before it is made. Throws `SlashingProtectionError`, and then records
     * nothing.
     */
    recordAttestation(attestation: SignedAttestation) {
      assertIntegers(attestation.sourceEpoch, attestation.targetEpoch)
      const verdict = judgeAttestation(attestation)
      if (verdict.kind === 'refused') throw new SlashingProtectionError(verdict.rule, verdict.reason)
      if (verdict.kind === 'repeat') return database.assertSound()
      const { publicKey, sourceEpoch, targetEpoch, signingRoot } = attestation
      const durability = announcements.coversAttestation(attestation) ? 'written' : 'synced'
      database.record(() => insertAttestation.run(publicKey, targetEpoch, sourceEpoch, signingRoot), durability)
      const top = topOf(publicKey)
      tops.set(publicKey, { source: Math.max(top.source, sourceEpoch), target: Math.max(top.target, targetEpoch) })
    },
    /** Does the same for a block. */
    recordBlock(block: SignedBlock) {
      assertIntegers(block.slot)
      const verdict = judgeBlock(block)
      if (verdict.kind === 'refused') throw new SlashingProtectionError(verdict.rule, verdict.reason)
      if (verdict.kind === 'repeat') return database.assertSound()
      database.record(() => insertBlock.run(block.publicKey, block.slot, block.signingRoot))
    },
    /** Raises a key's floors. Never lowers them. */
    raiseFloor(publicKey: PublicKey, floor: LowWatermark): void {
      // Imported records come with a floor.
      tops.delete(publicKey)
      database.record(() => raise.run(publicKey, floor.sourceEpoch, floor.targetEpoch, floor.slot))
    },
    /** Replaces old attestations of a key with a floor. Each call looks at the next key. */
    forget(): void {
      const next = keyAfter.get(visited)?.key ?? ''
      visited = String(next)
      if (visited === '') return
      const publicKey = visited as PublicKey
      const upTo = Math.min(topOf(publicKey).target - EPOCHS_KEPT, Number(leastTarget.get(publicKey)?.least) + EPOCHS_AT_ONCE - 1)
      const old = oldAttestations.get(publicKey, upTo)
      if (old === undefined || old.target === null) return
      database.record(() => {
        raise.run(publicKey, Number(old.source), Number(old.target), -1)
        dropAttestations.run(publicKey, upTo)
      }, 'written')
    },
  }
}
