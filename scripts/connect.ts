// Shared by the scripts in this directory. They read the variables that `npm run dev` and `npm start` print.

import { BrowserProvider, parseEther } from 'ethers'
import { globalOptions, network } from 'hardhat'
import { explainError } from '#client/messages/refusals.ts'
import { isLocalChain } from '#common/local-chain.ts'
import { openWallet } from '#ethereum/keys/wallet.ts'
import { IRegistry__factory, StakingPool__factory, WithdrawalQueue__factory } from '#typechain/index.ts'

const POLL_MS = 500
const POSSIBLY_SENT = 'A transaction may have gone through despite this error. Check the account before you try again.'

const {
  OPENPOOLS_REGISTRY: registry,
  OPENPOOLS_KEY_FILE: keyFile,
  OPENPOOLS_KEY_PASSWORD_FILE: passwordFile,
} = process.env

/** Runs a script with the connected contracts, and reports its failure. */
export function runScript(script: (connection: Awaited<ReturnType<typeof connect>>) => Promise<void>): Promise<void> {
  return reportFailure(async () => {
    const connection = await connect()
    const readNonce = () => connection.staker.getNonce('pending')
    const nonce = await readNonce()

    try {
      await script(connection)
    } catch (cause) {
      // The error may have come after the node accepted a transaction.
      if ((await readNonce().catch(() => undefined)) !== nonce) console.error(POSSIBLY_SENT)
      throw cause
    }
  })
}

/** Runs a script. If it fails, prints the reason in one line and sets the exit status. */
export async function reportFailure(script: () => Promise<void>): Promise<void> {
  try {
    await script()
  } catch (error) {
    console.error(`Failed: ${explainError(error)}`)
    process.exitCode = 1
  }
}

/** Returns the AMOUNT environment variable in wei, or undefined if it is not set. */
export function readAmount(): bigint | undefined {
  const text = process.env.AMOUNT
  if (text === undefined) return undefined
  if (!/^\d*\.?\d{1,18}$/.test(text)) throw new Error(`expected AMOUNT in ETH, such as 1 or 0.5, got "${text}"`)
  return parseEther(text)
}

/**
 * Connects to the network that `--network` names, or else to `localhost`.
 * @param advice What to do if the node is unreachable.
 * @throws Error if the node is unreachable, or its chain is not local.
 */
export async function connectLocalChain(advice: string) {
  const connection = await network.create(globalOptions.network ?? 'localhost')
  const { chainId } = await connection.ethers.provider.getNetwork().catch(() => {
    throw new Error(`the node is unreachable: ${advice}`)
  })
  if (!isLocalChain(chainId)) {
    throw new Error(
      `chain ${chainId} is not local: use ./openpools, which verifies the contracts and asks before it sends`,
    )
  }
  return { connection, chainId }
}

/** Connects to the contracts. The staker is the key file's account, or the node's first account if there is none. */
async function connect() {
  const advice = 'start `npm run dev` or run scripts/deploy.ts, and run the export line that it prints'
  if (registry === undefined) throw new Error(`OPENPOOLS_REGISTRY is not set: ${advice}`)
  const { connection, chainId } = await connectLocalChain(advice)

  // Unlike Hardhat's provider, the ethers provider throws typed errors, which `explainError` can describe.
  const provider = new BrowserProvider(connection.provider, chainId, { cacheTimeout: -1, pollingInterval: POLL_MS })
  if ((await provider.getCode(registry)) === '0x') {
    throw new Error(`there is no contract at ${registry}: run the export line of the network that is running now`)
  }
  const staker =
    keyFile === undefined ? await provider.getSigner() : openWallet({ keyFile, passwordFile }).connect(provider)
  const { addresses } = await IRegistry__factory.connect(registry, staker).deployment()
  return {
    staker,
    stakingPool: StakingPool__factory.connect(addresses.stakingPool, staker),
    withdrawalQueue: WithdrawalQueue__factory.connect(addresses.withdrawalQueue, staker),
  }
}
