import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { findSharedUnitTests, groupSharedUnitTests, needsOwnProcess } from '#tools/support/isolation.ts'
import { findTests, findTestsInTiers } from '#tools/support/suites.ts'

describe('needsOwnProcess', () => {
  const FILES_WITH_EFFECTS = {
    'sets Lodestar’s preset': 'test/unit/devnet/chain/beacon/genesis.test.ts',
    'patches the file system': 'test/unit/operator/signer/failed-erasures.test.ts',
    'patches the timers through a helper’s import': 'test/unit/operator/adapters/p2p/dial-back.test.ts',
    'patches a library’s class': 'test/unit/devnet/chain/execution/params-cache.test.ts',
    'has a hook outside any suite': 'test/unit/upkeep/tasks.test.ts',
  }

  for (const [effect, file] of Object.entries(FILES_WITH_EFFECTS)) {
    it(`is true for a file that ${effect}`, () => {
      assert.equal(needsOwnProcess(file), true)
    })
  }

  it('is false for a test of pure protocol logic', () => {
    assert.equal(needsOwnProcess('test/unit/operator/protocol/qbft/engine.test.ts'), false)
  })
})

describe('groupSharedUnitTests', () => {
  it('runs each unit test file exactly once, either shared or by itself', () => {
    const files = findTestsInTiers('unit', ['quick'])

    const [first, ...separate] = groupSharedUnitTests(files)

    assert.equal(first, 'tools/support/shared-unit-tests.ts')
    assert.deepEqual([...findSharedUnitTests(), ...separate].sort(), files)
  })

  it('leaves the files of other suites alone', () => {
    const files = findTests('simulation')

    assert.deepEqual(groupSharedUnitTests(files), files)
  })
})
