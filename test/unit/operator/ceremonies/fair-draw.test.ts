import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Call } from '#contracts/ports.ts'
import { checkDraw } from '#operator/protocol/state/fair-draw.ts'
import { partialMock } from '#test/support/mock.ts'
import { TURNOUT_PAGE } from '#upkeep/state/turnout.ts'

const DRAW_ID = 3

/** Returns contracts that report a draw among producers 1 to `total`, of which the first `eligible` were eligible. */
function mockContracts({ total = 1, eligible = 1, requestedAt = 10_000 }): Parameters<typeof checkDraw>[0] {
  const read = async ({ method, args }: Call) => {
    if (method === 'getDraw') return { timestamp: BigInt(requestedAt) }

    const [from, until, firstId = 0, pageSize = 0] = args as readonly number[]
    assert.deepEqual({ from, until }, { from: requestedAt, until: requestedAt })

    const countInPage = (lastId: number) => BigInt(Math.max(0, Math.min(pageSize, lastId + 1 - firstId)))
    return { expected: countInPage(total), present: countInPage(eligible), lastId: BigInt(total) }
  }

  return partialMock({ read })
}

// test/contracts/producers/Producers.test.ts says who counts.
describe('checkDraw', () => {
  // The larger network is read in several pages.
  for (const eligible of [2, TURNOUT_PAGE]) {
    it(`accepts a draw for which exactly half of ${2 * eligible} producers were eligible`, async () => {
      const contracts = mockContracts({ total: 2 * eligible, eligible })

      await assert.doesNotReject(checkDraw(contracts, DRAW_ID))
    })

    it(`rejects a draw for which just under half of ${2 * eligible + 1} producers were eligible`, async () => {
      const total = 2 * eligible + 1
      const contracts = mockContracts({ total, eligible })

      await assert.rejects(checkDraw(contracts, DRAW_ID), {
        code: 'UNFAIR',
        message: new RegExp(`\\b${eligible} of ${total}\\b`),
      })
    })
  }

  it('rejects a draw that the execution client does not know', async () => {
    const contracts = mockContracts({ requestedAt: 0 })

    await assert.rejects(checkDraw(contracts, DRAW_ID), { code: 'MALFORMED' })
  })

  it('rejects if the execution client claims an implausible number of producers', async () => {
    const contracts = mockContracts({ total: 2 ** 32, eligible: 2 ** 32 })

    await assert.rejects(checkDraw(contracts, DRAW_ID), { code: 'MALFORMED' })
  })
})
