// Builds and runs the invariant tests apart from the contracts. tools/prove/books.ts starts it.
import { fileURLToPath } from 'node:url'
import { defineConfig } from 'hardhat/config'

// See the project's own hardhat.config.ts.
process.env.MIMALLOC_PURGE_DELAY ??= '10000'

const { BOOKS_FOLDER: folder = '', BOOKS_RUNS: runs, BOOKS_SEED: seed = '' } = process.env

export default defineConfig({
  solidity: {
    version: '0.8.37',
    path: fileURLToPath(import.meta.resolve('solc/soljson.js')),
    settings: { evmVersion: 'prague' },
  },
  paths: {
    sources: 'test/proofs/books',
    tests: { solidity: 'test/proofs/books' },
    artifacts: 'cache/prove/artifacts',
    cache: 'cache/prove/hardhat',
  },
  test: {
    solidity: {
      fsPermissions: { readDirectory: [folder], readWriteFile: [`${folder}/reached.txt`] },
      fuzz: { seed },
      invariant: {
        runs: Number(runs),
        depth: 300,
        failOnRevert: true,
        failurePersistDir: folder,
        // The arguments are only seeds, and each call's choices depend on its position in the run.
        shrinkRunLimit: 0,
        dictionaryWeight: 0,
        includeStorage: false,
        includePushBytes: false,
      },
    },
  },
})
