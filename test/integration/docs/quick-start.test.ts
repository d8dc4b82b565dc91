import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { it, type TestContext } from 'node:test'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { listCodeBlocks } from '#test/support/markdown.ts'

/** With -e a shell stops at the first command that fails. Only an interactive zsh takes `#` for an argument. */
const SHELLS = { bash: ['-e'], zsh: ['-e', '-f', '-i', '+m'] } as const
type Shell = keyof typeof SHELLS

const NETWORK_COMMAND = 'npm run dev'
const MAX_README_WORDS = 1_390
const EXAMPLE_FILE = 'stake.ts'

/** Returns a directory of links to the project, so that the test does not touch a user's copy of the example. */
function linkProject(t: TestContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'open-pools-readme-'))
  t.after(() => rmSync(dir, { recursive: true }))
  for (const name of readdirSync('.')) if (name !== EXAMPLE_FILE) symlinkSync(resolve(name), join(dir, name))
  return dir
}

function readSection(file: string, heading: string): string {
  const [, section] = new RegExp(`^## ${heading}\n(.*?)^## `, 'ms').exec(readFileSync(file, 'utf8')) ?? []
  return section ?? assert.fail(`${file} has no section "${heading}"`)
}

function paste(shell: Shell, dir: string, lines: string) {
  const env = { ...createCleanEnv(), HOME: dir, npm_config_update_notifier: 'false' }
  // Detached, so that zsh does not take over the terminal in which the tests run.
  const child = spawn(shell, SHELLS[shell], { cwd: dir, env, detached: true })
  child.stdin.end(`${lines}\n`)
  return child
}

/** Pastes the command that starts a network into a shell that stays open. Returns the export line that it prints. */
async function startNetwork(t: TestContext, shell: Shell, dir: string, command: string): Promise<string> {
  const { pid = assert.fail(`cannot start ${shell}`), stdout, stderr } = paste(shell, dir, command)
  const errors = text(stderr)

  for await (const line of createInterface({ input: stdout })) {
    if (!line.trim().startsWith('export ')) continue
    t.after(() => process.kill(-pid, 'SIGKILL'))
    return line
  }

  return assert.fail(`${command} printed no export line: ${await errors}`)
}

for (const shell of ['bash', 'zsh'] as const) {
  const skip = spawnSync(shell, ['--version']).error !== undefined && `install the package "${shell}"`
  it(`the README’s quick start works as pasted into ${shell}`, { skip }, async (t) => {
    const quickStart = readSection('README.md', 'Try it')
    // `.ci/run` runs the README's other commands.
    assert.ok(quickStart.includes(`| \`${NETWORK_COMMAND}\` |`), `the README does not offer ${NETWORK_COMMAND}`)

    const steps = listCodeBlocks(quickStart + readSection('docs/integrators.md', 'Stake with ethers'))
    const dir = linkProject(t)
    const exportLine = await startNetwork(t, shell, dir, NETWORK_COMMAND)

    let output = ''

    for (const { language, code } of steps) {
      if (language === 'ts') {
        writeFileSync(join(dir, EXAMPLE_FILE), code)
        continue
      }

      const child = paste(shell, dir, `${exportLine}\n${code}`)
      const [stdout, stderr, [status]] = await Promise.all([
        text(child.stdout),
        text(child.stderr),
        once(child, 'exit'),
      ])
      assert.equal(status, 0, `${code}\n${stdout}\n${stderr}`)

      output += stdout
    }

    assert.match(output, /0\.49\d* ETH paid to 0x/)
    // The test account starts with a little over 40 bETH.
    assert.match(output, /^41\.5\d* bETH$/m)
  })
}

it('the README has at most 1,390 words, for a reader with five minutes', () => {
  const words = readFileSync('README.md', 'utf8').trim().split(/\s+/).length

  assert.ok(words <= MAX_README_WORDS, `it has ${words} words`)
})

it('no shell command in a document has a comment, which zsh would pass as arguments', () => {
  const documents = globSync('**/*.md', { exclude: ['**/node_modules', '**/cache'] })
  const commented = documents.flatMap((file) =>
    listCodeBlocks(readFileSync(file, 'utf8'))
      .filter(({ language = '', code }) => /^(sh|bash|shell)$/.test(language) && /(^|\s)#/.test(code))
      .map(({ code }) => `${file}: ${code}`),
  )
  assert.deepEqual(commented, [])
})
