// The password of existing keys, from a pipe or from a file that an editor has changed.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { prepareRecovery } from '#cli/producer/init/recovery.ts'
import { replacePeerKey } from '#cli/producer/replace-peer-key/peer-key.ts'
import { restore } from '#cli/producer/restore/restore.ts'
import { createKeys, readVerifiedPassword } from '#cli/producer/shared/keys.ts'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { openWallet } from '#ethereum/keys/wallet.ts'
import { encryptWallet } from '#ethereum/keys/wallet-file.ts'
import { lockDataDir } from '#operator/adapters/store/lock.ts'
import { createPhrase } from '#operator/signer/keys/recovery-phrase.ts'
import { startMainnet } from '#test/support/operator/commands.ts'

const PASSWORD = 'blue kettle seven'
const phrase = createPhrase()

async function setUp(t: TestContext) {
  const { folder, beaconUrl } = await startMainnet(t)
  const paths = {
    folder,
    beaconUrl,
    dataDir: join(folder, 'data'),
    passwordFile: join(folder, 'password'),
    keyFile: join(folder, 'wallet'),
  }
  writeFileSync(paths.passwordFile, `${PASSWORD}\n`)
  writeFileSync(paths.keyFile, encryptWallet({ privateKey: Buffer.alloc(32, 1), password: PASSWORD, cost: 2 }))
  await createKeys({ ...paths, count: 1, phrase, lightKdf: true })
  return paths
}

type Paths = Awaited<ReturnType<typeof setUp>>

const OPENERS: Readonly<Record<string, (paths: Paths) => unknown>> = {
  'a wallet': openWallet,
  init: ({ dataDir, passwordFile }) => readVerifiedPassword(dataDir, passwordFile),
  'init --recover': (paths) => prepareRecovery({ ...paths, count: 1 }, phrase),
  'replace-peer-key': replacePeerKey,
  'restore --from': ({ folder, dataDir, passwordFile, beaconUrl }) =>
    restore({ dataDir: join(folder, 'new'), from: dataDir, passwordFile, beaconUrl }),
}
const FLAWED: Readonly<Record<string, readonly [content: string, cause: RegExp]>> = {
  'a trailing space': [`${PASSWORD} \n`, /trailing space/],
  'a trailing tab': [`${PASSWORD}\t\n`, /invisible/],
  'a bare CR': [`${PASSWORD}\r`, /carriage return/],
}

for (const [opener, open] of Object.entries(OPENERS)) {
  for (const [flaw, [content, cause]] of Object.entries(FLAWED)) {
    it(`${opener} names ${flaw} in a password that does not open the keys`, async (t) => {
      const paths = await setUp(t)
      writeFileSync(paths.passwordFile, content)

      await assert.rejects(async () => open(paths), { code: 'WRONG_PASSWORD', message: cause })
    })
  }
}

it('a wallet opens with a password that really ends in a space', async (t) => {
  const { keyFile, passwordFile } = await setUp(t)
  writeFileSync(keyFile, encryptWallet({ privateKey: Buffer.alloc(32, 1), password: `${PASSWORD} `, cost: 2 }))
  writeFileSync(passwordFile, `${PASSWORD} \n`)

  assert.equal(openWallet({ keyFile, passwordFile }).privateKey, `0x${'01'.repeat(32)}`)
})

describe('run with the password from a descriptor', () => {
  const RUN = `"$NODE" cli/main.ts run --data-dir "$DATA" --registry 0x${'11'.repeat(20)} --rpc-url "$URL" --beacon-url "$URL" --password-file`
  const lacksScript = spawnSync('script', ['-qec', 'true', '/dev/null']).status !== 0

  /** Runs a line with keys whose state another operator has locked, which `run` finds once its signer has opened them. */
  async function runLine(t: TestContext, program: string, args: readonly string[]): Promise<string> {
    const { dataDir, passwordFile, beaconUrl } = await setUp(t)
    t.after(lockDataDir(dataDir).release)

    const env = { ...createCleanEnv(), NODE: process.execPath, DATA: dataDir, FILE: passwordFile, URL: beaconUrl }
    const { stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8', input: `${PASSWORD}\n` })
    return stdout + stderr
  }

  for (const [name, line] of Object.entries({
    'a pipe on standard input': `cat "$FILE" | ${RUN} /dev/stdin`,
    'a file on standard input': `${RUN} /dev/stdin < "$FILE"`,
    'a socket on standard input': `${RUN} /dev/stdin`,
    'the descriptor that the signer has for its parent': `${RUN} /dev/fd/3 3< "$FILE"`,
    'the pipe of zsh’s <(…)': `${RUN} /dev/fd/11 11< <(cat "$FILE")`,
    'the pipe of bash’s <(…)': `${RUN} <(cat "$FILE")`,
  })) {
    it(`opens the keys with ${name}`, async (t) => {
      assert.match(await runLine(t, 'bash', ['-c', line]), /another process is using the directory \S+\/data:/)
    })
  }

  for (const path of ['/dev/stdin', '/dev/tty']) {
    it(`refuses the terminal ${path}`, {
      skip: lacksScript && 'this system has no "script" of util-linux',
    }, async (t) => {
      assert.match(await runLine(t, 'script', ['-qec', `${RUN} ${path}`, '/dev/null']), /that is a terminal/)
    })
  }
})
