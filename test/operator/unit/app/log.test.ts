import assert from 'node:assert/strict'
import { it } from 'node:test'
import { forPeople } from '../../../../operator/app/log-for-people.ts'

it('a line for people is one line, and no text of a peer steers the terminal', () => {
  const line = {
    level: 'warn',
    time: new Date(2026, 0, 1, 9, 5, 7),
    msg: 'invalid message',
    pool: 7,
    reason: 'too long',
    peer: '\u001b[2J\u009b',
  }
  assert.equal(forPeople(JSON.stringify(line)), '09:05:07 WARN  invalid message  pool=7  reason="too long"  peer=\\u{1b}[2J\\u{9b}\n')
})
