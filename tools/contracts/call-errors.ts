// solc puts into a contract's ABI only the errors that its own code raises. A call can also fail in another contract of
// the deployment: `depositEth` of wBondETH fails with the staking pool's `MaxDepositExceeded`. This finds those errors.
import { globSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ErrorFragment, type JsonFragment } from 'ethers'
import type { ContractName } from '#client/abi/typed-calls.ts'
import { BINDINGS } from '#deploy/plan.ts'
import { type AstNode, isNode, walk } from './ast.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** Returns every node of the contracts and their imports, by id. Ids hold within one compilation, so this compiles. */
function parseSources(): ReadonlyMap<unknown, AstNode> {
  const read = (path: string) => ({ content: readFileSync(join(ROOT, path), 'utf8') })
  const sources = Object.fromEntries(globSync('contracts/**/*.sol', { cwd: ROOT }).map((path) => [path, read(path)]))
  const input = { language: 'Solidity', sources, settings: { outputSelection: { '*': { '': ['ast'] } } } }
  const findImport = (path: string) => ({ contents: read(join('node_modules', path)).content })
  const solc = createRequire(import.meta.url)('solc')
  const output: { sources: Record<string, { ast?: AstNode }> } = JSON.parse(
    solc.compile(JSON.stringify(input), { import: findImport }),
  )
  const nodes = Object.values(output.sources).flatMap(({ ast }) => (ast ? [...walk(ast)].map(([node]) => node) : []))
  if (nodes.length === 0) throw new Error('the contracts do not compile: run `npm run build` to see why')
  return new Map(nodes.map((node) => [node.id, node]))
}

const isCode = ({ nodeType }: AstNode): boolean => ['FunctionDefinition', 'ModifierDefinition'].includes(nodeType)
const isEntry = (node: AstNode): boolean =>
  isCode(node) && node.kind !== 'constructor' && ['public', 'external'].includes(String(node.visibility))

/** Whether a member access such as `POOLS.pool` calls another contract. */
const isExternalCall = ({ expression }: AstNode): boolean =>
  isNode(expression) && /^contract (?!super )/.test(Object(expression.typeDescriptions).typeString)

/** Returns the selectors of the errors that a call of `start` can raise, in itself or in any contract that it calls. */
function findErrorSelectors(nodes: ReadonlyMap<unknown, AstNode>, deployed: readonly AstNode[], start: AstNode) {
  const listBases = (contract: AstNode) => contract.linearizedBaseContracts as readonly number[]
  const listMembers = (contract: AstNode) =>
    listBases(contract).flatMap((id) => (nodes.get(id)?.nodes ?? []) as readonly AstNode[])
  const overrides = (member: AstNode, base: AstNode): boolean =>
    member === base ||
    ((member.baseFunctions ?? []) as readonly number[]).some((id) => overrides(nodes.get(id) ?? base, base))
  const selectors = new Set<string>()
  const visited = new Set<string>()

  /** Visits a function that runs as part of `contract`. */
  function visit(contract: AstNode, code: AstNode): void {
    if (visited.has(`${contract.id}/${code.id}`)) return
    visited.add(`${contract.id}/${code.id}`)

    for (const [node] of walk(code)) {
      const target = nodes.get(node.referencedDeclaration)
      if (target?.nodeType === 'ErrorDefinition') selectors.add(`0x${target.errorSelector}`)
      if (target === undefined || !isCode(target)) continue

      if (isExternalCall(node) && target.functionSelector !== undefined) {
        for (const callee of deployed.filter((candidate) => listBases(candidate).includes(Number(target.scope)))) {
          const entry = listMembers(callee).find(({ functionSelector }) => functionSelector === target.functionSelector)
          if (entry !== undefined) visit(callee, entry)
        }
      } else {
        // Which override runs depends on `super`, so all of them count.
        for (const each of [target, ...listMembers(contract).filter((member) => overrides(member, target))])
          visit(contract, each)
      }
    }
  }

  for (const entry of listMembers(start).filter(isEntry)) visit(start, entry)
  return selectors
}

const getSelector = (error: JsonFragment): string => ErrorFragment.from(error).selector
const listErrors = (abi: readonly JsonFragment[]) => abi.filter(({ type }) => type === 'error')

type CallErrors = {
  /** Every error that a call of the contract can raise. A few of them may be impossible in practice. */
  readonly all: readonly JsonFragment[]
  /** The errors of `all` that the ABI from the compiler lacks. */
  readonly missing: readonly JsonFragment[]
}

/** Follows the call graph of each contract of a deployment. It takes a few seconds. */
export function findCallErrors(): Readonly<Record<ContractName, CallErrors>> {
  const nodes = parseSources()
  const definitions = [...nodes.values()].filter(({ nodeType }) => nodeType === 'ContractDefinition')
  const contracts = Object.entries(BINDINGS).map(([key, { name, abi }]) => {
    const definition = definitions.find((candidate) => `${candidate.name}__factory` === name)
    if (definition === undefined) throw new Error(`no contract belongs to ${name}: run \`npm run build\``)
    return { key, definition, errors: listErrors(abi) }
  })
  const deployed = contracts.map(({ definition }) => definition)
  const known = contracts.flatMap(({ errors }) => errors)
  const entries = contracts.map(({ key, definition, errors }) => {
    const all = [...findErrorSelectors(nodes, deployed, definition)].flatMap(
      (selector) => [...errors, ...known].find((error) => getSelector(error) === selector) ?? [],
    )
    return [key, { all, missing: all.filter((error) => !errors.includes(error)) }]
  })
  return Object.fromEntries(entries)
}
