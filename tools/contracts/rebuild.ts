// Builds the contracts again with one source changed. `hardhat build` would start the compiler cold and write all
// bindings again, which takes three times as long, and mutation testing needs hundreds of builds.
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Output } from '../prove/solc.ts'
import type { AstNode } from './ast.ts'

type Artifact = {
  readonly contractName: string
  readonly sourceName: string
  readonly inputSourceName: string
  readonly bytecode: string
}

/** `unchanged` means that the new source compiles to the same bytecode. */
export type Rebuild = (path: string, content: string) => 'changed' | 'unchanged' | 'invalid'

const solc = createRequire(import.meta.url)('solc') as { compile(input: string): string }

/**
 * Returns a function that replaces the bytecode in the artifacts and bindings under `root`. Each call starts from the
 * original build, which must be a single, complete one.
 */
export function createRebuild(root: string): Rebuild {
  const read = (file: string) => readFileSync(join(root, file), 'utf8')
  const [inputFile = '', outputFile = ''] = globSync('artifacts/build-info/*.json', { cwd: root }).sort()
  const { input } = JSON.parse(read(inputFile)) as { input: { sources: object; settings: object } }
  const { output } = JSON.parse(read(outputFile)) as { output: { sources: Record<string, { ast: AstNode }> } }
  // With these files Hardhat would recognize the original contracts but no changed one. A test that depends on that
  // would then kill every mutant and spare the control.
  rmSync(join(root, 'artifacts/build-info'), { recursive: true })

  const contracts = globSync('artifacts/**/*.sol/*.json', { cwd: root })
    .map((file) => ({ file, ...(JSON.parse(read(file)) as Artifact) }))
    .filter(({ bytecode }) => bytecode !== '0x')
  const originals = new Map<string, string>()

  function dependsOn(source: string, dependency: string): boolean {
    const reached = new Set([source])

    for (const name of reached) {
      for (const node of (output.sources[name]?.ast.nodes ?? []) as readonly AstNode[]) {
        if (node.nodeType === 'ImportDirective') reached.add(node.absolutePath as string)
      }
    }

    return reached.has(dependency)
  }

  return (path, content) => {
    for (const [file, text] of originals) writeFileSync(join(root, file), text)
    originals.clear()

    const source = `project/${path}`
    const affected = contracts.filter(({ inputSourceName }) => dependsOn(inputSourceName, source))
    const outputSelection = Object.fromEntries(
      affected.map(({ inputSourceName }) => [inputSourceName, { '*': ['evm.bytecode.object'] }]),
    )
    const job = {
      ...input,
      sources: { ...input.sources, [source]: { content } },
      settings: { ...input.settings, outputSelection },
    }
    const compiled = JSON.parse(solc.compile(JSON.stringify(job))) as Output
    if (compiled.errors?.some(({ severity }) => severity === 'error')) return 'invalid'

    for (const { file, contractName, sourceName, inputSourceName, bytecode } of affected) {
      const rebuilt = `0x${compiled.contracts?.[inputSourceName]?.[contractName]?.evm.bytecode.object}`
      if (rebuilt === bytecode) continue

      const factory = `typechain-types/factories/${sourceName.replace(/\.sol$/, '__factory.ts')}`

      for (const target of [file, factory].filter((name) => existsSync(join(root, name)))) {
        const text = read(target)
        if (!text.includes(bytecode)) throw new Error(`${target} is stale: run \`npm run build\` first`)
        if (!originals.has(target)) originals.set(target, text)
        writeFileSync(join(root, target), text.replace(bytecode, rebuilt))
      }
    }

    return originals.size > 0 ? 'changed' : 'unchanged'
  }
}
