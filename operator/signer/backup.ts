import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { KeyFileError } from '../../ethereum/keys/errors.ts'
import { readNamed } from '../../ethereum/keys/file-errors.ts'
import { realPath } from '../../ethereum/keys/real-path.ts'
import type { SigningScope } from '../core/ports/signer.ts'
import { makePrivateFolder, readIfPresent, shred, syncFolder, writeDurably } from './files.ts'
import { PEER_IDENTITY } from './keys/peer-identity.ts'
import { FILES, FOLDER, readManifest } from './open.ts'
import { restoredMetadata } from './protection/announcements.ts'
import { createDatabase } from './protection/database.ts'

/** The file that describes a share. */
export const SHARE = /^(pool-\d+-round-\d+)\.json$/

type Route = { readonly from: string; readonly to: string }

/**
 * Copies the keys of a data folder: those of the producer, of its peer identity, and its shares,
 * all encrypted. An operator may be using them. Its signing records are not copied: an old copy is
 * worth less than new records that begin now. Replaces an earlier backup of the same keys. Resolves
 * with the number of shares. Throws `KeyFileError` KEYS_EXIST where anything else is in the way.
 */
export async function backUp(route: Route): Promise<number> {
  const message = (target: string): string => `expected no keys, or an earlier backup of the same, in ${target}: choose another folder`
  // Keys from a recovery phrase have another id and no shares. They must not replace a backup.
  return copyKeys(route, 'databaseId', message)
}

/**
 * Copies a backup into a data folder without keys, or with the same keys that were never used
 * there. Throws `KeyFileError` KEYS_EXIST, or NO_KEYS.
 */
export async function restoreBackup(route: Route): Promise<void> {
  const message = (target: string): string =>
    `there are keys in ${target}, perhaps newer than the backup: leave --from out to go on with them, or choose another folder`
  // A folder that has lost only its records has the only copy of its newest shares.
  const backedUp = sharesIn(route.from)
  const target = join(route.to, FOLDER)
  if (sharesIn(route.to).some((file) => !backedUp.includes(file))) throw new KeyFileError('KEYS_EXIST', message(target), { target })
  await copyKeys(route, 'operatorAddress', message)
}

function sharesIn(dataDir: string): readonly string[] {
  const folder = join(dataDir, FOLDER, FILES.shares)
  return existsSync(folder) ? readdirSync(folder).filter((file) => SHARE.test(file)) : []
}

/**
 * Copies either all keys or none. An earlier copy stays until then. `refusal` returns what to say
 * if other keys are in the way, or keys with signing records.
 */
async function copyKeys({ from, to }: Route, same: 'databaseId' | 'operatorAddress', refusal: (target: string) => string): Promise<number> {
  const [source, target] = [join(from, FOLDER), realPath(join(to, FOLDER))]
  const [unfinished, replaced] = [`${target}.tmp`, `${target}.old`]
  const manifest = readManifest(source)
  const isCopy = (): boolean => !readdirSync(target).includes(FILES.database) && readManifest(target)[same] === manifest[same]
  if (existsSync(target) && !isCopy()) throw new KeyFileError('KEYS_EXIST', refusal(target), { target })
  for (const left of [unfinished, replaced]) shredKeys(left)
  makePrivateFolder(join(unfinished, FILES.shares))
  await writeDurably(join(unfinished, FILES.manifest), `${JSON.stringify(manifest, null, 2)}\n`)
  for (const name of [FILES.operatorKey, FILES.signingKey]) await writeDurably(join(unfinished, name), readNamed(join(source, name)))
  const shares = await copyShares(join(source, FILES.shares), join(unfinished, FILES.shares))
  await writeDurably(join(to, PEER_IDENTITY), readNamed(join(from, PEER_IDENTITY)))
  if (existsSync(target)) renameSync(target, replaced)
  renameSync(unfinished, target)
  syncFolder(dirname(target))
  shredKeys(replaced)
  return shares
}

async function copyShares(from: string, to: string): Promise<number> {
  let copied = 0
  for (const file of existsSync(from) ? readdirSync(from) : []) {
    const [, name] = SHARE.exec(file) ?? []
    const description = name && readIfPresent(join(from, file))
    const keystore = name && readIfPresent(join(from, `${name}.keystore.json`))
    // A share that is being erased loses its description first. What was read of it may be noise.
    if (!description || !keystore || !existsSync(join(from, file))) continue
    await writeDurably(join(to, `${name}.keystore.json`), keystore)
    await writeDurably(join(to, file), description)
    copied++
  }
  return copied
}

/** Erases an old copy. Shares in it may be of clusters whose term is over. */
function shredKeys(folder: string): void {
  const shares = join(folder, FILES.shares)
  for (const file of existsSync(shares) ? readdirSync(shares) : []) shred(join(shares, file))
  rmSync(folder, { recursive: true, force: true })
}

/**
 * Puts new signing records in the place of lost ones, which are kept beside them. Everything
 * up to `upTo` counts as signed in them, as after `Signer.restore`.
 */
export function renewRecords(dataDir: string, upTo: SigningScope): void {
  const folder = join(dataDir, FOLDER)
  const { databaseId } = readManifest(folder)
  const path = realPath(join(folder, FILES.database))
  const aside = `${path}.lost-${Date.now()}`
  for (const ending of ['', '-wal', '-shm']) if (existsSync(path + ending)) renameSync(path + ending, aside + ending)
  createDatabase(path, databaseId, restoredMetadata(upTo))
  syncFolder(dirname(path))
}
