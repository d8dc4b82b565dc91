import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeMaxFaulty } from '#client/rules/cluster.ts'
import { createHashCrypto } from '#test/support/simulation/crypto.ts'
import { runSeed } from '#test/support/simulation/run.ts'
import { describeFailure, runSeeds } from '#test/support/simulation/seeds.ts'

describe('clusters of 4 and 7 under simulation', () => {
  it('agree, sign nothing slashable and finish once the network heals, on 12 schedules', async () => {
    const failures = await runSeeds({ from: 1, to: 12 })
    assert.equal(failures.length, 0, failures.map((failure) => describeFailure(failure)).join('\n'))
  })

  it('do the same after network faults that last many slots, on 2 schedules', async () => {
    const failures = await runSeeds({ from: 1, to: 2, storm: 'long' })
    assert.equal(failures.length, 0, failures.map((failure) => describeFailure(failure, ' --storm')).join('\n'))
  })

  it('violate an invariant within 1,000 schedules if the quorum is only f + 1', async () => {
    const getQuorum = (size: number) => computeMaxFaulty(size) + 1
    // Few schedules show the fault, and any change of timing picks other ones. Small clusters show it soonest.
    let found = ''

    for (let from = 1; from <= 1_000 && !/agreement|slashable/.test(found); from += 10) {
      found = (await runSeeds({ from, to: from + 9, size: 4, getQuorum }))
        .flatMap(({ violations }) => violations)
        .join()
    }

    assert.match(found, /agreement|slashable/)
  })

  it('replays a schedule exactly from its seed', async () => {
    const record = async (): Promise<string> => {
      const lines: string[] = []
      await runSeed({ seed: 4_242, size: 7, crypto: createHashCrypto(), trace: (line) => lines.push(line) })
      return lines.join('\n')
    }

    const first = await record()
    assert.ok(first.length > 1_000)
    assert.equal(await record(), first)
  })
})
