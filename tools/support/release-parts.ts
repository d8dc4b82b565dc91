/** What the operator runs from, as paths in the repository. */
export const PARTS = ['cli', 'operator', 'deploy', 'dapp/server', 'lib', 'typechain-types', 'contracts']
/** What is in them only to build the page and the release itself. */
export const BUILD_ONLY = [
  'cli/page/build.ts',
  'cli/page/build-process.ts',
  'cli/page/documents.ts',
  'cli/page/markdown.ts',
  'cli/page/source-manifest.ts',
  'operator/packaging',
  'typechain-types/hardhat.d.ts',
]
