import assert from 'node:assert/strict'
import { it } from 'node:test'
import { MISSED_DUTY_REASONS, type ReasonCode } from '#client/operator/missed-duties.ts'
import { DutyError } from '#operator/duties/reasons.ts'

it('a DutyError names its reason once, even if it wraps an error with the same code', () => {
  for (const code of Object.keys(MISSED_DUTY_REASONS) as ReasonCode[]) {
    for (const cause of [new DutyError(code), new DutyError(code, 'a detail')]) {
      assert.ok(cause.message.startsWith(MISSED_DUTY_REASONS[code].short))
      assert.equal(new DutyError(code, cause.message, { cause }).message, cause.message)
    }
  }
})
