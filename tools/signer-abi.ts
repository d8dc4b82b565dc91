import type { FunctionFragment, Interface, ParamType } from 'ethers'
import { CONTRACTS, getInterface } from '#client/abi/contracts.ts'
import type { ContractName } from '#client/abi/typed-calls.ts'

// The signer loads neither ethers nor the bindings, so `npm run build` writes the little that it needs of the ABIs
// into a source file: function selectors, and the positions of fields in the results of its view calls.

export const SIGNER_ABI_FILE = new URL('../operator/signer/chain/abi.generated.ts', import.meta.url)

/** The view functions that the signer calls. */
const VIEWS: Readonly<Record<string, readonly string[]>> = {
  registry: ['deployment'],
  producers: ['turnout'],
  clusters: ['getDraw'],
  views: ['pools', 'producers'],
}

type Tree = { readonly [name: string]: Tree | number | string }

/** Returns the selectors of a contract's state-changing functions and of `views`, except for overloaded ones. */
function listSelectors(abi: Interface, views: readonly string[] = []): Tree {
  const functions: FunctionFragment[] = []
  abi.forEachFunction((fragment) => functions.push(fragment))

  const selected = functions
    .filter(({ name, constant }) => !constant || views.includes(name))
    .filter(({ name }) => functions.filter((fragment) => fragment.name === name).length === 1)
  return Object.fromEntries(selected.map(({ name, selector }) => [name, selector]))
}

function isDynamic(type: ParamType): boolean {
  if (type.isTuple()) return type.components.some(isDynamic)
  if (type.isArray() && type.arrayLength >= 0) throw new Error(`arrays of fixed length are not supported: ${type.name}`)
  return type.isArray() || type.type === 'bytes' || type.type === 'string'
}

/**
 * Returns the index of each field's 32-byte word in the ABI encoding of a tuple. The fields of a static struct are
 * encoded in place. A dynamic field takes one word, which holds the offset of its content.
 */
function computeWords(fields: readonly ParamType[]): Tree {
  let nextWord = 0
  const visit = (types: readonly ParamType[]): Tree =>
    Object.fromEntries(
      types.map((type) => [type.name, !isDynamic(type) && type.isTuple() ? visit(type.components) : nextWord++]),
    )
  return visit(fields)
}

function getOutputs(contract: ContractName, method: string): readonly ParamType[] {
  const fragment = getInterface(contract).getFunction(method)
  if (fragment === null) throw new Error(`the signer calls ${contract}.${method}, which is not in the ABI`)
  return fragment.outputs
}

/** Returns the fields of the struct, or array of structs, with this name. A function's only result has no name. */
function getFields(types: readonly ParamType[], name = ''): readonly ParamType[] {
  const type = types.find((candidate) => candidate.name === name)
  const fields = (type?.arrayChildren ?? type)?.components
  if (fields == null) throw new Error(`the signer reads a struct "${name}", which is not in the ABI`)
  return fields
}

function formatValue(value: Tree | number | string, indent = ''): string {
  if (typeof value !== 'object') return typeof value === 'string' ? `'${value}'` : String(value)

  const inner = `${indent}  `
  const lines = Object.entries(value).map(([name, child]) => `${inner}${name}: ${formatValue(child, inner)},\n`)
  return lines.length === 0 ? '{}' : `{\n${lines.join('')}${indent}}`
}

/** Returns the content of `SIGNER_ABI_FILE` for the current bindings. */
export function generateSignerAbi(): string {
  const poolView = getFields(getOutputs('views', 'pools'))
  const constants = {
    SELECTORS: Object.fromEntries(
      CONTRACTS.map((contract) => [contract, listSelectors(getInterface(contract), VIEWS[contract])]),
    ),
    DEPLOYMENT_WORDS: computeWords(getOutputs('registry', 'deployment')),
    POOL_VIEW_WORDS: computeWords(poolView),
    POOL_KEYS_WORDS: computeWords(getFields(poolView, 'keys')),
    CLUSTER_WORDS: computeWords(getFields(poolView, 'cluster')),
    PRODUCER_WORDS: computeWords(getFields(getOutputs('views', 'producers'))),
    DRAW_WORDS: computeWords(getFields(getOutputs('clusters', 'getDraw'))),
    TURNOUT_WORDS: computeWords(getOutputs('producers', 'turnout')),
  }
  return [
    "// Generated from the contracts' ABIs by `npm run build` (tools/signer-abi.ts). Do not edit.\n" +
      "// Each `…_WORDS` has the index of every field's 32-byte word in an ABI-encoded struct.\n",
    ...Object.entries(constants).map(([name, value]) => `export const ${name} = ${formatValue(value)} as const\n`),
  ].join('\n')
}
