import assert from 'node:assert/strict'
import { copyFileSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { openSealedStates } from '#operator/signer/ceremonies/sealed-states.ts'
import { createTempDir, openTestDatabase } from '#test/support/operator/signer.ts'

const VALUE = Buffer.from('secret')

async function open(test: TestContext) {
  const options = { database: openTestDatabase(test), directory: createTempDir(test), storageKey: Buffer.alloc(32, 1) }
  const states = openSealedStates(options)
  await states.save('a', VALUE)
  assert.deepEqual(states.load('a'), VALUE)

  const sealed = Buffer.from(options.database.prepare('SELECT sealed FROM states').get()?.sealed as Uint8Array)
  return { ...options, states, sealed }
}

describe('SealedStates', () => {
  it('refuses to load a state with a changed bit', async (test) => {
    const { states, database, sealed } = await open(test)
    sealed.writeUInt8(sealed.readUInt8(12) ^ 1, 12)
    database.prepare('UPDATE states SET sealed = ?').run(sealed)
    assert.throws(() => states.load('a'), { code: 'BAD_STATE' })
  })

  it('refuses to load the state of another attempt, or of another signer', async (test) => {
    const { states, database, directory, sealed } = await open(test)
    database.prepare("INSERT INTO states VALUES ('b', ?)").run(sealed)
    copyFileSync(join(directory, 'a.key'), join(directory, 'b.key'))
    assert.throws(() => states.load('b'), { code: 'BAD_STATE' })

    const other = openSealedStates({ database, directory, storageKey: Buffer.alloc(32, 2) })
    assert.throws(() => other.load('a'), { code: 'BAD_STATE' })
  })

  it('reports a missing key, so that the attempt does not start over', async (test) => {
    const { states, directory } = await open(test)
    rmSync(join(directory, 'a.key'))
    assert.throws(() => states.load('a'), { code: 'BAD_STATE', message: /missing/ })
  })

  it('refuses to save a state that is erased meanwhile or before, and leaves no key', async (test) => {
    const { states, directory } = await open(test)
    await Promise.all([assert.rejects(states.save('a', VALUE), { code: 'CONFLICTING_STEP' }), states.erase('a')])
    await assert.rejects(states.save('a', VALUE), { code: 'CONFLICTING_STEP' })
    assert.deepEqual([states.list(), readdirSync(directory)], [[], []])
  })
})
