import { network as hardhat } from 'hardhat'
import { listen } from '#devnet/dev/hardhat-server.ts'
import { deployTestNetwork, type TestNetwork } from '#sdk/testing.ts'

/** The chain id of `npm start`. */
export const DEVNET_CHAIN_ID = 32_382

export type ServedTestNetwork = TestNetwork & { readonly url: string; close(): Promise<void> }

/** Serves a Hardhat node on a free port, with a network that the kit has deployed. */
export async function serveTestNetwork(chainId: number): Promise<ServedTestNetwork> {
  const override = { chainId, initialDate: new Date(), loggingEnabled: false }
  const server = await listen(await hardhat.createServer({ override }, '127.0.0.1', 0))
  const url = `http://127.0.0.1:${server.port}`
  return { ...(await deployTestNetwork(url)), url, close: () => server.close() }
}
