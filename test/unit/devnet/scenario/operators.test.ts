import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { assertNoUnhandledError } from '#devnet/scenario/operators.ts'
import { UNHANDLED_ERROR } from '#operator/app/node/lifecycle.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

it('assertNoUnhandledError quotes an unhandled error from the log of an operator', (test) => {
  const dataDir = createTempDir(test)
  const entries = [{ msg: 'duty missed' }, { reason: 'x is undefined', msg: UNHANDLED_ERROR }]
  writeFileSync(join(dataDir, 'operator.log'), entries.map((entry) => JSON.stringify(entry)).join('\n'))

  assert.throws(() => assertNoUnhandledError([{ name: 'operator-2', dataDir }]), /operator-2 .*x is undefined/)
})
