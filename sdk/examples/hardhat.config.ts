import { fileURLToPath } from 'node:url'
import { configVariable, defineConfig } from 'hardhat/config'

export default defineConfig({
  // The compiler comes from npm, so nothing is downloaded. Any version from 0.8.20 on will do.
  solidity: { version: '0.8.37', path: fileURLToPath(import.meta.resolve('solc/soljson.js')) },
  // Without a hardfork history, Hardhat rejects every call on a fork of a local chain until the fork has mined a block.
  chainDescriptors: {
    31337: { name: 'npm run dev', chainType: 'l1', hardforkHistory: { prague: { blockNumber: 0 } } },
    32382: { name: 'npm start', chainType: 'l1', hardforkHistory: { prague: { blockNumber: 0 } } },
  },
  networks: { fork: { type: 'edr-simulated', forking: { url: configVariable('OPENPOOLS_RPC_URL') } } },
})
