import { spawnSync } from 'node:child_process'
import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { Check, Proof } from './proof.ts'

/** Values for the preprocessor. */
export type Defines = Readonly<Record<string, number>>

export type Model = {
  /** The path of the Promela file. Its name is that of the proof. */
  readonly file: string
  readonly property: string
  /** Each is searched in full. The faults are planted in the first one. */
  readonly sizes: readonly [Defines, ...Defines[]]
}

/** Stores each state in full, and leaves out no order of steps. */
const COMPILER_FLAGS = ['-w', '-DSAFETY', '-DNOREDUCE', '-DMEMLIM=2048']
/** A state without a next step is no error (-E). A path that is cut off is an error (-b). */
const SEARCH_FLAGS = ['-E', '-b', '-m10000', '-w22']

function missing(): string | undefined {
  const absent = ['spin', 'gcc'].filter(
    (program) => spawnSync(program, [program === 'spin' ? '-V' : '--version']).status !== 0,
  )
  if (absent.length === 0) return undefined
  return `${absent.join(' and ')} not found. Install the model checker and a C compiler: "apt install spin gcc libc6-dev", or "brew install spin"`
}

/** Returns the planted faults of a model and of its headers: all names that begin with FAULT_. */
function faultsIn(file: string): readonly string[] {
  const headers = readdirSync(dirname(file)).filter((name) => name.endsWith('.h'))
  const text = [...headers.map((name) => join(dirname(file), name)), file]
    .map((path) => readFileSync(path, 'utf8'))
    .join('\n')
  return [...new Set(text.match(/\bFAULT_\w+/g))]
}

/** Builds a model's verifier in a new folder, and returns its report. */
function search(file: string, { defines, folder }: { readonly defines: Defines; readonly folder: string }) {
  const run = (program: string, args: readonly string[]): string => {
    const { status, signal, stdout, stderr } = spawnSync(program, args, { cwd: folder, encoding: 'utf8' })
    if (status !== 0)
      throw new Error(`${program} ended with ${signal ?? `status ${status}`} in ${folder}:\n${stdout}${stderr}`)
    return stdout
  }

  rmSync(folder, { recursive: true, force: true })
  cpSync(dirname(file), folder, { recursive: true })

  const model = [...Object.entries(defines).map(([name, value]) => `-D${name}=${value}`), basename(file)]
  run('spin', ['-a', ...model])
  run('gcc', [...COMPILER_FLAGS, '-o', 'pan', 'pan.c'])

  const report = run('./pan', SEARCH_FLAGS)
  return { report, replay: `cd ${folder} && spin -t -p -g ${model.join(' ')}` }
}

/** The verifier reports an invalid array index as a violated assertion too, but that is a bug of the model. */
const isRefuted = (report: string): boolean => /assertion violated (?!- invalid array index)/.test(report)

/**
 * Returns how many states a search has seen.
 * @throws Error unless that was all.
 */
function statesIn(report: string): number {
  const isComplete =
    /^Full statespace search/m.test(report) && /errors: 0$/m.test(report) && !/not completed|too small/.test(report)
  if (!isComplete) throw new Error(`the search did not see all states:\n${report}`)
  return Number(/(\S+) states, stored/.exec(report)?.[1])
}

/** @throws Error unless the search has reached each goal of the model (test/proofs/goal.h). */
function assertGoals(file: string, report: string): void {
  const goals = [...readFileSync(file, 'utf8').matchAll(/\bgoal\(\s*"([^"]+)"/g)].map(([, name]) => name)
  if (goals.length === 0)
    throw new Error('expected a goal in the model: a model that does nothing satisfies every property')

  const unreached = goals.filter((name) => !report.includes(`goal: ${name}\n`))
  if (unreached.length > 0) throw new Error(`the search never reached these goals: ${unreached.join('; ')}`)
}

/** Returns the proof of a model by spin. Verifiers and counterexamples go to `workFolder`. */
export function spinProof({ file, property, sizes }: Model, workFolder: string): Proof {
  const name = basename(file, '.pml')
  const holds = (defines: Defines, at: number): Check => ({
    name: Object.entries(defines)
      .map(([key, value]) => `${key}=${value}`)
      .join(' '),
    run() {
      const { report, replay } = search(file, { defines, folder: join(workFolder, `${name}-${at}`) })
      if (isRefuted(report)) throw new Error(`the property is violated. See the steps: ${replay}`)

      const states = statesIn(report)
      assertGoals(file, report)
      return `holds in all ${states.toLocaleString('en')} states, and its goals are reached`
    },
  })
  const finds = (fault: string): Check => ({
    name: fault,
    run() {
      const { report } = search(file, {
        defines: { ...sizes[0], [fault]: 1 },
        folder: join(workFolder, `${name}-${fault}`),
      })
      if (!isRefuted(report))
        throw new Error(`the planted fault was not found, so the model may prove nothing:\n${report}`)
      return 'found'
    },
  })
  return { name, property, missing, checks: () => [...sizes.map(holds), ...faultsIn(file).map(finds)] }
}
