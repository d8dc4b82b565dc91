/** What `npm run tool` starts: the file of each tool, and what it does. */
export const TOOLS: Readonly<Record<string, readonly [file: string, about: string]>> = {
  fuzz: ['test/fuzz/main.ts', 'odd messages of producers, odd answers of clients'],
  chaos: ['test/chaos/main.ts', 'a real cluster while everything around it fails; --soak: for hours, without failures'],
  slither: ['tools/contracts/slither.ts', 'static analysis of the contracts'],
  forge: ['tools/contracts/forge.ts', 'the fixture for Foundry, and its example tests'],
  gas: ['tools/contracts/gas.ts', 'what each step costs'],
  economics: ['tools/economics/main.ts', 'what producers earn, slashings cost and captures take'],
  client: ['tools/client.ts', 'makes the package for other projects'],
  'check-node': ['tools/check-node.ts', 'compares the Node that a release ships with the official builds'],
  examples: ['tools/examples.ts', 'tests sdk/examples/ on a fork, with that package'],
}
