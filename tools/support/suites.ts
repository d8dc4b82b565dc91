import { globSync } from 'node:fs'

/**
 * `npm test` runs the quick tier, `npm run test:all` also the heavy and the heaviest one, and `npm run test:long` the
 * rest. `.ci/run` has a time limit, so it runs the heaviest tier only on request.
 */
export type Tier = 'quick' | 'heavy' | 'heaviest' | 'long'

/** Each suite is the folder of that name in `test`. */
export const SUITES = {
  unit: { tier: 'quick', about: 'single modules' },
  simulation: { tier: 'quick', about: 'whole clusters on a seeded clock and network, and hostile operators' },
  contracts: { tier: 'quick', about: 'the contracts, by hardhat test' },
  e2e: { tier: 'quick', about: 'real operators and signers on a local chain' },
  integration: { tier: 'heavy', about: 'commands, sockets, chains, Redis and system tools' },
  browser: { tier: 'heavy', about: 'the web page in Chromium' },
  stress: { tier: 'heaviest', about: 'floods, searching adversaries and large ceremonies' },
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

/**
 * The searches, fuzz runs, very large cases and full-cost key derivations of the quick suites. `npm test` leaves them to
 * `test:all`. A suite's own script and coverage still run them.
 */
export const SLOW_FILES: readonly string[] = [
  'test/contracts/attacks/clusters.test.ts',
  'test/contracts/attacks/expected-penalty.test.ts',
  'test/contracts/attacks/gas.test.ts',
  'test/contracts/attacks/slashings.test.ts',
  'test/contracts/attacks/small-networks.test.ts',
  'test/contracts/batches.test.ts',
  'test/contracts/Clock.test.ts',
  'test/contracts/fuzz.test.ts',
  'test/contracts/gas.test.ts',
  'test/contracts/growth.test.ts',
  'test/contracts/libraries/Multiproof.test.ts',
  'test/contracts/libraries/Permutation.test.ts',
  'test/contracts/pools/Draws.fuzz.test.ts',
  'test/contracts/pools/strategies.test.ts',
  'test/contracts/rescue.test.ts',
  'test/contracts/staking/pay-by-operators.test.ts',
  'test/contracts/testnet.test.ts',
  'test/contracts/upkeep.test.ts',
  'test/simulation/adversary/blocks.test.ts',
  'test/simulation/chain-split.test.ts',
  'test/simulation/hostile/duties.test.ts',
  'test/simulation/lines/lines.test.ts',
  'test/simulation/pay/pay.test.ts',
  'test/simulation/protocols.test.ts',
  'test/simulation/rotation/mainnet.test.ts',
  'test/simulation/shorter-slots.test.ts',
  'test/unit/cli/producer/key-costs.test.ts',
  'test/unit/cli/producer/peer-key.test.ts',
  'test/unit/cli/producer/signing-records.test.ts',
  'test/unit/ethereum/beacon/api/response-size.test.ts',
  'test/unit/ethereum/beacon/unreadable.test.ts',
  'test/unit/ethereum/keys/wallet.test.ts',
  'test/unit/operator/adapters/p2p/idle-work.test.ts',
  'test/unit/operator/signer/keys/keystore.test.ts',
  'test/unit/operator/signer/power-cuts.test.ts',
  'test/unit/upkeep/proofs/load-state.test.ts',
  'test/unit/upkeep/proofs/prover.test.ts',
]

/** The files of the heavy suites that cost minutes each, and whose subjects rarely change or have long tests too. */
export const HEAVIEST_FILES: readonly string[] = [
  'test/browser/large-network.test.ts',
  'test/integration/cli/install-disks.test.ts',
  'test/integration/cli/large-network.test.ts',
]

function getTier(suite: Suite, file: string): Tier {
  if (HEAVIEST_FILES.includes(file)) return 'heaviest'
  if (!SLOW_FILES.includes(file)) return SUITES[suite].tier
  // The contracts are frozen, but these three files test our programs against them.
  const isFrozen = suite === 'contracts' && !/\/(rescue|upkeep|pay-by-operators)\./.test(file)
  return isFrozen ? 'heaviest' : 'heavy'
}

/** Returns the files of a suite that belong to one of these tiers. */
export const findTestsInTiers = (suite: Suite, tiers: readonly Tier[]): readonly string[] =>
  findTests(suite).filter((file) => tiers.includes(getTier(suite, file)))
