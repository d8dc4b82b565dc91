import { HDNodeWallet, type Provider } from 'ethers'
import { MNEMONIC } from '#devnet/chain/execution/constants.ts'

const FIRST = HDNodeWallet.fromPhrase(MNEMONIC)

/** The first account of Hardhat's chains with its key: deployments are signed before they are sent, which Hardhat's signers cannot do. */
export const connectDeployer = (provider: Provider): HDNodeWallet => FIRST.connect(provider)
