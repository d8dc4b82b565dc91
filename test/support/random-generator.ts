import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import type { TestContext } from 'node:test'

/**
 * Observes `randomBytes` of `node:crypto` during a test, and replaces it if `generate` is given. Returns a list that
 * gets a copy of each output.
 */
export function recordRandomBytes(
  test: TestContext,
  generate: (size: number) => Buffer = crypto.randomBytes,
): readonly Buffer[] {
  const outputs: Buffer[] = []
  const { mock } = test.mock.method(crypto, 'randomBytes', (size: number) => {
    const bytes = generate(size)
    outputs.push(Buffer.from(bytes))
    return bytes
  })
  syncBuiltinESMExports()
  test.after(() => {
    mock.restore()
    syncBuiltinESMExports()
  })
  return outputs
}
