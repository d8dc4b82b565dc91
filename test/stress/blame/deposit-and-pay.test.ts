import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeThreshold } from '#client/rules/cluster.ts'
import { listIds } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import type { PayBody } from '#operator/protocol/messages/pay.ts'
import { GLOAS } from '#test/support/simulation/deposit/chain.ts'
import { BYZANTINE_BEHAVIORS, runDeposits } from '#test/support/simulation/deposit/run.ts'
import { createPayCase } from '#test/support/simulation/pay/payroll.ts'
import { runPay } from '#test/support/simulation/pay/run.ts'

/** Each slot has a block, so that no task fails for an empty slot. */
const conditions = { ...GLOAS, empty: 0, orphaned: 0 }

/** For each message about pay, whether the agreement is lost if too many members never send it. */
const IS_NEEDED: Readonly<Record<PayBody['kind'], boolean>> = {
  reports: true,
  vote: true,
  signed: false,
  request: false,
}

for (const size of [4, 16]) {
  const tooMany = size - computeThreshold(size) + 1

  describe(`the deposit of a cluster of ${size}`, () => {
    for (const behavior of BYZANTINE_BEHAVIORS) {
      it(`succeeds, or blames the members with the behavior "${behavior}"`, async () => {
        const byzantine = Array(tooMany).fill(behavior)

        const { blame, deposits } = await runDeposits({ seed: 1, size, conditions, byzantine, slots: 24 })

        assert.deepEqual(blame.failures, [])

        const verdicts = new Set(blame.named.map((ids = []) => ids.toSorted((a, b) => a - b).join()))
        assert.deepEqual([...verdicts], [deposits.length > 0 ? '' : blame.byzantine.join()])
      })
    }

    it('fails no task during a slashing pause', async () => {
      const { blame } = await runDeposits({ seed: 1, size, conditions, price: { isSlashingPaused: true }, slots: 8 })
      assert.deepEqual(blame.failures, [])
    })

    it('fails its task in each slot if the execution client is one block behind', async () => {
      const { blame } = await runDeposits({ seed: 1, size, conditions, isLagging: true, slots: 8 })
      assert.ok(blame.failures.length >= 7 * size, `${blame.failures.length} failures`)
    })
  })

  describe(`the pay of a cluster of ${size}`, () => {
    const terms = { 'a rotation': {}, 'the end of a pool': { payCase: createPayCase(listIds<ProducerId>(size)) } }

    for (const [kind, isNeeded] of Object.entries(IS_NEEDED)) {
      for (const [occasion, options] of Object.entries(terms)) {
        it(`fails no task at ${occasion} if members fall silent before "${kind}"`, async () => {
          const { failures, paid } = await runPay({ seed: 1, size, ...options, silentFrom: kind as PayBody['kind'] })

          assert.deepEqual(failures, [])
          if (isNeeded) assert.equal(paid, undefined)
        })
      }
    }
  })
}
