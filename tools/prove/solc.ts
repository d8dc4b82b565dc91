import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { ROOT } from '../contracts/workspace.ts'

/** A fault to plant in a source: `text` occurs once in `file`, and `faulty` replaces it. */
export type Fault = {
  readonly name: string
  /** From the project's root. */
  readonly file: string
  readonly text: string
  readonly faulty: string
}

export type Job = {
  /** The source to compile, from the project's root. */
  readonly file: string
  /** Texts that replace sources, by import path. */
  readonly overrides: Readonly<Record<string, string>>
  /** The `settings` of solc's standard JSON input. */
  readonly settings: object
  /** Answers a query in SMT-LIB 2. */
  readonly solve?: (query: string) => string
}

export type Output = {
  readonly errors?: readonly {
    readonly severity: string
    readonly errorCode: string
    readonly formattedMessage: string
  }[]
  readonly contracts?: Record<
    string,
    Record<string, { readonly evm: { readonly bytecode: { readonly object: string } } }>
  >
}

type Callback = (input: string) => { readonly contents: string }
type Solc = { compile(input: string, callbacks: { readonly import: Callback; readonly smtSolver: Callback }): string }

/** Returns a source of the project or of a package. */
export const readSource = (path: string): string =>
  readFileSync(join(ROOT, path.startsWith('@') ? 'node_modules' : '', path), 'utf8')

/**
 * Returns the source that has the fault, by its path.
 * @throws Error if the source has changed there.
 */
export function plant({ file, text, faulty }: Fault): Job['overrides'] {
  const parts = readSource(file).split(text)
  if (parts.length !== 2)
    throw new Error(`expected "${text}" once in ${file}, found it ${parts.length - 1} times: adapt the planted fault`)
  return { [file]: parts.join(faulty) }
}

/**
 * Runs npm's Solidity compiler.
 * @throws Error if the sources have an error.
 */
export function compile({ file, overrides, settings, solve = () => 'unknown' }: Job): Output {
  const require = createRequire(import.meta.url)
  const read = (path: string): string => overrides[path] ?? readSource(path)
  const input = {
    language: 'Solidity',
    sources: { [file]: { content: read(file) } },
    settings: { evmVersion: 'prague', ...settings },
  }
  const callbacks = {
    import: (path: string) => ({ contents: read(path) }),
    smtSolver: (query: string) => ({ contents: solve(query) }),
  }
  const output = JSON.parse((require('solc') as Solc).compile(JSON.stringify(input), callbacks)) as Output
  const errors = (output.errors ?? []).filter(({ severity }) => severity === 'error')
  if (errors.length > 0)
    throw new Error(`${file} does not compile:\n${errors.map(({ formattedMessage }) => formattedMessage).join('')}`)
  return output
}
