import { type BaseWallet, type BigNumberish, HDNodeWallet, JsonRpcProvider } from 'ethers'
import { network } from 'hardhat'
import { serveRpc } from '../chain/rpc-server.ts'
import { type NetworkOptions, NO_QUEUE, startNetwork } from '../network/network.ts'

export type ServedNetwork = Awaited<ReturnType<typeof serveNetwork>>
type Options = NetworkOptions & {
  readonly pools?: number
  readonly producers?: number
  readonly initialDate?: string
  readonly chainId?: number
}

/**
 * The real contracts on the simulated Ethereum, served over HTTP, with producers and active pools. The parameters are mainnet's
 * unless others are chosen.
 */
export async function serveNetwork({
  pools = 1,
  producers = 0,
  initialDate = '2026-11-20T12:00:00Z',
  chainId = 31_337,
  ...options
}: Options = {}) {
  const connection = await network.create({ override: { initialDate, chainId } })
  const net = await startNetwork(connection, { ...options, rules: { ...NO_QUEUE, ...options.rules } })
  await net.launch({ pools, producers })

  const { url: rpcUrl, close } = await serveRpc(connection)
  const provider = new JsonRpcProvider(rpcUrl, undefined, {
    staticNetwork: true,
    cacheTimeout: -1,
    pollingInterval: 20,
  })

  const count = async () => {
    // The beacon chain has to see the blocks that wallets have made over HTTP.
    await net.ethereum.mine()
    await net.proveBalances()
  }

  return {
    ...net,
    count,
    provider,
    rpcUrl,
    /** Returns a wallet that sends over HTTP, as people do. */
    createUser: async (ether: BigNumberish): Promise<BaseWallet> => {
      const wallet = HDNodeWallet.createRandom(undefined, undefined).connect(provider)
      await net.networkHelpers.setBalance(wallet.address, ether)
      return wallet as unknown as BaseWallet
    },
    /** Gives an account CDT, as pay does. */
    giveCdt: async (to: string, amount: bigint) =>
      net.cdt.connect(await net.as(net.addresses.payroll)).mint(to, amount),
    /** Earns `amount` (wei) in tips, and counts it. */
    earn: async (amount: bigint) => {
      await net.addRewards(amount)
      await count()
    },
    close: () => {
      provider.destroy()
      close()
    },
  }
}
