import assert from 'node:assert/strict'
import { globSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { formatStartHint } from '#cli/producer/start-hint.ts'
import { readStatus } from '#cli/producer/status/table.ts'
import { getErrorMessage } from '#common/errors.ts'
import { getRunArguments, PUBLIC_CHAINS } from '#common/public-chains.ts'
import { rewriteHints } from '#operator/app/layout.ts'
import { assertTwoUsers } from '#operator/app/node/keys.ts'
import { bindKeysToNetwork } from '#operator/signer/network.ts'
import { SIGNER_DIR } from '#operator/signer/open.ts'
import { MAINNET_NETWORK } from '#test/support/chain/spec-server.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

const LOCAL_CHAIN = 31_337n
const NOWHERE = 'http://127.0.0.1:1'

for (const chainId of [...PUBLIC_CHAINS, LOCAL_CHAIN]) {
  it(`the hints on chain ${chainId} name a command that the operator accepts there`, async (test) => {
    const dataDir = createTempDir(test)
    mkdirSync(join(dataDir, SIGNER_DIR))
    await bindKeysToNetwork([dataDir], { ...MAINNET_NETWORK, chainId: String(chainId) })

    const nextSteps = formatStartHint(dataDir, chainId).join('\n')
    const noAnswer = await readStatus(NOWHERE, dataDir).then(() => assert.fail('an operator answers'), getErrorMessage)

    for (const hint of [nextSteps, noAnswer]) {
      const [, flag, dir] = /openpools run( --single-user)? --data-dir ([^"\n]+)/.exec(hint) ?? assert.fail(hint)
      assert.equal(dir, dataDir)

      assertTwoUsers({ dataDir, keys: { passwordFile: '' }, ...(flag !== undefined && { singleUser: true }) }, chainId)
    }

    assert.equal(nextSteps.includes('can read the keys'), chainId !== LOCAL_CHAIN)
  })

  it(`the hints on chain ${chainId} start the services of an installed operator`, () => {
    const hint = `  openpools ${getRunArguments(chainId)}`
    assert.equal(rewriteHints(hint, 'systemd'), '  sudo openpools install')
    assert.equal(rewriteHints(hint, 'compose'), '  ./ethd up')
    assert.equal(rewriteHints(hint, '', './openpools'), `  ./${hint.trim()}`)
  })
}

it('no message or page spells out "openpools run", except for texts that describe the command', () => {
  const files = globSync('{cli,dapp,deploy,lib,operator}/**/*.{ts,tsx}').filter((file) =>
    /^(?!\s*(\/?\*|\/\/)).*(openpools run\b|formatCommand\(.run)/m.test(readFileSync(file, 'utf8')),
  )
  assert.deepEqual(files.sort(), ['cli/producer/run/command.ts', 'cli/producer/signer.ts', 'cli/support/settings.ts'])
})
