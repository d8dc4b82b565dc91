import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { checkDraw } from '../../../../operator/ceremonies/rotation/fair-draw.ts'
import type { Producer } from '../../../../upkeep/core/network.ts'
import { producerWith } from '../../../support/network-state.ts'

const REQUEST = 10_000
const JOIN_AGE = 384
const THERE = { eligible: { from: JOIN_AGE, until: REQUEST + 1 } }
const AWAY = { eligible: { from: JOIN_AGE, until: REQUEST } }
const BACK = { eligible: { from: REQUEST + 1, until: 2 * REQUEST } }
const leftAt = (at: number) => ({ left: { at, bondFreeAt: 2 * at }, eligible: { from: JOIN_AGE, until: at + 1 } })

function check(producers: readonly Partial<Producer>[], timestamp = REQUEST): Promise<void> {
  const finalized = { producers: new Map(producers.map((changes, at) => [at + 1, producerWith(changes)])) }
  const rules = { chain: { slotsPerEpoch: 32, secondsPerSlot: 12 }, parameters: { joinAge: 1 } }
  const contracts = { ...rules, read: async () => ({ timestamp: BigInt(timestamp) }) }
  return checkDraw({ chain: { view: () => ({ finalized }) }, contracts } as never, 3)
}

describe('the draw of a next cluster', () => {
  it('is fair with half of the producers, whether the others are still away or back', async () => {
    await check([THERE, THERE, AWAY, BACK])
    await assert.rejects(check([THERE, THERE, AWAY, BACK, BACK]), { code: 'UNFAIR', message: /only 2 of 5 producers/ })
  })

  it('does not miss producers that were too young, or had left', async () => {
    await check([THERE, AWAY, { registered: REQUEST - JOIN_AGE + 1 }, leftAt(REQUEST - 1)])
    await assert.rejects(check([THERE, AWAY, { registered: REQUEST - JOIN_AGE }]), { code: 'UNFAIR' })
  })

  it('counts producers that have left since as they were at its request', async () => {
    await check([leftAt(REQUEST), leftAt(REQUEST + 5), AWAY, AWAY])
    await assert.rejects(check([THERE, AWAY, { ...leftAt(REQUEST + 5), ...AWAY }]), { code: 'UNFAIR' })
  })

  it('is not judged by an execution client that does not know it', async () => {
    await assert.rejects(check([THERE], 0), { code: 'MALFORMED' })
  })
})
