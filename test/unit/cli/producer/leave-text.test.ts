import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { ExitStatus } from '#cli/producer/leave/exit-status.ts'
import { formatExitStatus } from '#cli/producer/leave/text.ts'
import type { Milliseconds } from '#common/ids.ts'
import { toAddress, toProducerId } from '#common/parse.ts'

const LEAVING: ExitStatus = {
  producerId: toProducerId(9),
  owner: toAddress(`0x${'ab'.repeat(20)}`),
  status: 'leaving',
  bond: 10n ** 18n,
  bondUnlocksAt: Date.UTC(2027, 2, 13, 9, 30) as Milliseconds,
  refusal: null,
}

it('formatExitStatus names the producer in the next command, because a data directory can have several', () => {
  assert.match(formatExitStatus(LEAVING).join(' '), /"openpools leave --take-bond --producer 9"/)
})

it('formatExitStatus shows when the bond unlocks, before and after leaving', () => {
  for (const refusal of ['HasNotLeft', 'BondLocked'] as const)
    assert.match(formatExitStatus({ ...LEAVING, refusal }).join(' '), /unlocks on 2027-03-13 09:30 UTC/)
  assert.match(
    formatExitStatus({ ...LEAVING, refusal: 'SlashingPauseActive' }).join(' '),
    /No bond can be withdrawn until/,
  )
})

it('formatExitStatus does not say that the operator can stop once the bond is withdrawn: others may need it', () => {
  assert.match(
    formatExitStatus({ ...LEAVING, status: 'gone' }).join(' '),
    /only once "openpools status" tells you to, or shows no pool and answers "Safe to restart\?" with "Yes"/,
  )
})

it('formatExitStatus points to the funds on the operator key once the bond is withdrawn', () => {
  assert.match(
    formatExitStatus({ ...LEAVING, status: 'gone' }).join(' '),
    /operator key\. See "Leave" in docs\/producers\.md/,
  )
})
