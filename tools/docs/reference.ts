import { readFileSync } from 'node:fs'
import { Registry } from 'prom-client'
import { BLAME_LABELS } from '#client/operator/answers.ts'
import { MISSED_DUTY_REASONS } from '#client/operator/missed-duties.ts'
import { FINDINGS } from '#operator/app/health/findings.ts'
import { createMetrics } from '#operator/app/metrics.ts'
import { renderEconomicsFiles } from '../economics/page.ts'
import { renderCommandsPage } from './commands.ts'
import { renderContractFiles } from './contracts.ts'
import { renderErrorsPage } from './errors.ts'
import { GENERATED_NOTICE, renderCodeHeading, renderPage, renderTable } from './markdown.ts'
import { renderPackageApiFiles } from './package-api.ts'
import { renderParametersPage } from './parameters.ts'

/** Returns the text of each file in docs/reference, by its path. */
export async function generateReference(): Promise<Readonly<Record<string, string>>> {
  return {
    'docs/reference/commands.md': renderCommandsPage(),
    'docs/reference/errors.md': renderErrorsPage(),
    'docs/reference/gas.md': renderGasPage(),
    'docs/reference/metrics.md': await renderMetricsPage(),
    'docs/reference/missed-duties.md': renderMissedDutiesPage(),
    'docs/reference/findings.md': renderFindingsPage(),
    'docs/reference/parameters.md': renderParametersPage(),
    ...renderContractFiles(),
    ...renderPackageApiFiles(),
    ...renderEconomicsFiles(),
  }
}

function renderGasPage(): string {
  const measured = JSON.parse(readFileSync('lib/client/economics/measured-gas.json', 'utf8')) as Record<string, number>
  const rows = Object.entries(measured).map(([call, gas]) => [call, gas.toLocaleString('en-US')])
  const about =
    'What each call costs on our test chains, which have Prague’s rules. [A real deployment pays Glamsterdam’s costs](../gas.md).'
  return renderPage(['# Measured gas', `${about} ${GENERATED_NOTICE}`, renderTable(['call', 'gas'], rows)])
}

const renderFacts = (facts: Readonly<Record<string, string>>): string =>
  Object.entries(facts)
    .map(([name, text]) => `- **${name}:** ${text}`)
    .join('\n')

function renderFindingsPage(): string {
  const sections = Object.entries(FINDINGS).flatMap(([code, { meaning, blame, stops, advice }]) => [
    renderCodeHeading(code, 2),
    meaning,
    renderFacts({
      'What to do': advice,
      ...(blame !== 'unknown' && { 'Caused by': BLAME_LABELS[blame] }),
      Stops: stops.join(', ') || 'nothing',
    }),
  ])
  const about =
    'What `openpools status`, `openpools doctor` and the status page can report about a running operator. A finding that stops the lease lets a [standby](../larger-setups.md) without one take over.'
  return renderPage(['# Findings', `${about} ${GENERATED_NOTICE}`, ...sections])
}

function renderMissedDutiesPage(): string {
  const sections = Object.entries(MISSED_DUTY_REASONS).flatMap(([code, { short, blame, long }]) => [
    renderCodeHeading(code, 2),
    long,
    renderFacts({ 'Shown as': short, ...(blame !== 'unknown' && { 'Caused by': BLAME_LABELS[blame] }) }),
  ])
  const about =
    'The log and `openpools status --verbose` name a reason for each missed duty. A duty that fails because an earlier duty has failed gets the reason of the earlier duty.'
  return renderPage(['# Why a duty was missed', `${about} ${GENERATED_NOTICE}`, ...sections])
}

async function renderMetricsPage(): Promise<string> {
  const registry = new Registry()
  createMetrics(registry)

  const own = registry.getMetricsAsArray().filter(({ name }) => !/^openpools_(nodejs|process)_/.test(name))
  const rows = own.map((metric) => {
    const { labelNames = [] } = metric as { readonly labelNames?: readonly string[] }
    return [`\`${metric.name}\``, metric.constructor.name.toLowerCase(), labelNames.join(', '), metric.help]
  })
  const about =
    'An operator serves them at `/metrics`, for Prometheus. `openpools_nodejs_…` and `openpools_process_…` describe its process.'
  return renderPage([
    '# Metrics',
    `${about} ${GENERATED_NOTICE}`,
    renderTable(['metric', 'type', 'labels', 'meaning'], rows),
  ])
}
