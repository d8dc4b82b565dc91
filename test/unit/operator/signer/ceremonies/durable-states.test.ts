import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { describe, it } from 'node:test'
import { createDurableStates } from '#operator/signer/ceremonies/durable-states.ts'
import { openSealedStates, type SealedStates } from '#operator/signer/ceremonies/sealed-states.ts'
import { createTempDir, openTestDatabase, withCode } from '#test/support/operator/signer.ts'

type State = { readonly steps: readonly string[] }
const KEY = new Uint8Array(32).fill(7)

/** Writes wait until they are let go, one by one. */
function slowDisk() {
  const waiting: { readonly id: string; readonly value: State; readonly done: PromiseWithResolvers<void> }[] = []
  const sealed: SealedStates = {
    list: () => [],
    load: () => undefined,
    save: (id, value) => {
      const done = Promise.withResolvers<void>()
      waiting.push({ id, value: JSON.parse(Buffer.from(value).toString('utf8')) as State, done })
      return done.promise
    },
    erase: async () => {},
  }
  return { sealed, waiting }
}

describe('createDurableStates', () => {
  it('batches saves that arrive during a write, and resolves none before it is written', async () => {
    const { sealed, waiting } = slowDisk()
    const states = createDurableStates<State>(sealed)
    const resolved: number[] = []
    const saves = [['a'], ['a', 'b'], ['a', 'b', 'c']].map(async (steps, at) => {
      await states.save('x', { steps })
      resolved.push(at)
    })
    assert.deepEqual(states.find('x'), { steps: ['a', 'b', 'c'] }, 'seen at once')

    waiting[0]?.done.resolve()
    await saves[0]
    assert.deepEqual(resolved, [0])

    await new Promise((resolve) => setImmediate(resolve))
    assert.deepEqual(
      waiting.map(({ value }) => value.steps),
      [['a'], ['a', 'b', 'c']],
    )

    waiting[1]?.done.resolve()
    await Promise.all(saves)
    assert.deepEqual(resolved.toSorted(), [0, 1, 2])
  })

  it('retries a failed write on flush', async () => {
    const { sealed, waiting } = slowDisk()
    const states = createDurableStates<State>(sealed)
    const first = states.save('x', { steps: ['a'] })
    waiting[0]?.done.reject(new Error('disk full'))
    await assert.rejects(first, /disk full/)

    const secondFlush = states.flush('x')
    assert.equal(waiting.length, 2)

    waiting[1]?.done.resolve()
    await secondFlush
    await states.flush('x')
    assert.equal(waiting.length, 2)
  })

  it('erases a value that is being written, and never saves it again', async (test) => {
    const storage = { database: openTestDatabase(test), directory: createTempDir(test), storageKey: KEY }
    const states = createDurableStates<State>(openSealedStates(storage))
    const saving = states.save('x', { steps: ['a'] })
    const erasing = states.erase('x')
    assert.equal(states.find('x'), undefined)

    const late = states.save('x', { steps: ['b'] })
    await Promise.all([
      assert.rejects(saving, withCode('CONFLICTING_STEP')),
      assert.rejects(late, withCode('CONFLICTING_STEP')),
      erasing,
    ])
    assert.deepEqual(readdirSync(storage.directory), [])

    const reopened = openSealedStates(storage)
    assert.deepEqual(reopened.list(), [])
    assert.equal(reopened.load('x'), undefined)
    await assert.rejects(reopened.save('x', new Uint8Array(1)), withCode('CONFLICTING_STEP'))
  })

  it('loads the last saved value in a new process', async (test) => {
    const storage = { database: openTestDatabase(test), directory: createTempDir(test), storageKey: KEY }
    const states = createDurableStates<State>(openSealedStates(storage))
    await Promise.all([states.save('x', { steps: ['a'] }), states.save('x', { steps: ['a', 'b'] })])
    await states.flush('x')
    assert.deepEqual(createDurableStates<State>(openSealedStates(storage)).find('x'), { steps: ['a', 'b'] })
  })
})
