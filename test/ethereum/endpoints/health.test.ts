import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { EndpointHealth, EndpointState } from '../../../ethereum/core/ports/health.ts'
import { createHealthReport } from '../../../ethereum/endpoints/health.ts'
import { recordingLog } from '../../support/adapters/log.ts'

it('trouble with one of several servers is logged once, when it lasts', () => {
  const log = recordingLog()
  const report = createHealthReport('a node', log)
  const tell = (state: EndpointState, forMs: number): void => {
    const since = (Date.now() - forMs) as EndpointHealth['since']
    report([
      { name: 'http://one', state: 'up', since, reason: '' },
      { name: 'http://two', state, since, reason: 'it is late' },
    ])
  }
  tell('behind', 100)
  tell('up', 0)
  tell('down', 100)
  assert.deepEqual(log.lines, [])
  for (const forMs of [20_000, 30_000]) tell('down', forMs)
  tell('up', 0)
  assert.deepEqual(log.lines, [
    'a node is unhealthy {"name":"http://two","state":"down","reason":"it is late"}',
    'a node is healthy again {"name":"http://two"}',
  ])
})
