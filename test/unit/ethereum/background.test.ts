import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { logBug } from '#ethereum/background.ts'
import { recordingLog } from '#test/support/adapters/log.ts'

describe('logBug', () => {
  it('logs a programming error', () => {
    const log = recordingLog()

    logBug(log, 'probing another relay')(new TypeError('a planted bug'))

    assert.match(log.lines.join('\n'), /probing another relay failed.*a planted bug/)
  })

  it('ignores an expected failure', () => {
    const log = recordingLog()

    logBug(log, 'probing another relay')(new Error('no endpoint may be dialed'))

    assert.deepEqual(log.lines, [])
  })
})
