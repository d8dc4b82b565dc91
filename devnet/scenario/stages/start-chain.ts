import { join } from 'node:path'
import { connectChain } from '#deploy/chain.ts'
import { startChain } from '#devnet/chain/start-chain.ts'
import { clearForkCache, writeTestKeyFile } from '#devnet/environment.ts'
import { choosePort } from '#devnet/ports.ts'
import { createAccounts } from '../accounts.ts'
import type { Ethereum, Setup, Stage } from '../context.ts'
import { deriveWallet } from '../wallets.ts'
import { startWatchers } from '../watch/watchers.ts'

/** The accounts of this mnemonic have ETH on the local chain. */
const MNEMONIC = 'test test test test test test test test test test test junk'

/**
 * Creates all keys, then starts the chain. The keys come first, because the chain's slots pass from the moment it
 * starts.
 */
export const startChainStage: Stage<Setup, Ethereum> = {
  name: 'a local Ethereum starts',
  timeoutSeconds: 120,
  async run(context) {
    const { screen, dataDir, slotSeconds, memory, exits, atEnd } = context
    const accounts = await createAccounts(context, MNEMONIC)
    screen.status('execution client and beacon chain')

    const chainDir = join(dataDir, 'chain')
    const logFile = join(chainDir, 'beacon.log')
    const host = context.site.chainHost
    const running = await startChain({
      ...context.profile.chain,
      host,
      executionPort: await choosePort(context.ports.rpc, host),
      beaconPort: await choosePort(context.ports.beacon, host),
      slotSeconds,
      dataDir: chainDir,
      logFile,
    })
    atEnd(() => running.stop())
    exits.watch({
      name: 'the chain',
      process: running,
      isExpected: () => false,
      lastOutput: () => 'see chain/beacon.log',
    })
    if (running.mnemonic !== MNEMONIC) throw new Error('the chain has prefunded the accounts of another mnemonic')
    memory.watch('beacon', running.pid)
    memory.watch('execution', running.executionPid)
    clearForkCache(running.executionUrl)

    const connected = await connectChain({ rpcUrl: running.executionUrl, beaconUrl: running.beaconUrl })
    atEnd(() => connected.provider.destroy())

    const watchers = await startWatchers(context, connected, accounts.operators)
    const { hezeEpoch } = context.profile.chain
    const heze = hezeEpoch === undefined ? '' : `, Heze scheduled for epoch ${hezeEpoch}`
    return {
      added: {
        ...watchers,
        ...accounts,
        deployer: deriveWallet(MNEMONIC, 0).connect(connected.provider),
        testKeyFile: writeTestKeyFile(),
      },
      summary: `chain ${running.chainId}, ${slotSeconds} s slots, ${watchers.slotsPerEpoch} slots an epoch, Gloas from epoch ${running.gloasEpoch}${heze}`,
    }
  },
}
