import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { MemberIndex } from '#common/ids.ts'
import { FaultLog } from '#operator/ceremonies/faults.ts'
import { Progress } from '#operator/ceremonies/progress.ts'
import { partialMock } from '#test/support/mock.ts'

describe('Progress.describeFailure', () => {
  // `receiver` is a member's index in the new cluster. An outgoing member has none.
  for (const { who, receiver, stage, missing } of [
    { who: 'an incoming member', receiver: 1, stage: 'deal', missing: 'dealing' },
    { who: 'an outgoing member', receiver: undefined, stage: 'deal', missing: 'result' },
    { who: 'an outgoing member', receiver: undefined, stage: 'join', missing: 'join key' },
  ] as const) {
    it(`tells ${who} that is stuck in the "${stage}" stage whose ${missing} is missing`, () => {
      const progress = new Progress(
        partialMock({ clock: { now: () => 0 }, observer: { onProgress() {} } }),
        partialMock({ context: { receiver } }),
        new FaultLog(),
      )

      progress.enter(stage)
      progress.setWaitingFor([2, 3] as MemberIndex[])

      assert.match(progress.describeFailure(), new RegExp(`${missing}.*2, 3`))
    })
  }
})
