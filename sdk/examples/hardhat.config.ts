import { fileURLToPath } from 'node:url'
import { configVariable, defineConfig } from 'hardhat/config'

export default defineConfig({
  // The compiler comes from npm, so nothing is downloaded. Any version from 0.8.20 on will do.
  solidity: { version: '0.8.37', path: fileURLToPath(import.meta.resolve('solc/soljson.js')) },
  networks: { fork: { type: 'edr-simulated', forking: { url: configVariable('OPENPOOLS_RPC_URL') } } },
})
