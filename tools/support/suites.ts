import { globSync } from 'node:fs'

/** `npm test` runs the quick suites, `npm run test:all` also the heavy ones, and `npm run test:long` the rest. */
type Tier = 'quick' | 'heavy' | 'long'

/** Each suite is the folder of that name in `test`. */
export const SUITES = {
  unit: { tier: 'quick', about: 'single modules' },
  simulation: { tier: 'quick', about: 'whole clusters on a seeded clock and network, and hostile operators' },
  contracts: { tier: 'quick', about: 'the contracts, by hardhat test' },
  e2e: { tier: 'quick', about: 'real operators and signers on a local chain' },
  integration: { tier: 'heavy', about: 'commands, sockets, chains, Redis and system tools' },
  browser: { tier: 'heavy', about: 'the web page in Chromium' },
  stress: { tier: 'heavy', about: 'floods, searching adversaries and large ceremonies' },
  long: { tier: 'long', about: 'real clusters in real time, which takes hours' },
} as const satisfies Record<string, { readonly tier: Tier; readonly about: string }>

export type Suite = keyof typeof SUITES

export const isSuite = (name: string): name is Suite => Object.hasOwn(SUITES, name)

export const listSuites = (...tiers: readonly Tier[]): readonly Suite[] =>
  Object.keys(SUITES)
    .filter(isSuite)
    .filter((suite) => tiers.includes(SUITES[suite].tier))

export const findTests = (...suites: readonly Suite[]): readonly string[] =>
  suites.flatMap((suite) => globSync(`test/${suite}/**/*.test.ts`).sort())
