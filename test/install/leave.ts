import assert from 'node:assert/strict'
import { parseEther, Wallet } from 'ethers'
import { openNetwork } from '#client/network.ts'
import { StakingPool__factory } from '#typechain/index.ts'
import type { Network } from './network.ts'

/** Stands in for upkeep pay, which the key may not have earned in so short a run. */
const UPKEEP_PAY = parseEther('0.05')

type Options = {
  /** The address of the operator key. */
  readonly operator: string
  /** The guide's command, with its placeholder. */
  readonly command: string
  readonly type: (command: string) => Promise<string>
}

/** Checks that the command of "Leave" refuses to run next to the signer, and says how to stop it. */
export async function checkRefusesWhileRunning({ command, type }: Omit<Options, 'operator'>): Promise<void> {
  const output = await type(`${command.replace('ADDRESS', Wallet.createRandom().address)} || true`)
  assert.match(output, /another process is using the keys.* stop openpools openpools-signer/)
}

/** Fills in and types the command of "Leave", and checks that it has sent the bETH and ETH of a stopped operator's key. */
export async function checkEmptiesKey(network: Network, { operator, command, type }: Options): Promise<void> {
  const { provider, addresses } = await openNetwork(network.executionUrl, network.registry)
  const bEth = StakingPool__factory.connect(addresses.stakingPool, provider)
  await network.sendAsStaker(await bEth.transfer.populateTransaction(operator, UPKEEP_PAY))

  const shares = await bEth.sharesOf(operator)
  const balance = await provider.getBalance(operator)
  // A new account receives nothing else.
  const owner = Wallet.createRandom().address

  await type(command.replace('ADDRESS', owner))

  assert.equal(await bEth.sharesOf(operator), 0n, 'bETH left on the key')
  assert.ok((await bEth.sharesOf(owner)) >= shares, 'the owner has the key’s bETH')
  assert.ok((await provider.getBalance(owner)) > (balance * 9n) / 10n, 'the owner has the key’s ETH, minus gas')
}
