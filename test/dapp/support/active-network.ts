import { type BaseWallet, type BigNumberish, HDNodeWallet, JsonRpcProvider, parseEther } from 'ethers'
import { network } from 'hardhat'
import type { ProtocolParameters } from '../../../deploy/parameters.ts'
import { Cdt__factory } from '../../../typechain-types/factories/contracts/tokens/Cdt__factory.ts'
import { serveRpc } from '../../support/chain/rpc-server.ts'
import { startPool } from '../../support/network/pool-life.ts'

export type ActiveNetwork = Awaited<ReturnType<typeof startActiveNetwork>>

/** A network with producers and pools: the first is active, the second waits for its key, the third for its draw. */
export async function startActiveNetwork(choices: Partial<ProtocolParameters> = {}, initialDate = '2026-11-20T12:00:00Z') {
  const connection = await network.create({ override: { initialDate } })
  const { url: rpcUrl, close } = await serveRpc(connection)
  const provider = new JsonRpcProvider(rpcUrl, undefined, { staticNetwork: true, cacheTimeout: -1, pollingInterval: 20 })
  const life = await startPool(connection, { windDownAfter: 1_000n, staleAfter: 400n, cdtMinLock: 2n, ...choices })
  await life.clusters.requestPool()
  await life.draw(`0x${'02'.repeat(32)}`)
  await life.clusters.requestPool()
  const personWith = async (ether: BigNumberish): Promise<BaseWallet> => {
    const wallet = HDNodeWallet.createRandom(undefined, undefined).connect(provider)
    await life.networkHelpers.setBalance(wallet.address, ether)
    return wallet as unknown as BaseWallet
  }
  return {
    ...life,
    provider,
    rpcUrl,
    personWith,
    /** Gives somebody CDT, as pay does. */
    giveCdt: async (to: string, amount: bigint) => {
      await Cdt__factory.connect(life.addresses.cdt, await life.as(life.addresses.payroll)).mint(to, amount)
    },
    /** Earns `amount` (wei) in the pool, and counts it. */
    earn: async (amount: bigint) => {
      life.grow(amount)
      await life.count()
    },
    close: () => {
      provider.destroy()
      close()
    },
  }
}

export const ETH = parseEther('1')
