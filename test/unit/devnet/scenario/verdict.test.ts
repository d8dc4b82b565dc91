import assert from 'node:assert/strict'
import { it } from 'node:test'
import { judgeDuties, needsLargerSample, wasMachineBusy } from '#devnet/scenario/verdict.ts'

type Ratio = readonly [included: number, due: number]
const GOOD = { included: 50, due: 50 }

function verdict(duty: 'attestations' | 'proposals' | 'syncMessages', all: Ratio, keptUp: Ratio): string {
  const duties = ([included, due]: Ratio) => ({
    attestations: GOOD,
    proposals: GOOD,
    syncMessages: GOOD,
    [duty]: { included, due },
  })
  const { broken, open } = judgeDuties({ all: duties(all), keptUp: duties(keptUp) })
  return broken.length > 0 ? 'fails' : open.length > 0 ? 'waits' : 'passes'
}

it('judgeDuties waits for more duties instead of failing if the machine was busy', () => {
  assert.equal(verdict('attestations', [91, 114], [0, 0]), 'waits')
  assert.equal(verdict('attestations', [91, 114], [12, 12]), 'waits')
  assert.equal(verdict('attestations', [91, 114], [37, 40]), 'waits')
  assert.equal(verdict('attestations', [119, 142], [40, 40]), 'passes')
  assert.equal(verdict('attestations', [113, 114], [0, 0]), 'passes', 'enough were included even with the busy slots')
  assert.equal(verdict('proposals', [9, 20], [2, 3]), 'waits')
  assert.equal(verdict('proposals', [11, 22], [4, 5]), 'passes')
})

it('judgeDuties fails on misses in slots in which the machine kept up, however many others are excused', () => {
  assert.equal(verdict('attestations', [91, 114], [91, 114]), 'fails')
  assert.equal(verdict('attestations', [20, 30], [20, 30]), 'fails')
  assert.equal(verdict('attestations', [900, 1_000], [72, 80]), 'fails')
  assert.equal(verdict('proposals', [12, 40], [3, 10]), 'fails')
  assert.equal(verdict('syncMessages', [0, 150], [0, 40]), 'fails')
})

it('judgeDuties neither passes nor fails a small sample that more duties could bring to the target', () => {
  assert.equal(verdict('attestations', [9, 10], [9, 10]), 'waits')
  assert.equal(verdict('attestations', [19, 20], [19, 20]), 'passes')
  assert.equal(verdict('attestations', [5, 10], [5, 10]), 'fails')
  assert.equal(verdict('proposals', [0, 1], [0, 1]), 'waits')
  assert.equal(verdict('proposals', [0, 3], [0, 3]), 'fails')
})

for (const { story, isStrict, verdict: judged, waits } of [
  { story: 'the short story', isStrict: false, verdict: { broken: [], open: ['proposals 0 of 1'] }, waits: false },
  { story: 'the full story', isStrict: true, verdict: { broken: [], open: ['proposals 0 of 1'] }, waits: true },
  { story: 'a failed story', isStrict: true, verdict: { broken: ['attestations'], open: ['proposals'] }, waits: false },
]) {
  it(`${story} ${waits ? 'waits' : 'does not wait'} for a rule that is undecided`, () => {
    assert.equal(needsLargerSample(judged, isStrict), waits)
  })
}

it('wasMachineBusy excuses the slots around a busy one', () => {
  const machine = { lostFractionBetween: (from: number) => (from === 10_000 ? 0.9 : 0.2) }
  const slots = Array.from({ length: 20 }, (_, slot) => slot)
  assert.deepEqual(
    slots.filter((slot) => wasMachineBusy(machine, (other) => other * 1_000, slot)),
    [9, 10, 11, 12],
  )
})
