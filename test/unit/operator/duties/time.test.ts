import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { raceAbort } from '#common/time.ts'

const createAbortError = (): Error => new Error('aborted')

describe('raceAbort', () => {
  const { signal: neverAborted } = new AbortController()

  it('resolves with the promise’s value', async () => {
    assert.equal(await raceAbort(Promise.resolve(1), neverAborted, createAbortError), 1)
  })

  it('rejects with the promise’s own error', async () => {
    const failed = Promise.reject(new Error('no answer'))

    await assert.rejects(raceAbort(failed, neverAborted, createAbortError), /no answer/)
  })

  it('rejects with the given error if the signal aborts first', async () => {
    const controller = new AbortController()
    const raced = raceAbort(new Promise(() => {}), controller.signal, createAbortError)

    controller.abort()

    await assert.rejects(raced, /aborted/)
  })

  for (const when of ['before', 'after']) {
    it(`leaves no unhandled rejection if the promise fails later, and the signal aborted ${when} the call`, async (t) => {
      const onUnhandled = t.mock.fn()
      process.on('unhandledRejection', onUnhandled)
      t.after(() => process.off('unhandledRejection', onUnhandled))
      const request = Promise.withResolvers<never>()
      const controller = new AbortController()

      if (when === 'before') controller.abort()
      const raced = raceAbort(request.promise, controller.signal, createAbortError)
      if (when === 'after') controller.abort()
      await assert.rejects(raced, /aborted/)

      request.reject(new Error('no answer'))
      await nextTurn()

      assert.equal(onUnhandled.mock.callCount(), 0)
    })
  }
})
