import assert from 'node:assert/strict'
import { it } from 'node:test'
import { createHealthReport } from '#ethereum/endpoints/health.ts'
import type { EndpointHealth, EndpointState } from '#ethereum/ports/health.ts'
import { recordingLog } from '#test/support/adapters/log.ts'

it('createHealthReport logs an unhealthy server once, and only if that lasts', () => {
  const log = recordingLog()
  const report = createHealthReport('a node', log)

  const reportState = (state: EndpointState, forMs: number): void => {
    const since = (Date.now() - forMs) as EndpointHealth['since']
    report([
      { name: 'http://one', state: 'up', since, reason: '' },
      { name: 'http://two', state, since, reason: 'it is late' },
    ])
  }

  reportState('behind', 100)
  reportState('up', 0)
  reportState('down', 100)
  assert.deepEqual(log.lines, [])
  for (const forMs of [20_000, 30_000]) reportState('down', forMs)
  reportState('up', 0)
  assert.deepEqual(log.lines, [
    'a node is unhealthy {"name":"http://two","state":"down","reason":"it is late"}',
    'a node is healthy again {"name":"http://two"}',
  ])
})
