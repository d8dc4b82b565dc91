import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { ProcessExits } from '#devnet/scenario/watch/process-exits.ts'

test('ProcessExits reports an unexpected exit to the current listener, or else to the next one', async () => {
  const exits = new ProcessExits()
  const operator = Promise.withResolvers<number | null>()
  const killed = Promise.withResolvers<null>()
  const chain = Promise.withResolvers<number | null>()
  exits.watch({
    name: 'operator-1',
    process: { ended: operator.promise },
    isExpected: () => false,
    lastOutput: () => 'the disk is full',
  })
  exits.watch({ name: 'operator-2', process: { ended: killed.promise }, isExpected: () => true, lastOutput: () => '' })
  exits.watch({
    name: 'the chain',
    process: { ended: chain.promise },
    isExpected: () => false,
    lastOutput: () => 'see its log',
  })
  assert.equal(exits.hasUnexpectedExit, false)

  const first: string[] = []
  const stop = exits.onUnexpectedExit((reason) => first.push(reason))
  killed.resolve(null)
  await turn()
  assert.deepEqual(first, [])

  operator.resolve(1)
  await turn()
  assert.deepEqual(first, ['operator-1 ended with status 1: the disk is full'])

  assert.equal(exits.hasUnexpectedExit, true)

  stop()
  chain.resolve(2)
  await turn()
  assert.equal(first.length, 1)

  const second: string[] = []
  exits.onUnexpectedExit((reason) => second.push(reason))
  assert.deepEqual(second, ['the chain ended with status 2: see its log'])
})
