import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { HDNodeWallet } from 'ethers'
import { startChain } from '../../devnet/chain/start-chain.ts'
import { smallShape } from '../../devnet/life/shape.ts'
import { startMinimalNode } from '../support/chain/minimal-node.ts'

const LIFE = fileURLToPath(new URL('../../devnet/life/main.ts', import.meta.url))

it('a network lives its whole life on a beacon node that gives the least', { timeout: 2_400_000 }, async (test) => {
  const chain = await startChain({ ...smallShape().chain, slotSeconds: 2 })
  test.after(() => chain.stop())
  const minimal = await startMinimalNode(chain.beaconUrl, 'old')
  test.after(() => minimal.stop())
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-minimal-'))
  const keyFile = join(folder, 'key')
  writeFileSync(keyFile, HDNodeWallet.fromPhrase(chain.mnemonic).privateKey, { mode: 0o600 })

  const flags = ['--rpc-url', chain.executionUrl, '--beacon-url', minimal.url, '--key-file', keyFile, '--keep', join(folder, 'life')]
  const life = spawn(process.execPath, [LIFE, '--once', ...flags], { stdio: 'inherit', signal: test.signal })
  const [code] = await once(life, 'exit')
  assert.equal(code, 0, `the life failed: its logs are in ${folder}`)
  rmSync(folder, { recursive: true })
})
