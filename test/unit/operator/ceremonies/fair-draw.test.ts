import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Call } from '#contracts/ports.ts'
import { checkDraw } from '#operator/protocol/state/fair-draw.ts'
import { partialMock } from '#test/support/mock.ts'
import { TURNOUT_PAGE } from '#upkeep/state/turnout.ts'

const REQUEST = 10_000

/** Checks a draw among `last` producers, of which the last `ineligible` ones were not eligible. */
function check(last: number, ineligible: number, timestamp = REQUEST): Promise<void> {
  const read = async ({ method, args }: Call) => {
    if (method === 'getDraw') return { timestamp: BigInt(timestamp) }

    const [from, until, first = 0, count = 0] = args as readonly number[]
    assert.deepEqual([from, until], [REQUEST, REQUEST])

    const upTo = (id: number) => BigInt(Math.max(0, Math.min(count, id + 1 - first)))
    return { expected: upTo(last), present: upTo(last - ineligible), lastId: BigInt(last) }
  }

  return checkDraw(partialMock({ read }), 3)
}

// test/contracts/producers/Producers.test.ts says who counts.
describe('checkDraw', () => {
  it('accepts a draw if at least half of the producers were eligible, however many there are', async () => {
    for (const half of [2, TURNOUT_PAGE]) {
      await check(2 * half, half)
      await assert.rejects(check(2 * half + 1, half + 1), {
        code: 'UNFAIR',
        message: new RegExp(`only ${half} of ${2 * half + 1} producers`),
      })
    }
  })

  it('rejects if the execution client does not know the draw, or lists producers without end', async () => {
    await assert.rejects(check(1, 0, 0), { code: 'MALFORMED' })
    await assert.rejects(check(2 ** 32, 0), { code: 'MALFORMED' })
  })
})
