// The API reference of the published package, from the doc comments of what its entries export.
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { GENERATED_NOTICE, renderPage } from './markdown.ts'

const ENTRIES = {
  'open-pools-client': '../../sdk/index.ts',
  'open-pools-client/testing': '../../sdk/testing.ts',
}

export type ApiItem = {
  readonly entry: string
  readonly name: string
  readonly kind: 'function' | 'class' | 'type'
  /** A function's signature, a class's first line, or a type's whole definition. */
  readonly declaration: string
  /** The doc comment up to its first tag. */
  readonly description: string
  /** Each `@param` and `@throws`, as a line of Markdown. */
  readonly notes: readonly string[]
  readonly example: string | undefined
}

/** Matches a top-level export with the doc comment before it. The formatter ends a declaration in column 0. */
const DOCUMENTED_EXPORT =
  /^(?:\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n)?export ((?:async )?(function|class|type) (\w+)[\s\S]*?)\n(?=\n|(?![\s\S]))(?<=^\S.*\n)/gm

/** Returns the functions, classes and types that a source file declares and exports. */
function parseExports(entry: string, file: URL): readonly ApiItem[] {
  return [...readFileSync(fileURLToPath(file), 'utf8').matchAll(DOCUMENTED_EXPORT)].map((match) => {
    const [, comment = '', code = '', kind, name = ''] = match
    const [description = '', ...tags] = comment.replace(/^ \* ?/gm, '').split(/^@/m)
    const example = tags.find((tag) => tag.startsWith('example'))
    return {
      entry,
      name,
      kind: kind as ApiItem['kind'],
      declaration: kind === 'type' ? code : code.slice(0, code.search(/ \{}?$/m)),
      description: description.trim(),
      notes: tags.filter((tag) => tag !== example).map(formatTag),
      example: example?.slice('example'.length).trim(),
    }
  })
}

function formatTag(tag: string): string {
  return tag
    .replace(/\s+/g, ' ')
    .replace(/^param (\w+)/, '`$1`:')
    .replace(/^throws (\w+) ([A-Z_]{2,})\b/, 'Throws `$1` with the code `$2`')
    .replace(/^throws (\w*Error)\b/, 'Throws `$1`')
    .replace(/^throws (\w)/, (_, initial: string) => `Throws ${initial.toLowerCase()}`)
    .replace(/\.? ?$/, '.')
}

/**
 * Returns what an entry declares itself, and what it exports from other files.
 * @throws Error if one is not found.
 */
function listEntryItems(entry: string, file: URL): readonly ApiItem[] {
  const reexports = readFileSync(fileURLToPath(file), 'utf8').matchAll(/^export \{([^}]+)\} from '(.+)'/gm)
  const items = [...reexports].flatMap(([, list = '', path = '']) => {
    const declared = parseExports(entry, new URL(path, file))
    return (list.match(/\b(?!type )\w+/g) ?? []).map((name) => {
      const item = declared.find((candidate) => candidate.name === name)
      if (item === undefined) throw new Error(`expected ${name} as an exported function, class or type in ${path}`)
      return item
    })
  })
  return [...parseExports(entry, file), ...items]
}

/** Returns everything that the package's entries with hand-written code export, by entry and then by name. */
export function listPackageApi(): readonly ApiItem[] {
  return Object.entries(ENTRIES).flatMap(([entry, path]) =>
    listEntryItems(entry, new URL(path, import.meta.url)).toSorted(
      (a, b) => Number(a.kind === 'type') - Number(b.kind === 'type') || a.name.localeCompare(b.name, 'en'),
    ),
  )
}

const renderCode = (code: string): string => `\`\`\`ts\n${code}\n\`\`\``

function renderItem({ name, declaration, description, notes, example }: ApiItem): readonly string[] {
  const blocks = [`### ${name}`, renderCode(declaration), description]
  if (notes.length > 0) blocks.push(notes.map((note) => `- ${note}`).join('\n'))
  if (example !== undefined) blocks.push('Example:', renderCode(example))
  return blocks
}

export function renderPackageApiPage(): string {
  const items = listPackageApi()
  const sections = Object.keys(ENTRIES).flatMap((entry) => [
    `## ${entry}`,
    ...items.filter((item) => item.entry === entry).flatMap(renderItem),
  ])
  const about =
    'In the examples, `provider` and `signer` come from ethers, `account` and `registry` are addresses, and ' +
    '`network`, `view` and `overview` come from `openNetwork`, `getLatestView` and `getOverview`.'
  return renderPage(['# API of the package', `${about} ${GENERATED_NOTICE}`, ...sections])
}
