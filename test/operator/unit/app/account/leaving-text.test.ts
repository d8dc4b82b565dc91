import assert from 'node:assert/strict'
import { it } from 'node:test'
import { toAddress, toProducerId } from '../../../../../ethereum/core/parse.ts'
import type { Leaving } from '../../../../../operator/app/account/leave.ts'
import { leavingText } from '../../../../../operator/app/account/leaving-text.ts'

const LEAVING: Leaving = {
  producerId: toProducerId(9),
  owner: toAddress(`0x${'ab'.repeat(20)}`),
  standing: 'leaving',
  bond: 10n ** 18n,
  seats: 0,
  answersUntil: null,
  refusal: null,
}

it('a producer that leaves is named in the next command: its folder can have several', () => {
  assert.match(leavingText(LEAVING).join(' '), /"openpools leave --take-bond --producer 9" does/)
})

it('an operator can be stopped only if it serves no other producer', () => {
  assert.match(leavingText({ ...LEAVING, standing: 'gone' }).join(' '), /can be stopped if it serves no other producer\.$/)
})
