// The reference of the contracts, from the ABI, the NatSpec and the syntax trees that solc reports.
import { createRequire } from 'node:module'
import { Fragment, id, type JsonFragment, type JsonFragmentType } from 'ethers'
import { buildStandardJsonInput } from '#deploy/compiler.ts'
import { BINDINGS } from '#deploy/plan.ts'
import { type AstNode, walk } from '../contracts/ast.ts'
import { GENERATED_NOTICE, renderPage, renderTable } from './markdown.ts'

const FOLDER = 'docs/reference/contracts'
const TYPE_DEFINITIONS = ['StructDefinition', 'EnumDefinition', 'UserDefinedValueTypeDefinition']
/** A longer declaration gets one line for each argument. */
const MAX_LINE_LENGTH = 80

type ByName<T> = Readonly<Record<string, T>>
type Comment = Partial<Record<'title' | 'notice' | 'details', string> & Record<'params' | 'returns', ByName<string>>>
/** solc's `userdoc` or `devdoc`. It lists state variables by their names, and other members by their signatures. */
type NatSpec = Comment &
  Partial<Record<'methods' | 'events' | 'errors' | 'stateVariables', ByName<Comment | Comment[]>>>
type Compiled = { readonly abi: readonly JsonFragment[]; readonly userdoc: NatSpec; readonly devdoc: NatSpec }
type Output = { readonly contracts?: ByName<ByName<Compiled>>; readonly sources: ByName<{ readonly ast: AstNode }> }

/** A node of a syntax tree, with the path and the text of its file. */
type Definition = { readonly node: AstNode; readonly path: string; readonly source: string }
type Contract = Compiled & Definition & { readonly name: string }

const isView = ({ stateMutability }: JsonFragment): boolean => stateMutability === 'view' || stateMutability === 'pure'
const changesState = (member: JsonFragment): boolean =>
  ['function', 'receive', 'fallback'].includes(member.type ?? '') && !isView(member)

