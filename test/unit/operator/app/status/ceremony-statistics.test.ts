import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PoolId } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { createCeremonyStatistics } from '#operator/app/status/ceremony-statistics.ts'

const context = (attempt: number) => ({ poolId: 7 as PoolId, drawId: 1, attempt }) as never
const progress = { stage: 'publish' } as never

test('createCeremonyStatistics keeps a ceremony registered while its attempt still reports progress', () => {
  const { observer, ceremonies } = createCeremonyStatistics(silentLog)
  const outcomes = () => ceremonies().map(({ outcome }) => outcome)
  observer.onProgress(context(1), progress)
  assert.deepEqual(outcomes(), [undefined])
  observer.onEnded(context(1), { registered: true })
  observer.onProgress(context(1), progress)
  assert.deepEqual(outcomes(), ['registered'])
  // A reorganization has taken the result back, and a later attempt has begun.
  observer.onProgress(context(2), progress)
  assert.deepEqual(outcomes(), [undefined])
})
