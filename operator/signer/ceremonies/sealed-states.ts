import { createCipheriv, createDecipheriv, createSecretKey, type KeyObject, randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { CeremonyError } from '../errors.ts'
import { createPrivateDirectory, readIfPresent, shred, shredAsync, shredUnfinished, writeDurably } from '../files.ts'
import type { ProtectionDatabase } from '../protection/database.ts'

const NONCE_BYTES = 12
const TAG_BYTES = 16
/** Suffix of the file that holds a value's key. */
const KEY_SUFFIX = '.key'

function seal(key: KeyObject, id: string, plain: Uint8Array): Buffer {
  const nonce = randomBytes(NONCE_BYTES)
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(Buffer.from(id))
  return Buffer.concat([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()])
}

function unseal(key: KeyObject, id: string, sealed: Buffer): Buffer {
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, NONCE_BYTES), {
      authTagLength: TAG_BYTES,
    }).setAAD(Buffer.from(id))
    decipher.setAuthTag(sealed.subarray(sealed.length - TAG_BYTES))
    return Buffer.concat([decipher.update(sealed.subarray(NONCE_BYTES, sealed.length - TAG_BYTES)), decipher.final()])
  } catch (cause) {
    throw new CeremonyError(
      'BAD_STATE',
      `the stored state of ceremony ${id} is damaged or belongs to another signer`,
      { id },
      { cause },
    )
  }
}

function toKeyObject(bytes: Buffer): KeyObject {
  const key = createSecretKey(bytes)
  bytes.fill(0)
  return key
}

export type SealedStates = ReturnType<typeof openSealedStates>

/**
 * Stores values so that they can be erased securely. SQLite may keep old copies of a row, so each value is encrypted
 * with its own key (AES-256-GCM). That key is written once to its own file, encrypted with `storageKey`. Erasing a
 * value overwrites that file.
 */
export function openSealedStates({
  database,
  directory,
  storageKey,
}: {
  readonly database: ProtectionDatabase
  readonly directory: string
  readonly storageKey: Uint8Array
}) {
  createPrivateDirectory(directory)

  const selectIds = database.prepare('SELECT id FROM states WHERE sealed IS NOT NULL')
  const find = database.prepare('SELECT sealed FROM states WHERE id = ?')
  // Null marks an erased value.
  const write = database.prepare(
    'INSERT INTO states VALUES (?, ?) ON CONFLICT (id) DO UPDATE SET sealed = excluded.sealed',
  )
  const isErased = (id: string): boolean => find.get(id)?.sealed === null

  // A `KeyObject` is faster: for a key in plain bytes, Node throws and catches an exception internally on each use.
  const wrappingKey = createSecretKey(storageKey)
  const keyPath = (id: string) => join(directory, `${id}${KEY_SUFFIX}`)

  const readKey = (id: string): KeyObject | undefined => {
    const sealed = readIfPresent(keyPath(id))
    return sealed === undefined ? undefined : toKeyObject(unseal(wrappingKey, id, sealed))
  }

  const createKey = async (id: string): Promise<KeyObject> => {
    const bytes = randomBytes(32)
    await writeDurably(keyPath(id), seal(wrappingKey, id, bytes))
    return toKeyObject(bytes)
  }

  const keys = new Map<string, Promise<KeyObject>>()

  const getOrCreateKey = async (id: string): Promise<KeyObject> => {
    const pending = keys.get(id) ?? (async () => readKey(id) ?? createKey(id))()
    keys.set(id, pending)

    try {
      return await pending
    } catch (failure) {
      keys.delete(id)
      throw failure
    }
  }

  const assertNotErased = (id: string): void => {
    if (isErased(id)) throw new CeremonyError('CONFLICTING_STEP', `ceremony ${id} has ended and was erased`, { id })
  }

  shredUnfinished(directory)
  // Finish erasures that a crash has interrupted between marking the row and shredding the key.
  for (const file of readdirSync(directory))
    if (file.endsWith(KEY_SUFFIX) && isErased(file.slice(0, -KEY_SUFFIX.length))) shred(join(directory, file))

  return {
    /** Returns the ids of the values. */
    list: (): readonly string[] => selectIds.all().map(({ id }) => String(id)),
    load(id: string): Buffer | undefined {
      const sealed = find.get(id)?.sealed
      if (!(sealed instanceof Uint8Array)) return undefined

      const key = readKey(id)
      if (key === undefined) throw new CeremonyError('BAD_STATE', `the key of ceremony ${id} is missing`, { id })
      return unseal(key, id, Buffer.from(sealed))
    },
    /**
     * Writes a value. It is on disk after the database's next `flush`.
     * @throws CeremonyError if the id was erased before.
     */
    async save(id: string, value: Uint8Array): Promise<void> {
      assertNotErased(id)

      const key = await getOrCreateKey(id)
      assertNotErased(id)
      database.record(() => write.run(id, seal(key, id, value)), 'written')
    },
    /**
     * Erases a value. From the call on it cannot be read or written. Its key is gone from the disk
     * when the promise resolves.
     */
    async erase(id: string): Promise<void> {
      database.record(() => write.run(id, null), 'written')
      await database.flush()
      // Wait for a concurrent `save` that is creating the key file, or that file would appear after the shredding.
      await keys.get(id)?.catch(() => undefined)
      keys.delete(id)
      await shredAsync(keyPath(id))
    },
  }
}
