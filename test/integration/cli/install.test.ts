import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { install, type Machine, THIS_MACHINE } from '../../../cli/producer/install/install.ts'
import { createSigner, openSigner, readPublicKeys } from '../../../operator/signer/open.ts'
import { createTempDir, password, scryptCost } from '../../unit/operator/signer/support.ts'

/**
 * Returns a machine whose root is a directory. It really copies files, but only records commands that change users or
 * services.
 */
async function setUp(test: TestContext, settings = 'OPENPOOLS_BACKUP_DIR=/mnt/100% safe\n') {
  const root = createTempDir(test)
  for (const folder of ['run/systemd/system', 'etc/systemd/system', 'var/lib'])
    mkdirSync(join(root, folder), { recursive: true })
  cpSync('packaging', join(root, 'opt/openpools/current'), { recursive: true })
  const from = join(root, 'alice')
  await createSigner({ dataDir: from, password, scryptCost })
  writeFileSync(join(from, 'settings.env'), settings)
  const calls: string[] = []
  const run = (failingCall = Number.POSITIVE_INFINITY) => {
    let count = 0
    const machine: Machine = {
      root,
      isSuperuser: true,
      run(program, ...args) {
        if (program === 'id') return calls.some((call) => call.startsWith('useradd')) ? undefined : 'no such user'
        if (count++ === failingCall) throw new Error('interrupted')
        calls.push([program, ...args].join(' '))
        return program === 'cp' ? THIS_MACHINE.run(program, ...args) : undefined
      },
    }
    return install({ from, approve: async () => {} }, machine)
  }
  return { root, from, target: join(root, 'var/lib/openpools'), calls, run }
}

describe('openpools install', () => {
  it('ends with one copy of the keys and both units, wherever it was interrupted before', async (test) => {
    for (let failingCall = 0; failingCall < 10; failingCall++) {
      const { root, from, target, calls, run } = await setUp(test)
      const keys = readPublicKeys(from)
      await assert.rejects(run(failingCall), /interrupted/)
      assert.ok(!(existsSync(from) && existsSync(target)))
      assert.deepEqual(await run(), [])
      assert.deepEqual(readPublicKeys(target), keys)
      assert.deepEqual(
        [readdirSync(root).sort(), readdirSync(join(root, 'var/lib'))],
        [['etc', 'opt', 'run', 'var'], ['openpools']],
      )
      assert.equal(calls.filter((call) => call.startsWith('useradd')).length, 1)
      assert.ok(calls.includes('systemctl restart openpools-signer.service openpools.service'))
      const unit = (name: string): string => readFileSync(join(root, 'etc/systemd/system', name), 'utf8')
      for (const name of ['openpools.service', 'openpools-signer.service']) assert.match(unit(name), /^MemoryMax=/m)
      assert.match(unit('openpools-signer.service.d/backup.conf'), /^ReadWritePaths="-\/mnt\/100%% safe"$/m)
    }
  })

  it('moves no keys that are in use, and overwrites none', async (test) => {
    const { from, target, run } = await setUp(test)
    const signer = await openSigner({ dataDir: from, password })
    await assert.rejects(run(), /stop the operator and its signer first/)
    signer.close()
    await createSigner({ dataDir: target, password, scryptCost })
    await assert.rejects(run(), /keys are never overwritten/)
    assert.ok(existsSync(from))
  })

  it('changes nothing if the service could not read the password', async (test) => {
    const { calls, run } = await setUp(test, 'OPENPOOLS_PASSWORD_FILE=/home/alice/password\n')
    await assert.rejects(run(), /could not reach \/home\/alice\/password.*OPENPOOLS_PASSWORD_FILE/)
    assert.deepEqual(calls, [])
  })
})
