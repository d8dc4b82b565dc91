import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { PoolId, ProducerId } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { createCrowdingWarner } from '#operator/app/node/crowding.ts'

const from = (first: number, length = 16) => Array.from({ length }, (_, at) => (first + at) as ProducerId)

it('createCrowdingWarner warns once for six own members in a current or next cluster of 16, and not for five', () => {
  const warned: unknown[] = []
  const check = createCrowdingWarner(from(1, 6), { ...silentLog, warn: (_, facts) => void warned.push(facts?.pool) })
  const pools = [
    { id: 1 as PoolId, members: from(1) },
    { id: 2 as PoolId, members: from(2) },
    { id: 3 as PoolId, members: from(20), ceremony: { members: from(1) } },
  ]
  for (const now of [pools, pools, pools.slice(1), pools]) check(now)
  assert.deepEqual(warned, [1, 3, 1])
})
