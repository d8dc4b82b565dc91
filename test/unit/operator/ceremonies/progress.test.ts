import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { MemberIndex } from '#common/ids.ts'
import { FaultLog } from '#operator/ceremonies/faults.ts'
import { Progress } from '#operator/ceremonies/progress.ts'
import { partialMock } from '#test/support/mock.ts'

describe('Progress.describeFailure', () => {
  for (const [who, receiver, stage, text] of [
    ['a member that gets a share', 1, 'deal', 'no dealing of members 2, 3'],
    ['a member that only hands the key over', undefined, 'deal', 'no result of members 2, 3'],
    ['a member that only hands the key over', undefined, 'join', 'no join key of members 2, 3'],
  ] as const) {
    it(`says "${text}" for ${who}, in the stage "${stage}"`, () => {
      const progress = new Progress(
        partialMock({ clock: { now: () => 0 }, observer: { onProgress() {} } }),
        partialMock({ context: { receiver } }),
        new FaultLog(),
      )

      progress.enter(stage)
      progress.setWaitingFor([2, 3] as MemberIndex[])

      assert.equal(progress.describeFailure(), text)
    })
  }
})
