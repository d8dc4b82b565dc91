import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { describeError, isRefusedUnsigned } from '#dapp/src/wallet-errors.ts'

const INTERNAL = 'Internal JSON-RPC error.'
const refusal = { code: -32_000, message: 'nonce too high' }
const wrap = (data: unknown) => ({ code: -32_603, message: INTERNAL, data })

describe('describeError', () => {
  for (const [place, error] of Object.entries({
    'the error itself': refusal,
    data: wrap(refusal),
    'data, as text': wrap(refusal.message),
    'data.cause': wrap({ cause: refusal }),
    'data.originalError': wrap({ originalError: refusal }),
    'a second wrapper': wrap({ originalError: wrap(refusal) }),
    'the data of a rejected transaction': { ...wrap(refusal), code: -32_003 },
    'the error itself, which has other text as data': { ...refusal, data: 'request 7' },
  })) {
    it(`shows the node’s reason from ${place}`, () => assert.match(describeError(error), /nonce too high/))
  }

  for (const data of [null, '', '0x1234', { message: '' }, { originalError: {} }]) {
    it(`keeps the wallet’s message if its data is ${JSON.stringify(data)}`, () =>
      assert.equal(describeError(wrap(data)), INTERNAL))
  }

  for (const inner of ['UNKNOWN_ERROR (0x6511)', INTERNAL]) {
    it(`keeps the wallet’s own advice if the error inside says "${inner}"`, () => {
      const error = { code: -32_603, message: 'Unlock your device', data: { cause: { message: inner } } }

      assert.match(describeError(error), /^Unlock your device/)
    })
  }

  it('returns if an error contains itself', () => {
    const error = wrap(undefined)
    error.data = error

    assert.equal(describeError(error), INTERNAL)
  })

  it('does not let the node’s reason count as proof that nothing was sent', () => {
    const error = wrap({ code: 4001, message: 'User rejected the request.' })

    assert.equal(isRefusedUnsigned(error), false)
    assert.doesNotMatch(describeError(error), /Nothing was sent/)
  })
})
