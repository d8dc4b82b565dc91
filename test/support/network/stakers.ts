// A staker who uses the shipped client and the shipped rescue, on the simulated Ethereum.

import assert from 'node:assert/strict'
import type { AbstractProvider, Signer } from 'ethers'
import { type Network as ClientNetwork, getLatestView, openNetwork } from '#client/network.ts'
import { getOverview } from '#client/reads/queries.ts'
import { ProofsError } from '#upkeep/ports/proofs.ts'
import { Keeper } from '#upkeep/rescue/keeper.ts'
import { createLastResort, type LastResort } from '#upkeep/rescue/last-resort.ts'
import { adviseAndRethrow, runRound } from '#upkeep/rescue/rescue.ts'
import type { Account } from '#upkeep/staker/account.ts'
import { readOpenRequests } from '#upkeep/staker/requests.ts'
import type { Network } from './network.ts'
import type { Upkeep } from './upkeep.ts'

/** Opens the network as the page and the commands do, and reads it at the latest block. */
export async function readAsClient(net: Network) {
  const network = await openNetwork(net.ethers.provider as unknown as AbstractProvider, net.addresses.registry)
  const view = await getLatestView(network)
  return { network, view, overview: await getOverview(network, view) }
}

/** Returns the account through which the commands would send for `signer`. */
export async function openAccount(net: Network, signer: Signer): Promise<Account> {
  return {
    network: (await readAsClient(net)).network,
    address: await signer.getAddress(),
    send: async (call) => (await (await signer.sendTransaction(call)).wait()) ?? assert.fail('expected a receipt'),
  }
}

/** Returns the shipped last resort, with a staker who declares a wind-down as soon as it advises one. */
export function followLastResort(network: ClientNetwork, upkeep: Upkeep): LastResort {
  const messages: string[] = []
  const lastResort = createLastResort(network, { onWaiting: (message) => messages.push(message) })

  return async (obstacle) => {
    await lastResort(obstacle)
    if (!messages.pop()?.includes('"openpools wind-down declare"')) return

    const { status } = await upkeep.contracts.send({ contract: 'windDown', method: 'declare', args: [] })
    assert.equal(status, 'included', 'the advised declaration')
  }
}

/**
 * Starts `openpools rescue all` for the open requests of an account, whose owner follows its advice. Returns a function
 * that runs its rounds until one sends nothing, and tells whether the rescue is over and what it waits for.
 */
export async function startRescue(account: Account, upkeep: Upkeep) {
  const ids = new Set((await readOpenRequests(account)).map(({ id }) => id))
  const lastResort = followLastResort(account.network, upkeep)
  const keeper = new Keeper(lastResort)

  return async () => {
    let reason = ''
    const progress = { onSent: () => {}, onWaiting: (text: string) => (reason = text) }

    for (;;) {
      const sentBefore = upkeep.sent.length
      const round = runRound(account, await upkeep.work(), { amount: 'all', ids, keeper, lastResort, progress }).catch(
        (error: unknown) => adviseAndRethrow(lastResort, error),
      )
      // The command tries again in the next slot if a proof cannot be built.
      const { isOver } = await round.catch((error: unknown) => {
        if (!(error instanceof ProofsError)) throw error
        reason = error.message
        return { isOver: false }
      })
      if (isOver || upkeep.sent.length === sentBefore) return { isOver, reason }
    }
  }
}
