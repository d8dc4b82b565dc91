import { formatEther, HDNodeWallet, parseEther, type Wallet } from 'ethers'
import type { Connected } from '#deploy/chain.ts'
import { waitForReceipt } from '#rpc/receipt.ts'
import { createAccounts } from '../accounts.ts'
import type { Ethereum, Setup, Stage } from '../context.ts'
import { OPERATOR_GAS } from '../operators.ts'
import { startWatchers } from '../watch/watchers.ts'
import { STAKES } from './deposits.ts'

/** Wei for the gas of one account, or of the deployment. */
const GAS = parseEther('1')

/** Creates all keys, and funds the stakers and owners from one account of an external chain. */
export const joinChainStage = (external: Connected & { readonly account: Wallet }): Stage<Setup, Ethereum> => ({
  name: 'accounts are funded',
  timeoutSeconds: 120,
  async run(context) {
    const { account: payer, provider, chain } = external
    context.atEnd(() => provider.destroy())

    const phrase = HDNodeWallet.createRandom().mnemonic?.phrase ?? ''
    const { stakers, operators } = await createAccounts(context, phrase)
    const perOwner =
      context.profile.parameters.bond * BigInt(context.profile.producersPerOperator) + parseEther(OPERATOR_GAS) + GAS
    const transfers = [
      ...operators.map(({ owner }) => ({ to: owner.address, value: perOwner })),
      ...stakers.map(({ address }, index) => ({ to: address, value: parseEther(STAKES[index] ?? '0') + GAS })),
    ]
    const total = transfers.reduce((sum, { value }) => sum + value, GAS)
    const balance = await provider.getBalance(payer.address)
    if (balance < total)
      throw new Error(
        `${payer.address} holds ${formatEther(balance)} ETH, and the scenario needs ${formatEther(total)} ETH: fund it first`,
      )
    context.screen.note(
      `${payer.address} pays up to ${formatEther(total)} ETH; the keys of all accounts are in ${context.dataDir}`,
    )
    context.screen.status('funding stakers and owners')

    const firstNonce = await payer.getNonce('pending')
    const sent = await Promise.all(
      transfers.map((transfer, index) => payer.sendTransaction({ ...transfer, nonce: firstNonce + index })),
    )
    await Promise.all(sent.map(({ hash }) => waitForReceipt(provider, hash)))

    const { chainId } = await provider.getNetwork()
    context.processes.settings.OPENPOOLS_TEST_CHAIN = String(chainId)
    return {
      added: { ...(await startWatchers(context, external, operators)), deployer: payer, operators, stakers },
      summary: `chain ${chainId}, ${chain.secondsPerSlot} s slots, ${chain.slotsPerEpoch} slots an epoch`,
    }
  },
})
