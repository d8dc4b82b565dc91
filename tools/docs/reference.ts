import { globSync, readFileSync } from 'node:fs'
import type { Command, Option } from 'commander'
import { Registry } from 'prom-client'
import { createProgram } from '#cli/program.ts'
import { BLAME_LABELS } from '#client/operator/answers.ts'
import { MISSED_DUTY_REASONS } from '#client/operator/missed-duties.ts'
import { FINDINGS } from '#operator/app/health/findings.ts'
import { createMetrics } from '#operator/app/metrics.ts'
import { renderEconomicsFiles } from '../economics/page.ts'
import { renderContractFiles } from './contracts.ts'
import { GENERATED_NOTICE, renderPage, renderTable } from './markdown.ts'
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

/** Gives a code its own heading, which the website's search finds and which others can link to. */
const renderCodeHeading = (code: string, level: number): string => `${'#'.repeat(level)} \`${code}\``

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

/** Lists each command with its arguments and flags, as `--help` does. */
function renderCommandsPage(): string {
  const about = 'In a clone the program is `./openpools`.'
  return renderPage(['# Commands', `${about} ${GENERATED_NOTICE}`, ...renderCommand(createProgram(), 'openpools', 2)])
}

function renderCommand(command: Command, name: string, level: number): readonly string[] {
  const positionals = command.registeredArguments.map((argument) => [
    argument.required ? `\`<${argument.name()}>\`` : `\`[${argument.name()}]\``,
    argument.description,
    describeDefault({ ...argument, mandatory: argument.required }),
  ])
  const flags = command.options
    .filter(({ hidden }) => !hidden)
    .map((option) => [`\`${option.flags}\``, describeOption(option), describeDefault(option)])
  const rows = [...positionals, ...flags]
  return [
    `${'#'.repeat(level)} ${name}`,
    command.description(),
    ...(rows.length === 0 ? [] : [renderTable(['argument', 'meaning', 'default'], rows)]),
    ...command.commands.flatMap((subcommand) => renderCommand(subcommand, `${name} ${subcommand.name()}`, 3)),
  ]
}

function describeOption({ description, argChoices, envVar }: Option): string {
  const choices = argChoices === undefined ? '' : `: ${argChoices.join(', ')}`
  const variable = envVar === undefined ? '' : ` (env: \`${envVar}\`)`
  return description + choices + variable
}

function describeDefault({
  mandatory,
  defaultValue,
  defaultValueDescription,
}: Pick<Option, 'mandatory' | 'defaultValue' | 'defaultValueDescription'>): string {
  if (defaultValue !== undefined) return `\`${defaultValueDescription ?? String(defaultValue)}\``
  return mandatory ? 'required' : ''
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

/**
 * Lists the codes of all errors, from the comments of their classes.
 * @throws Error if a code has no explanation.
 */
function renderErrorsPage(): string {
  const classes = globSync('{lib,operator,deploy,cli}/**/*.ts').sort().flatMap(parseErrorClasses)
  const known = new Map(classes.flatMap(({ meanings }) => [...meanings]))
  const sections = classes
    .filter(({ meanings }) => meanings.size > 0)
    .flatMap(({ name, path, about, meanings }) => [
      `## ${name}`,
      `${about} [Source](../../${path})`,
      ...[...meanings].flatMap(([code, meaning]) => [renderCodeHeading(code, 3), toSentence(meaning)]),
    ])

  for (const { name, codes } of classes) {
    const unknown = codes.filter((code) => !known.has(code))
    if (unknown.length > 0) throw new Error(`the comment of ${name} should explain ${unknown.join(', ')}`)
  }

  const about =
    'Each error has a code for programs and a message for people. Missed duties have [reasons](missed-duties.md).'
  return renderPage(['# Error codes', `${about} ${GENERATED_NOTICE}`, ...sections])
}

/** Turns an item of a comment's list into a sentence. */
const toSentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`

type ErrorClass = {
  readonly name: string
  readonly path: string
  readonly about: string
  readonly codes: readonly string[]
  readonly meanings: ReadonlyMap<string, string>
}

function parseErrorClasses(path: string): readonly ErrorClass[] {
  const text = readFileSync(path, 'utf8')
  const classes = text.matchAll(
    /(\/\*\*(?:(?!\*\/)[\s\S])*\*\/\n)?(?:export )?class (\w+) extends OpenPoolsError<([^>]+)> \{\}/g,
  )
  return [...classes].map(([, comment = '', name = '', type = '']) => {
    // An indented line continues the list item above it.
    const lines = comment
      .replace(/\n \* {3,}/g, ' ')
      .split('\n')
      .map((line) => line.replace(/^\/?[* ]+/, ''))
    const listed = lines.flatMap((line) => {
      const [, code, meaning] = /^- ([A-Z0-9_]+): (.*)$/.exec(line) ?? []
      return code === undefined || meaning === undefined ? [] : [[code, meaning] as const]
    })
    const about = lines.filter((line) => line !== '' && line !== '/' && !line.startsWith('- ')).join(' ')
    return { name, path, about, codes: parseCodes(text, type.trim()), meanings: new Map(listed) }
  })
}

/** Returns the codes of a union, which is written out or has a name in the same file. */
function parseCodes(text: string, type: string): readonly string[] {
  const union =
    type.startsWith("'") || type.startsWith('|')
      ? type
      : (new RegExp(`type ${type} =([^]*?)\\n\\n`).exec(text)?.[1] ?? '')
  const codes = [...union.matchAll(/'([A-Z0-9_]+)'/g)].map(([, code = '']) => code)
  if (codes.length === 0) throw new Error(`expected the codes of ${type}`)
  return codes
}
