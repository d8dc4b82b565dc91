import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { describe, it, type TestContext } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { createDurableStates } from '#operator/signer/ceremonies/durable-states.ts'
import { openSealedStates, type SealedStates } from '#operator/signer/ceremonies/sealed-states.ts'
import { createTempDir, openTestDatabase } from '#test/support/operator/signer.ts'

type State = { readonly version: number }
const ID = 'attempt'

/** Opens states on a disk where each write hangs until the test resolves or rejects its `done`. */
function openOnSlowDisk() {
  const writes: { readonly state: State; readonly done: PromiseWithResolvers<void> }[] = []
  const disk: SealedStates = {
    list: () => [],
    load: () => undefined,
    save: (_, bytes) => {
      const done = Promise.withResolvers<void>()
      writes.push({ state: JSON.parse(Buffer.from(bytes).toString('utf8')) as State, done })
      return done.promise
    },
    erase: async () => {},
  }
  return { states: createDurableStates<State>(disk), writes }
}

const createRealStorage = (test: TestContext) => ({
  database: openTestDatabase(test),
  directory: createTempDir(test),
  storageKey: new Uint8Array(32).fill(7),
})

describe('createDurableStates', () => {
  it('returns the latest state before it is written', () => {
    const { states } = openOnSlowDisk()

    for (const version of [1, 2, 3]) void states.save(ID, { version })

    assert.deepEqual(states.find(ID), { version: 3 })
  })

  it('merges the saves that arrive during a write into one write of the latest state', async () => {
    const { states, writes } = openOnSlowDisk()
    for (const version of [1, 2, 3]) void states.save(ID, { version })

    writes[0]?.done.resolve()
    await setImmediate()

    const writtenVersions = writes.map(({ state }) => state.version)
    assert.deepEqual(writtenVersions, [1, 3])
  })

  it('resolves a save only when its state or a later one is written', async () => {
    const { states, writes } = openOnSlowDisk()
    const resolvedVersions: number[] = []
    const saves = [1, 2, 3].map((version) => states.save(ID, { version }).then(() => resolvedVersions.push(version)))

    writes[0]?.done.resolve()
    await setImmediate()
    assert.deepEqual(resolvedVersions, [1])

    writes[1]?.done.resolve()
    await Promise.all(saves)
    assert.deepEqual(resolvedVersions.toSorted(), [1, 2, 3])
  })

  it('retries a failed write on flush, until it has succeeded', async () => {
    const { states, writes } = openOnSlowDisk()
    const saving = states.save(ID, { version: 1 })
    writes[0]?.done.reject(new Error('disk full'))
    await assert.rejects(saving, /disk full/)

    const flushing = states.flush(ID)
    assert.equal(writes.length, 2, 'the flush retries')

    writes[1]?.done.resolve()
    await flushing
    await states.flush(ID)
    assert.equal(writes.length, 2, 'another flush has nothing to write')
  })

  it('loads the last saved state after a restart', async (test) => {
    const storage = createRealStorage(test)
    const states = createDurableStates<State>(openSealedStates(storage))
    await Promise.all([states.save(ID, { version: 1 }), states.save(ID, { version: 2 })])
    await states.flush(ID)

    const restarted = createDurableStates<State>(openSealedStates(storage))

    assert.deepEqual(restarted.find(ID), { version: 2 })
  })

  it('lets an erasure win over the saves that overlap it', async (test) => {
    const storage = createRealStorage(test)
    const states = createDurableStates<State>(openSealedStates(storage))

    const earlierSave = states.save(ID, { version: 1 })
    const erasure = states.erase(ID)
    const stateDuringErasure = states.find(ID)
    const laterSave = states.save(ID, { version: 2 })

    await Promise.all([
      assert.rejects(earlierSave, { code: 'CONFLICTING_STEP' }),
      assert.rejects(laterSave, { code: 'CONFLICTING_STEP' }),
      erasure,
    ])
    assert.equal(stateDuringErasure, undefined)
    assert.deepEqual(readdirSync(storage.directory), [])
  })

  it('keeps a state erased after a restart, even if the erasure overlapped its write', async (test) => {
    const storage = createRealStorage(test)
    const states = createDurableStates<State>(openSealedStates(storage))
    await Promise.allSettled([states.save(ID, { version: 1 }), states.erase(ID), states.save(ID, { version: 2 })])

    const restarted = openSealedStates(storage)

    assert.deepEqual(restarted.list(), [])
    assert.equal(restarted.load(ID), undefined)
    await assert.rejects(restarted.save(ID, new Uint8Array(1)), { code: 'CONFLICTING_STEP' })
  })
})
