import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { rpcServer } from '#test/support/adapters/json-rpc.ts'
import { MAINNET_SPEC, specServer } from '#test/support/chain/spec-server.ts'
import { openpoolsShared } from '#test/support/processes/operator-process.ts'

const dir = mkdtempSync(join(tmpdir(), 'open-pools-deploy-'))
const keyFile = join(dir, 'key')
const KEY = `0x${'11'.repeat(32)}`

describe('openpools deploy', () => {
  after(() => rmSync(dir, { recursive: true }))

  const run = async (...args: string[]) => {
    const { status, stdout, stderr } = await openpoolsShared([...(args[0] === 'verify' ? [] : ['deploy']), ...args])
    return { code: status, output: stdout + stderr }
  }

  it('prints its help', async () => {
    const { code, output } = await run('--help')
    assert.equal(code, 0)
    for (const flag of ['--rpc-url', '--beacon-url', '--key-file', '--network', '--parameters'])
      assert.ok(output.includes(flag), flag)
  })

  it('names a missing flag: it guesses no parameters, and verifies nothing without a beacon node', async () => {
    const clients = ['--rpc-url', 'http://127.0.0.1:9', '--beacon-url', 'http://127.0.0.1:9']
    const cases: readonly (readonly [args: readonly string[], flag: string])[] = [
      [clients.slice(0, 2), '--beacon-url'],
      [[...clients, '--key-file', keyFile], '--network'],
      [['verify', ...clients.slice(0, 2), '--registry', `0x${'ab'.repeat(20)}`], '--beacon-url'],
    ]

    for (const [args, flag] of cases) {
      const { code, output } = await run(...args)
      assert.equal(code, 1)
      assert.match(output, new RegExp(`^openpools: required option '${flag} <`))
    }
  })

  it('reports an unreachable beacon node, and never prints the key', async () => {
    writeFileSync(keyFile, KEY)

    const clients = ['--rpc-url', 'http://127.0.0.1:9', '--beacon-url', 'http://127.0.0.1:9']
    const { code, output } = await run(...clients, '--key-file', keyFile, '--network', 'mainnet')
    assert.equal(code, 1)
    assert.match(output, /^openpools: \S+: the beacon node is unreachable: /)
    assert.ok(!output.includes(KEY.slice(2)))
  })

  it('deploys neither the devnet’s nor the testnet’s parameters on mainnet', async (t) => {
    writeFileSync(keyFile, KEY)

    const beacon = specServer(MAINNET_SPEC)
    const execution = rpcServer({ eth_chainId: () => '0x1' })
    await Promise.all([beacon.start(), execution.start()])
    t.after(() => Promise.all([beacon.stop(), execution.stop()]))

    const clients = ['--rpc-url', execution.url, '--beacon-url', beacon.url]

    for (const network of ['devnet', 'hoodi']) {
      const { output } = await run(...clients, '--key-file', keyFile, '--network', network)
      assert.equal(
        output,
        `openpools: --network ${network} is not for chain 1, with epochs of 32 slots: choose mainnet, or pass your own set with --parameters\n`,
      )
    }
  })
})
