/**
 * Whether Hardhat instruments the contracts for coverage. The configuration needs to know before Hardhat has parsed its
 * options. Mocha's workers get the option as a variable.
 */
export const IS_INSTRUMENTED =
  process.argv.includes('--coverage') || process.env.HARDHAT_COVERAGE?.toLowerCase() === 'true'