/** Returns whether only our own contracts can call a function. Its comment then names them as the caller. */
function isRestricted(member: JsonFragment, { devdoc }: Compiled): boolean {
  if (member.type !== 'function') return false
  const [comment] = [devdoc.methods?.[Fragment.from(member).format()]].flat()
  return /Caller: `/.test(joinLines(comment?.details))
}

const SECTIONS: ByName<(member: JsonFragment, contract: Compiled) => boolean> = {
  Functions: (member, contract) => changesState(member) && !isRestricted(member, contract),
  Views: isView,
  'Functions for other contracts': (member, contract) => changesState(member) && isRestricted(member, contract),
  Events: ({ type }) => type === 'event',
  Errors: ({ type }) => type === 'error',
}

/**
 * Returns a page for each deployed contract, a page of their types and an index, by their paths.
 * @throws Error if the contracts do not compile.
 */
export function renderContractFiles(): ByName<string> {
  const { contracts, definitions } = compile()
  const factories = Object.values(BINDINGS).map(({ name }) => name)
  const deployed = contracts
    .filter(({ name }) => factories.includes(`${name}__factory`))
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en'))

  return {
    [`${FOLDER}/README.md`]: renderIndex(deployed),
    [`${FOLDER}/types.md`]: renderTypes(deployed, definitions),
    ...Object.fromEntries(deployed.map((each) => [`${FOLDER}/${each.name}.md`, renderContract(each, contracts)])),
  }
}

function compile(): { readonly contracts: readonly Contract[]; readonly definitions: readonly Definition[] } {
  const input = buildStandardJsonInput()
  const settings = { outputSelection: { '*': { '': ['ast'], '*': ['abi', 'userdoc', 'devdoc'] } } }
  const solc = createRequire(import.meta.url)('solc')
  const output: Output = JSON.parse(solc.compile(JSON.stringify({ ...input, settings })))
  if (output.contracts === undefined) throw new Error('the contracts do not compile: run `npm run build` to see why')

  const definitions = Object.entries(output.sources).flatMap(([path, { ast }]) =>
    [...walk(ast)].map(([node]) => ({ node, path, source: input.sources[path]?.content ?? '' })),
  )
  const contracts = definitions
    .filter(({ node }) => node.nodeType === 'ContractDefinition')
    .flatMap((definition) => {
      const name = String(definition.node.name)
      const compiled = output.contracts?.[definition.path]?.[name]
      return compiled === undefined ? [] : [{ name, ...definition, ...compiled }]
    })
  return { contracts, definitions }
}

const renderCode = (code: string): string => `\`\`\`solidity\n${code}\n\`\`\``
const renderSourceLink = (path: string): string => `[\`${path}\`](../../../${path})`
const joinLines = (text = ''): string => text.replace(/\s+/g, ' ').trim()

function renderIndex(deployed: readonly Contract[]): string {
  const about =
    'Each page lists all functions, views, events and errors of one contract. Structs and enums are among the ' +
    '[types](types.md), and [the architecture](../../architecture.md#contracts) shows how the contracts work together.'
  const limits =
    'A call can also fail with an error of another contract that it calls. Members that come from OpenZeppelin ' +
    'Contracts have only their declarations here, because that library documents them.'
  const rows = deployed.map(({ name, devdoc }) => [`[${name}](${name}.md)`, devdoc.title ?? ''])
  return renderPage(['# Contracts', `${about} ${GENERATED_NOTICE}`, renderTable(['contract', 'purpose'], rows), limits])
}

function renderContract(contract: Contract, all: readonly Contract[]): string {
  // The interfaces define the terms and units that the comments of their members take for granted.
  const bases = contract.node.linearizedBaseContracts as readonly unknown[]
  const interfaces = bases.flatMap((base) =>
    all.filter(({ node, path }) => node.id === base && path.startsWith('contracts/interfaces/')),
  )
  const about = [...interfaces, contract].flatMap(({ userdoc, devdoc }) => [userdoc.notice, devdoc.details])

  const sections = Object.entries(SECTIONS).flatMap(([heading, belongs]) => {
    const members = contract.abi
      .filter((member) => belongs(member, contract))
      .flatMap((member) => renderMember(member, contract))
    return members.length === 0 ? [] : [`## ${heading}`, ...members]
  })

  const summary = `${contract.devdoc.title}. The source is ${renderSourceLink(contract.path)}. ${GENERATED_NOTICE}`
  return renderPage([`# ${contract.name}`, summary, ...new Set(about.map(joinLines)), ...sections].filter(Boolean))
}

function renderMember(member: JsonFragment, { node, userdoc, devdoc }: Contract): readonly string[] {
  const { type, name, inputs = [], outputs = [] } = member
  if (name === undefined) return renderUnnamedFunction(member, node)

  const signature = Fragment.from(member).format()
  const group = type === 'event' || type === 'error' ? (`${type}s` as const) : 'methods'
  const found = [userdoc[group]?.[signature], devdoc[group]?.[signature], devdoc.stateVariables?.[name]]
  const merged: Comment = Object.assign({}, ...found.flat())
  // Only our own members have a notice. OpenZeppelin's comments are written in another markup.
  const comment = merged.notice === undefined ? {} : merged

  const values = [
    ...inputs.map(({ name = '' }) => [`\`${name}\``, comment.params?.[name]]),
    ...outputs.map(({ name }, i) => [name ? `Returns \`${name}\`` : 'Returns', comment.returns?.[name || `_${i}`]]),
  ].flatMap(([label, meaning]) => (meaning === undefined ? [] : [`- ${label}: ${joinLines(meaning)}`]))
  const types = [...new Set([...inputs, ...outputs].flatMap(getDefinedType))].map(
    (name) => `[\`${name}\`](types.md#${name.replace('.', '').toLowerCase()})`,
  )
  // With its selector, an error can be found from the data of a revert.
  const selector = type === 'error' ? ` // ${id(signature).slice(0, 10)}` : ''

  return [
    `### ${name}`,
    renderCode(formatDeclaration(member) + selector),
    joinLines(comment.notice),
    joinLines(comment.details),
    values.join('\n'),
    types.length === 0 ? '' : `Types: ${types.join(', ')}.`,
  ]
}

/** Renders `receive` or `fallback`, whose comments solc reports only in the syntax tree. */
function renderUnnamedFunction({ type, stateMutability }: JsonFragment, contract: AstNode): readonly string[] {
  const definition = (contract.nodes as readonly AstNode[]).find(({ kind }) => kind === type)
  const comment = joinLines(Object(definition?.documentation).text).replace(/@(notice|dev) /g, '')
  return [`### ${type}`, renderCode(`${type}() ${stateMutability}`), comment]
}

const formatType = ({ internalType = '' }: JsonFragmentType): string =>
  internalType.replace(/^(struct|enum|contract) /, '')

function formatDeclaration({ type, name, inputs = [], outputs = [], stateMutability }: JsonFragment): string {
  const format = (value: JsonFragmentType) =>
    [formatType(value), value.indexed && 'indexed', value.name].filter(Boolean).join(' ')
  const mutability = stateMutability === undefined || stateMutability === 'nonpayable' ? '' : ` ${stateMutability}`
  const end = mutability + (outputs.length === 0 ? '' : ` returns (${outputs.map(format).join(', ')})`)

  const line = `${type} ${name}(${inputs.map(format).join(', ')})${end}`
  if (line.length <= MAX_LINE_LENGTH || inputs.length === 0) return line
  return `${type} ${name}(\n    ${inputs.map(format).join(',\n    ')}\n)${end}`
}

/** Returns the name of a value's struct, enum or user-defined value type. The list is empty for any other type. */
function getDefinedType(value: JsonFragmentType): readonly string[] {
  const name = formatType(value).replace(/\[.*/, '')
  return /^[A-Z]/.test(name) && !value.internalType?.startsWith('contract ') ? [name] : []
}

/** Shows the types that occur in an ABI as source code, because solc does not report the comments of their fields. */
function renderTypes(deployed: readonly Contract[], definitions: readonly Definition[]): string {
  const listTypes = (value: JsonFragmentType): readonly string[] => [
    ...getDefinedType(value),
    ...(value.components ?? []).flatMap(listTypes),
  ]
  const values = deployed.flatMap(({ abi }) => abi.flatMap(({ inputs = [], outputs = [] }) => [...inputs, ...outputs]))
  const types = definitions.filter(({ node }) => TYPE_DEFINITIONS.includes(node.nodeType))

  const sections = [...new Set(values.flatMap(listTypes))]
    .sort()
    .flatMap((name) => types.filter(({ node }) => node.canonicalName === name))
    .flatMap((type) => [
      `## ${type.node.canonicalName}`,
      renderCode(quoteDefinition(type)),
      `From ${renderSourceLink(type.path)}.`,
    ])
  const about = 'The structs, enums and value types that [the contracts](README.md) take and return.'
  return renderPage(['# Types', `${about} ${GENERATED_NOTICE}`, ...sections])
}

/** Returns the source code of a definition, with the comment above it. */
function quoteDefinition({ node, source }: Definition): string {
  // solc counts positions in bytes.
  const [start = 0, length = 0] = String(node.src).split(':').map(Number)
  const bytes = Buffer.from(source)
  const [comment = '', indent = ''] = /(?<=\n)(?: *\/\/.*\n)*( *)$/.exec(bytes.toString('utf8', 0, start)) ?? []
  return (comment + bytes.toString('utf8', start, start + length)).replace(new RegExp(`^${indent}`, 'gm'), '')
}
