import assert from 'node:assert/strict'
import { it } from 'node:test'
import { Common, Hardfork, Mainnet } from '@ethereumjs/common'
import { createEVM } from '@ethereumjs/evm'

type Database = {
  get(key: string | Uint8Array): Promise<Uint8Array | undefined>
  put(key: string | Uint8Array, value: Uint8Array): Promise<void>
  del(key: string | Uint8Array): Promise<void>
}

/** The first code loops ten times, and pushes data that looks like JUMPDEST. The second jumps into such data. */
const COUNTDOWN = '600a5b6001900380600257615b5b0160005260206000f3'
const INVALID_JUMP = '615b5b600156'

/** Runs the codes on two EVMs, both as the same byte arrays and as copies, and returns all results. */
async function runCodes(): Promise<readonly (readonly [string, string | undefined, bigint])[]> {
  const codes = [COUNTDOWN, INVALID_JUMP].map((code) => Uint8Array.from(Buffer.from(code, 'hex')))
  const results: [string, string | undefined, bigint][] = []

  for (let machine = 0; machine < 2; machine++) {
    const evm = await createEVM({ common: new Common({ chain: Mainnet, hardfork: Hardfork.Prague }) })

    for (const code of [...codes, ...codes, ...codes.map((code) => code.slice())]) {
      const { executionGasUsed, returnValue, exceptionError } = await evm.runCode({ code, gasLimit: 100_000n })
      results.push([Buffer.from(returnValue).toString('hex'), exceptionError?.error.split(' at ')[0], executionGasUsed])
    }
  }

  return results
}

it('state-cache changes no result of the EVM or the database, and caches only content-addressed keys', async () => {
  const expected = await runCodes()
  assert.deepEqual(
    expected.slice(0, 2).map(([value, error]) => [value, error]),
    [
      ['5b5b'.padStart(64, '0'), undefined],
      ['', 'invalid JUMP'],
    ],
  )

  // By URL, as the client preloads it.
  await import(import.meta.resolve('../../../../../devnet/chain/execution/state-cache.mjs'))
  assert.deepEqual(await runCodes(), expected)

  const level = new URL('../src/execution/level.js', import.meta.resolve('@ethereumjs/client')).href
  const { LevelDB } = (await import(level)) as { readonly LevelDB: new () => Database }
  const database = new LevelDB()
  const otherDatabase = new LevelDB()
  const hashes = ['ab'.repeat(32), 'ef'.repeat(39), `63${'cd'.repeat(32)}`]
  const name = 'head'

  for (const key of [...hashes, name]) {
    assert.equal(await database.get(key), undefined)

    await database.put(key, Uint8Array.of(1))
    assert.deepEqual(await database.get(key), Uint8Array.of(1))
    assert.equal(await otherDatabase.get(key), undefined, 'each database has its own')
  }

  // Only content-addressed keys are cached.
  await database.put(name, Uint8Array.of(2))
  assert.deepEqual(await database.get(name), Uint8Array.of(2))
  for (const key of hashes) assert.equal(await database.get(key), await database.get(key), 'the same bytes, not a copy')
})
