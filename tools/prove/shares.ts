import { createRequire } from 'node:module'
import type { Check, Proof } from './proof.ts'
import { compile, type Fault, type Job, plant, readSource } from './solc.ts'
import { solve } from './z3.ts'

/** A planted fault, and the name of the property's contract that must find it. */
export type SharesFault = Fault & { readonly property: string }

const PROMISES = 'test/proofs/shares/Promises.sol'
/** Codes of the SMTChecker's messages. */
const SAFE = '2961'
const VIOLATED = '4661'
const DEPRECATED = '3993'

/** Returns the contracts that state properties, each with the number of its assertions. */
function listProperties(): ReadonlyMap<string, number> {
  const contracts = [...readSource(PROMISES).matchAll(/^contract (\w+) \{(.*?)^\}/gms)]
  return new Map(contracts.map(([, name = '', body = '']) => [name, body.split('assert(').length - 1]))
}

/** Returns the SMTChecker's messages about the assertions of a property. */
function checkProperty(property: string, job: Pick<Job, 'overrides' | 'solve'>) {
  const overrides = {
    '@openzeppelin/contracts/utils/math/Math.sol': readSource('test/proofs/shares/Math.sol'),
    ...job.overrides,
  }
  const shown = { showProvedSafe: true, showUnproved: true, showUnsupported: true }
  // The library has no loop, so this engine sees all paths.
  const modelChecker = {
    engine: 'bmc',
    solvers: ['smtlib2'],
    targets: ['assert'],
    contracts: { [PROMISES]: [property] },
    ...shown,
  }
  const { errors = [] } = compile({ ...job, file: PROMISES, overrides, settings: { modelChecker } })
  return errors.filter(({ errorCode }) => errorCode !== DEPRECATED)
}

function missing(): string | undefined {
  try {
    createRequire(import.meta.url).resolve('z3-solver')
    return undefined
  } catch {
    return 'z3 not found. It is the package z3-solver, which "npm ci --ignore-scripts" installs'
  }
}

/** Returns the proof of the arithmetic of shares, by the compiler's SMTChecker and a solver. */
export function sharesProof(faults: readonly SharesFault[], solver: (query: string) => string = solve): Proof {
  const holds = ([property, assertions]: readonly [string, number]): Check => ({
    name: property,
    run() {
      const verdicts = checkProperty(property, { overrides: {}, solve: solver })
      const others = verdicts
        .filter(({ errorCode }) => errorCode !== SAFE)
        .map(({ formattedMessage }) => formattedMessage)
      if (others.length > 0 || verdicts.length !== assertions) throw new Error(`not proven:\n${others.join('')}`)
      if (!faults.some((fault) => fault.property === property))
        throw new Error('expected a planted fault: it may assume too much')
      return 'holds for all numbers'
    },
  })
  const finds = (fault: SharesFault): Check => ({
    name: fault.name,
    run() {
      // The solver finds a counterexample much sooner among small numbers.
      const small = readSource(PROMISES).replaceAll(/\buint(?:88|128) /g, 'uint8 ')
      // One counterexample is enough, so the solver is spared the other assertions.
      let isFound = false

      const untilFound = (query: string): string => {
        const answer = isFound ? 'unknown' : solver(query)
        isFound ||= answer.startsWith('sat')
        return answer
      }

      const verdicts = checkProperty(fault.property, {
        overrides: { ...plant(fault), [PROMISES]: small },
        solve: untilFound,
      })
      if (verdicts.some(({ errorCode }) => errorCode === VIOLATED)) return `found by ${fault.property}`
      throw new Error(`the planted fault was not found, so ${fault.property} may prove nothing`)
    },
  })
  const property = 'no deposit, payment or fee lowers the price, no round trip gains, and bonds bear a loss first'
  return {
    name: 'shares',
    property,
    missing,
    checks: () => [...[...listProperties()].map(holds), ...faults.map(finds)],
  }
}
