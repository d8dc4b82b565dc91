import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { FINDINGS } from '#operator/app/health/findings.ts'

const read = (path: string): string => readFileSync(path, 'utf8')
/** Each metric with its labels, from the page that is generated from the code. */
const METRICS = new Map(
  [...read('docs/reference/metrics.md').matchAll(/^\| `(\w+)` \| \w+ \| ([^|]*)\|/gm)].map(
    ([, name = '', labels = '']) => [name, labels.split(',').map((label) => label.trim())],
  ),
)
/** Labels that Prometheus adds, and those of a histogram. */
const IMPLICIT_LABELS = ['job', 'instance', 'le']

for (const path of ['docs/monitoring/alerts.yml', 'docs/monitoring/dashboard.json']) {
  describe(path, () => {
    it('queries only metrics and labels that the operator exports', () => {
      const queries = [...read(path).matchAll(/\b(openpools_\w+?)(?:_bucket)?\b(?:\{(.*?)\})?/g)]
      assert.ok(queries.length > 5)

      for (const [, name = '', labels = ''] of queries) {
        // The process's own metrics come from a library.
        if (name.startsWith('openpools_process_')) continue
        assert.ok(METRICS.has(name), name)

        for (const [, label = ''] of labels.matchAll(/(\w+)\\?=/g)) {
          assert.ok([...IMPLICIT_LABELS, ...(METRICS.get(name) ?? [])].includes(label), `${name} has no label ${label}`)
        }
      }
    })
  })
}

it('names an existing section of the runbooks in each alert', () => {
  const headings = [...read('docs/runbooks.md').matchAll(/^## (.*)$/gm)].map(([, text = '']) =>
    text.toLowerCase().replaceAll(' ', '-'),
  )
  const runbooks = [...read('docs/monitoring/alerts.yml').matchAll(/runbook: (\S+)$/gm)].map(([, name = '']) => name)
  assert.ok(runbooks.length > 5)
  for (const name of runbooks) assert.ok(headings.includes(name), name)
})

describe('the alerts and "openpools status"', () => {
  const rules = read('docs/monitoring/alerts.yml').split('- alert: ').slice(1)
  const getOwnFinding = (rule: string) => /finding: (\w+)/.exec(rule)?.[1]

  for (const rule of rules) {
    const name = rule.split('\n')[0]
    // An operator that is down has no status.
    if (name === 'OpenPoolsDown') continue

    it(`${name} fires on findings, or names the finding that reports the same fault`, () => {
      assert.ok(rule.includes('openpools_findings') || Object.hasOwn(FINDINGS, getOwnFinding(rule) ?? ''))
    })
  }

  it('the generic warning leaves out exactly the findings that have an alert of their own', () => {
    const generic = rules.find((rule) => rule.startsWith('OpenPoolsWarning')) ?? assert.fail()

    const excluded = /code!~"(.*?)"/.exec(generic)?.[1]?.split('|')

    assert.deepEqual(new Set(excluded), new Set(rules.flatMap((rule) => getOwnFinding(rule) ?? [])))
  })
})

for (const [code, row] of Object.entries(FINDINGS)) {
  if ('isLogged' in row)
    it(`has a runbook entry for ${code}`, () => assert.ok(read('docs/runbooks.md').includes(`\`${code}\``)))
}

const promtool = (...args: readonly string[]) => spawnSync('promtool', args, { encoding: 'utf8' })

describe('promtool', {
  skip: promtool('--version').error !== undefined && 'there is no promtool here: install the package "prometheus"',
}, () => {
  function assertPromtoolPasses(...args: readonly string[]): void {
    const { status, stdout, stderr } = promtool(...args)
    assert.equal(status, 0, stdout + stderr)
  }

  it('accepts the configuration and its alert rules', () =>
    assertPromtoolPasses('check', 'config', 'docs/monitoring/prometheus.yml'))

  it('fires the expected alerts, and no others', () =>
    assertPromtoolPasses('test', 'rules', 'test/integration/docs/support/alerts.test.yml'))

  it("accepts the dashboard's queries", (test) => {
    const directory = mkdtempSync(join(tmpdir(), 'open-pools-dashboard-'))
    test.after(() => rmSync(directory, { recursive: true }))

    const { panels } = JSON.parse(read('docs/monitoring/dashboard.json')) as {
      panels: { targets: { expr: string }[] }[]
    }
    const rules = panels
      .flatMap(({ targets }) => targets)
      .map(({ expr }, index) => ({ record: `panel:${index}`, expr }))
    writeFileSync(join(directory, 'rules.json'), JSON.stringify({ groups: [{ name: 'dashboard', rules }] }))
    assertPromtoolPasses('check', 'rules', join(directory, 'rules.json'))
  })
})
