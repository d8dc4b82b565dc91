// Every state in which the contracts wait for the ETH of a pool, in the fixture `tenPools`.
import { ETH } from './checks.ts'
import type { Network } from './network.ts'

export const PARTIAL = 100n * ETH
/** Too much for a partial withdrawal from a pool of 480 ETH. */
export const WHOLE = 460n * ETH

/** Requests wei, and asks the first pool for them. The beacon chain has accepted that when this returns. */
export async function askPool(net: Network, amount: bigint): Promise<void> {
  await net.request(amount)
  await net.withdrawFromPools()
  await net.ethereum.mine()
}

export async function reportExit(net: Network): Promise<void> {
  await net.wait({ epochs: 1 })
  await net.report(1)
}

/** Each of these leaves request 1 waiting for the ETH of pool 1. */
export const PENDING_WITHDRAWALS: Readonly<Record<string, (net: Network) => Promise<unknown>>> = {
  'an unconfirmed partial withdrawal': (net) => askPool(net, PARTIAL),
  async 'a confirmed partial withdrawal behind an exit queue of 15 days'(net) {
    net.beacon.change({ exitQueueDays: 15 })
    await askPool(net, PARTIAL)
    await net.confirmWithdrawal(1)
  },
  'an unconfirmed exit': (net) => askPool(net, WHOLE),
  async 'a confirmed exit'(net) {
    await askPool(net, WHOLE)
    await reportExit(net)
  },
  async 'an exit that is almost withdrawable'(net) {
    await askPool(net, WHOLE)
    await reportExit(net)
    await net.toEpoch((await net.getValidator(1)).withdrawable - 2)
    await net.report(1)
  },
  async 'an exit after a vetoed rotation'(net) {
    await net.advance({ days: 6 })
    await net.clusters.requestDraw(1)
    await net.draw()
    await net.advance({ days: 7, epochs: 2 })
    await net.exitPool(1)
    await reportExit(net)
    await net.request(PARTIAL)
  },
}
