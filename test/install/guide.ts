import { readFileSync } from 'node:fs'
import { listCodeBlocks } from '../support/markdown.ts'

const PRODUCERS = 'docs/producers.md'
const LARGER_SETUPS = 'docs/larger-setups.md'

/** Returns the text between a heading and the next one of any level. */
function readSection(file: string, heading: string): string {
  const sections = readFileSync(file, 'utf8').split(/^#+ /m)
  const section = sections.find((text) => text.startsWith(`${heading}\n`))
  if (section === undefined) throw new Error(`expected the heading "${heading}" in ${file}`)
  return section
}

/**
 * Returns a section's code blocks by name.
 * @throws Error if it has more or fewer, so that none is left untested.
 */
function readBlocks<const Name extends string>(file: string, heading: string, names: readonly Name[]) {
  const blocks = listCodeBlocks(readSection(file, heading))
  if (blocks.length !== names.length)
    throw new Error(`expected ${names.length} code blocks under "${heading}" in ${file}, got ${blocks.length}`)
  return Object.fromEntries(names.map((name, index) => [name, blocks[index]?.code])) as Record<Name, string>
}

/** Returns the inline code of a section that begins with `start`. */
function readInlineCode(file: string, heading: string, start: string): string {
  const code = readSection(file, heading)
    .split('`')
    .find((text) => text.startsWith(start))
  if (code === undefined) throw new Error(`expected \`${start}…\` under "${heading}" in ${file}`)
  return code
}

/**
 * Returns the commands and settings that `npm run test:install` takes from the guides.
 * @throws Error if one is missing.
 */
export function readGuide() {
  const { setUp } = readBlocks(PRODUCERS, 'Set up', ['setUp'])
  const { collect } = readBlocks(PRODUCERS, 'Collect your earnings', ['collect'])
  const composeCollect = readInlineCode(PRODUCERS, 'Collect your earnings', 'docker compose run')
  const ethFlag = readInlineCode(PRODUCERS, 'Leave', '--include')
  return {
    // The guide says to use `install` instead of `run`.
    setUp: setUp.replace(/\nopenpools run$/, ''),
    ...readBlocks(PRODUCERS, 'Install and update', ['unpack', 'install', 'update']),
    ...readBlocks(PRODUCERS, 'Backups', ['recover']),
    ...readBlocks(PRODUCERS, 'With Docker', ['composeSetUp']),
    ...readBlocks(LARGER_SETUPS, 'With Docker', ['standbySetting']),
    composeSetting: readInlineCode(PRODUCERS, 'With Docker', 'CUSTOM_FILES='),
    composeStatus: readInlineCode(PRODUCERS, 'With Docker', 'docker compose run --rm openpools-cli status'),
    doctor: readInlineCode(PRODUCERS, 'Install and update', 'sudo openpools doctor'),
    stop: readInlineCode(PRODUCERS, 'Leave', 'sudo systemctl'),
    composeStop: readInlineCode(PRODUCERS, 'With Docker', 'docker compose stop'),
    pause: readInlineCode(PRODUCERS, 'Install and update', 'sudo systemctl stop'),
    signerShell: readInlineCode(PRODUCERS, 'Other cases', 'sudo -u'),
    composeSignerShell: readInlineCode(PRODUCERS, 'Other cases', 'docker compose run'),
    emptyKey: `${collect} ${ethFlag}`,
    composeEmptyKey: `${composeCollect} ${ethFlag}`,
  }
}
