version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: monthly
    # Most malicious releases are withdrawn within days. Security updates do not wait.
    cooldown:
      default-days: 7
    # A package belongs to the first group that matches it.
    groups:
      # operator/adapters/p2p/patches reaches into their internals: review it with each update.
      libp2p:
        patterns: ["libp2p", "@libp2p/*", "@multiformats/*", "datastore-core"]
      # They must share one copy of the SSZ types and of blst: see "overrides" in package.json.
      lodestar:
        patterns: ["@lodestar/*", "@chainsafe/*"]
      hardhat:
        patterns: ["hardhat", "@nomicfoundation/*"]
      production:
        dependency-type: production
        update-types: [minor, patch]
      development:
        dependency-type: development
        update-types: [minor, patch]
    ignore:
      # The client is deprecated, and devnet/chain/execution patches the versions that it loads.
      - dependency-name: "@ethereumjs/*"
      # These decide the contracts' bytecode, so they change only for a new deployment.
      - dependency-name: "solc"
      - dependency-name: "@openzeppelin/contracts"

  - package-ecosystem: npm
    directory: /site
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      site:
        patterns: ["*"]
    ignore:
      # TypeDoc does not support TypeScript 7.
      - dependency-name: typescript
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]
