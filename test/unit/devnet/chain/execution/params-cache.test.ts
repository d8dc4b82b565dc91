import assert from 'node:assert/strict'
import { it } from 'node:test'
import { paramsBlock } from '@ethereumjs/block'
import { Common, Hardfork, Mainnet } from '@ethereumjs/common'
import { paramsEVM } from '@ethereumjs/evm'
import { paramsTx } from '@ethereumjs/tx'
import { paramsVM } from '@ethereumjs/vm'

const SETS = [paramsBlock, paramsTx, paramsVM, paramsEVM]

/**
 * Applies parameter sets and hardforks to a `Common` and its copies in a mixed order. Returns all caches after each
 * step.
 */
function collectParameters(): readonly unknown[] {
  const snapshots: unknown[] = []
  const rules = new Common({ chain: Mainnet, hardfork: Hardfork.London })
  const all = [rules, rules.copy()]

  for (const [i, hardfork] of [Hardfork.Prague, Hardfork.Cancun, Hardfork.Osaka, Hardfork.Prague].entries())
    for (const [j, set] of [...SETS, ...SETS.slice(i), ...SETS].entries()) {
      const common = all[j % all.length] ?? rules
      if (j % 3 === 0) common.setHardfork(hardfork)
      common.updateParams(set)
      if (j % 5 === 0) all.push(common.copy())
      snapshots.push(
        all.map((instance) => ({ ...(instance as unknown as { readonly _paramsCache: object })._paramsCache })),
      )
    }

  return snapshots
}

it('params-cache yields the same parameters as EthereumJS does without it', async () => {
  const expected = collectParameters()
  const { updateParams } = Common.prototype
  // By URL, as the client preloads it.
  await import(import.meta.resolve('../../../../../devnet/chain/execution/params-cache.mjs'))
  assert.notEqual(Common.prototype.updateParams, updateParams)
  assert.deepEqual(collectParameters(), expected)
})
