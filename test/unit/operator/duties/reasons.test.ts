import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { MISSED_DUTY_REASONS, type ReasonCode } from '#client/operator/missed-duties.ts'
import { DutyError } from '#operator/duties/reasons.ts'

describe('the message of a DutyError, for every reason code', () => {
  const codes = Object.keys(MISSED_DUTY_REASONS) as ReasonCode[]
  const errors = codes.flatMap((code) => [new DutyError(code), new DutyError(code, 'a detail')])

  it('starts with the short text of its reason', () => {
    for (const { code, message } of errors) assert.ok(message.startsWith(MISSED_DUTY_REASONS[code].short), message)
  })

  it('does not repeat the reason if it wraps an error with the same code', () => {
    for (const cause of errors) {
      const wrapper = new DutyError(cause.code, cause.message, { cause })

      assert.equal(wrapper.message, cause.message)
    }
  })
})
