import assert from 'node:assert/strict'
import { copyFileSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { openSealedStates } from '#operator/signer/ceremonies/sealed-states.ts'
import { createTempDir, openTestDatabase } from '#test/support/operator/signer.ts'

const VALUE = Buffer.from('secret')

/** Opens a store with the state of ceremony "a". `sealed` is that state in the database, and `a.key` has its key. */
async function openWithState(test: TestContext) {
  const options = { database: openTestDatabase(test), directory: createTempDir(test), storageKey: Buffer.alloc(32, 1) }
  const states = openSealedStates(options)
  await states.save('a', VALUE)

  const sealed = Buffer.from(options.database.prepare('SELECT sealed FROM states').get()?.sealed as Uint8Array)
  return { ...options, states, sealed }
}

describe('SealedStates', () => {
  it('loads the state that it has saved', async (test) => {
    const { states } = await openWithState(test)

    assert.deepEqual(states.load('a'), VALUE)
  })

  it('refuses to load a state with a flipped bit', async (test) => {
    const { states, database, sealed } = await openWithState(test)
    const firstByteAfterNonce = 12

    sealed.writeUInt8(sealed.readUInt8(firstByteAfterNonce) ^ 1, firstByteAfterNonce)
    database.prepare('UPDATE states SET sealed = ?').run(sealed)

    assert.throws(() => states.load('a'), { code: 'BAD_STATE' })
  })

  it('refuses to load a state that was copied from another ceremony together with its key', async (test) => {
    const { states, database, directory, sealed } = await openWithState(test)

    database.prepare("INSERT INTO states VALUES ('b', ?)").run(sealed)
    copyFileSync(join(directory, 'a.key'), join(directory, 'b.key'))

    assert.throws(() => states.load('b'), { code: 'BAD_STATE' })
  })

  it('refuses to load the state of another signer', async (test) => {
    const { database, directory } = await openWithState(test)

    const otherSigner = openSealedStates({ database, directory, storageKey: Buffer.alloc(32, 2) })

    assert.throws(() => otherSigner.load('a'), { code: 'BAD_STATE' })
  })

  it('throws if a state’s key file is missing, so that the ceremony does not start over', async (test) => {
    const { states, directory } = await openWithState(test)

    rmSync(join(directory, 'a.key'))

    assert.throws(() => states.load('a'), { code: 'BAD_STATE', message: /missing/ })
  })

  it('saves nothing if the state is erased during the save', async (test) => {
    const { states, directory } = await openWithState(test)

    const saving = states.save('a', VALUE)
    const erasing = states.erase('a')

    await Promise.all([assert.rejects(saving, { code: 'CONFLICTING_STEP' }), erasing])
    assert.deepEqual(states.list(), [])
    assert.deepEqual(readdirSync(directory), [])
  })

  it('saves nothing once the state has been erased', async (test) => {
    const { states, directory } = await openWithState(test)
    await states.erase('a')

    await assert.rejects(states.save('a', VALUE), { code: 'CONFLICTING_STEP' })

    assert.deepEqual(states.list(), [])
    assert.deepEqual(readdirSync(directory), [])
  })
})
