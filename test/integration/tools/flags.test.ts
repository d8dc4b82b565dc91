import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { TOOLS } from '#tools/support/tools.ts'

type ProcessResult = { readonly code: number; readonly stdout: string; readonly stderr: string }

const typed = (name: string): string => (name in TOOLS ? `npm run tool -- ${name}` : `npm run ${name} --`)

function run(script: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<ProcessResult> {
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [...script.split(' '), ...args],
      { env: { ...process.env, ...env }, timeout: 120_000 },
      (error, stdout, stderr) => resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
    )
  })
}

const SCRIPTS: Readonly<Record<string, string>> = {
  build: 'tools/build.ts',
  lint: 'tools/lint.ts',
  prove: 'tools/prove/main.ts',
  test: 'tools/test.ts',
  format: 'tools/format.ts',
  gas: 'tools/tool.ts gas',
  chaos: 'tools/tool.ts chaos',
  slither: 'tools/tool.ts slither',
  tool: 'tools/tool.ts',
  docs: 'tools/docs/main.ts',
  site: 'tools/site.ts',
  simulate: 'test/simulation/main.ts',
}

/** Returns each of our programs that an npm script or `npm run tool` starts. */
function listPrograms(): ReadonlySet<string> {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: Record<string, string> }
  return new Set([
    ...Object.values(scripts).flatMap((line) => /bootstrap\.mjs (?:--\S+ )?(\S+\.ts)/.exec(line)?.[1] ?? []),
    ...Object.keys(TOOLS).map((name) => `tools/tool.ts ${name}`),
  ])
}

describe('every script', { concurrency: 2 }, () => {
  for (const program of listPrograms()) {
    it(`${program} answers --help with its usage`, async () => {
      const { code, stdout } = await run(program, ['--help'])

      assert.equal(code, 0)
      assert.match(stdout, /^Usage: /m)
    })
  }
})

describe('tools', { concurrency: 2 }, () => {
  for (const [name, script] of Object.entries(SCRIPTS)) {
    it(`${name} only prints its help for --help, and an error for an unknown flag`, async () => {
      const help = await run(script, ['--help'])
      assert.equal(help.code, 0)
      assert.equal(help.stderr, '')
      assert.ok(help.stdout.length > 0 && help.stdout.length < 3_000)
      assert.doesNotMatch(help.stdout, /^(ok|FAIL) /m)

      const bogus = await run(script, ['--bogus'])
      assert.equal(bogus.code, 1)
      assert.equal(bogus.stdout, '')
      assert.equal(bogus.stderr, `${name}: unknown option '--bogus'\nSee ${typed(name)} --help.\n`)
    })
  }

  for (const [name, args, reason] of [
    ['chaos', ['--seed', 'many'], "option '--seed <n>' argument 'many' is invalid. Expected a whole number from 0."],
    ['chaos', ['--seed', '1.5'], "option '--seed <n>' argument '1.5' is invalid. Expected a whole number from 0."],
    [
      'chaos',
      ['--slot-seconds', '13'],
      "option '--slot-seconds <n>' argument '13' is invalid. Expected a whole number from 1 to 12.",
    ],
    ['chaos', ['--minutes', ''], "option '--minutes <n>' argument '' is invalid. Expected a number from 1."],
    ['simulate', ['--from', '0'], "option '--from <n>' argument '0' is invalid. Expected a whole number from 1."],
  ] as const) {
    it(`${name} refuses ${args.join(' ')} with the reason`, async () => {
      const ended = await run(SCRIPTS[name] ?? '', args)
      assert.deepEqual(ended, { code: 1, stdout: '', stderr: `${name}: ${reason}\nSee ${typed(name)} --help.\n` })
    })
  }

  it('build refuses a positional argument', async () => {
    const { code, stderr } = await run('tools/build.ts', ['everything'])
    assert.equal(code, 1)
    assert.match(stderr, /^build: too many arguments\..*\nSee npm run build/)
  })

  it('says so if npm took a flag for itself', async () => {
    const env = { npm_lifecycle_event: 'tool', npm_config_seed: 'true' }
    const { code, stderr } = await run('tools/tool.ts chaos', ['--slot-seconds', '13'], env)
    assert.equal(code, 1)
    assert.match(stderr, /^chaos: npm took --seed for itself because "--" is missing/)
  })
})
