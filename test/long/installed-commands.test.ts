// The commands of an installed operator, with real users and a signer that has turned hostile. A mount namespace gives
// them an /etc and a /var/lib of their own. The services themselves run in `npm run test:install`.
import assert from 'node:assert/strict'
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { type ActiveNetwork, ETH, startActiveNetwork } from '../browser/support/active-network.ts'
import { startMainnet } from '../unit/cli/account/support.ts'

const SIGNER_UID = '4711'
const USER_UID = '4712'
const DATA_DIR = '/var/lib/openpools'
/** What `install --prepare` leaves. The program and Node are mounted where every user can read them. */
const SET_UP = `
  mkdir "$1/etc"; cp -a /etc/. "$1/etc"; mount --bind "$1/etc" /etc
  sed -i /^openpools:/d /etc/passwd /etc/group; rm -rf /etc/openpools
  echo openpools:x:${SIGNER_UID}:${SIGNER_UID}::${DATA_DIR}:/bin/false >> /etc/passwd
  echo openpools:x:${SIGNER_UID}: >> /etc/group
  mkdir "$1/program"; mount --bind . "$1/program"
  touch "$1/node"; mount --bind "$2" "$1/node"
  mount -t tmpfs -o mode=755 none /var/lib
  install -d -o openpools -g openpools -m 700 ${DATA_DIR}
  install -D -m 600 /dev/null /etc/openpools/settings.env
  echo ready; read end`

const skip = spawnSync('unshare', ['--mount', 'true']).status !== 0 && 'this needs root, and unshare of util-linux'

describe('the commands of an installed operator', { skip }, () => {
  const top = mkdtempSync(join(tmpdir(), 'open-pools-installed-'))
  const ownerKey = join(top, 'owner.key')
  const phraseFile = join(top, 'phrase')
  const backup = '/var/lib/backup'
  let namespace: ReturnType<typeof spawn>
  let chain: ActiveNetwork

  const run = (uid: string, ...command: readonly string[]) =>
    new Promise<{ isOk: boolean; output: string }>((resolve) => {
      const args = ['--mount', '--target', String(namespace.pid), '--setuid', uid, '--setgid', uid, ...command]
      execFile(
        'nsenter',
        args,
        { env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: top } },
        (error, stdout, stderr) => resolve({ isOk: error === null, output: stdout + stderr }),
      )
    })
  const openpools = (uid: string, ...args: readonly string[]) =>
    run(uid, join(top, 'node'), '--disable-warning=ExperimentalWarning', join(top, 'program/cli/main.ts'), ...args)
  const expectSuccess = async (running: ReturnType<typeof run>): Promise<string> => {
    const { isOk, output } = await running
    assert.ok(isOk, output)
    return output
  }
  const sudo = (...args: readonly string[]) => expectSuccess(openpools('0', ...args))
  const shell = (uid: string, script: string) => expectSuccess(run(uid, 'sh', '-ec', script))
  const assertSignerOwnsAll = async () => assert.equal(await shell('0', `find ${DATA_DIR} ! -user openpools`), '')
  const readNetwork = async () => JSON.parse(await shell('0', `cat ${DATA_DIR}/signer/network.json`))

  before(async () => {
    chmodSync(top, 0o755)
    namespace = spawn('unshare', ['--mount', 'sh', '-ec', SET_UP, 'sh', top, process.execPath], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    await Promise.race([once(namespace.stdout ?? namespace, 'data'), once(namespace, 'exit')])
    assert.equal(namespace.exitCode, null)
    chain = await startActiveNetwork()
    writeFileSync(ownerKey, (await chain.createUser(100n * ETH)).privateKey, { mode: 0o600 })
    const nodes = ['--rpc-url', chain.rpcUrl, '--registry', chain.addresses.registry]
    await sudo('init', '--light-kdf', ...nodes, '--owner-key-file', ownerKey, '--phrase-file', phraseFile)
  })
  after(() => {
    chain?.close()
    namespace?.kill()
    // The mounts exist only in the namespace, so this sees empty mount points.
    rmSync(top, { recursive: true })
  })

  it('init gives the keys to the signer, and the settings to root', async () => {
    await assertSignerOwnsAll()
    assert.equal(await shell('0', `ls ${DATA_DIR}`), 'password\npeer-identity.json\nsigner\n')
    assert.equal(await shell('0', 'stat -c "%U %a" /etc/openpools/settings.env'), 'root 600\n')
  })

  it('without sudo they say to use it, also for the signer’s user', async () => {
    for (const [uid, ...args] of [
      [USER_UID, 'doctor'],
      [USER_UID, 'init'],
      [SIGNER_UID, 'leave', '--data-dir', DATA_DIR],
    ] as const)
      assert.match((await openpools(uid, ...args)).output, new RegExp(`needs sudo: "sudo openpools ${args[0]}"\n$`))
  })

  it('register pays the registry of root’s settings, with a key that the signer cannot read', async () => {
    await shell(SIGNER_UID, `echo OPENPOOLS_REGISTRY=0x${'66'.repeat(20)} > ${DATA_DIR}/settings.env`)
    assert.match(await sudo('register', '--yes'), /Registered as producer.*^ {2}sudo openpools install$/ms)
    assert.match(await sudo('add-bond', '--yes'), /the bond of producer \d+/i)
    await assertSignerOwnsAll()
  })

  it('they follow no link of the signer with root’s rights', async () => {
    const manifest = `${DATA_DIR}/signer/manifest.json`
    const secret = join(top, 'secret')
    await shell('0', `install -m 600 ${manifest} ${secret}`)
    await shell(SIGNER_UID, `mv ${manifest} ${manifest}.old; ln -s ${secret} ${manifest}`)
    try {
      for (const args of [['leave', '--status'], ['register', '--yes'], ['init']])
        assert.match((await openpools('0', ...args)).output, /no permission for .*manifest\.json/, args[0])
    } finally {
      await shell(SIGNER_UID, `mv ${manifest}.old ${manifest}`)
    }
    await shell(SIGNER_UID, `ln -s ${ownerKey} ${DATA_DIR}/link`)
    const { output } = await openpools('0', 'leave', '--owner-key-file', `${DATA_DIR}/link`)
    assert.match(output, /root does not use .*link, because a service could change/)
  })

  it('slashing-protection exports to a file of root’s', async (test) => {
    const { beaconUrl } = await startMainnet(test, await readNetwork())
    const file = join(top, 'records.json')
    await sudo('slashing-protection', 'export', '--beacon-url', beaconUrl, '--to', file)
    assert.equal(JSON.parse(readFileSync(file, 'utf8')).metadata.interchange_format_version, '5')
    await assertSignerOwnsAll()
  })

  it('init --recover and restore bring back a backup that belongs to the user id of a lost system', async (test) => {
    const { beaconUrl } = await startMainnet(test, await readNetwork())
    await shell('0', `mv ${DATA_DIR} ${backup}; chown -R 4713 ${backup}`)
    await shell('0', `cd ${backup}; rm -f password settings.env link signer/protection.sqlite*`)
    const next = await sudo('init', '--recover', '--light-kdf', '--phrase-file', phraseFile)
    assert.match(next, /^settings +\/etc\/openpools\/settings\.env$/m)
    assert.match(
      await sudo('restore', '--yes', '--from', backup, '--beacon-url', beaconUrl),
      /"sudo openpools install"/,
    )
    await assertSignerOwnsAll()
    assert.match(await sudo('leave', '--yes'), /Asked to leave.*"sudo openpools status"/s)
  })
})
