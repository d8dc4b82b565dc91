// One slashing must not hold up withdrawals, whatever the slashed pool had been asked for, and whoever does the upkeep.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { slash, tenPools } from '#test/support/network/fixtures.ts'
import type { Network } from '#test/support/network/network.ts'
import { PENDING_WITHDRAWALS } from '#test/support/network/pending-withdrawals.ts'
import { openAccount, startRescue } from '#test/support/network/stakers.ts'
import { createUpkeep } from '#test/support/network/upkeep.ts'

/** Each of these returns a function that does all that is due for request 1. */
const KEEPERS: Readonly<Record<string, (net: Network) => Promise<() => Promise<unknown>>>> = {
  'the upkeep': async (net) => (await createUpkeep(net)).settle,
  'a rescue': async (net) => startRescue(await openAccount(net, net.staker), await createUpkeep(net)),
}

/** A day until an exit or a partial withdrawal is due, and a round of the sweep, which only an exit waits for. */
const MAX_DAYS_AFTER_QUEUE = 12

for (const [withdrawal, prepare] of Object.entries(PENDING_WITHDRAWALS)) {
  describe(`A slashing of a pool with ${withdrawal}, with mainnet.json`, () => {
    for (const [name, start] of Object.entries(KEEPERS)) {
      it(`A91 makes ${name} ask the next pool at once, which pays the request`, async () => {
        const net = await tenPools()
        await prepare(net)
        await slash(net, [1])

        const keep = await start(net)
        await keep()
        assert.equal((await net.poolWithdrawals.lastBeaconWithdrawal(1)).amount, 0n)
        assert.ok((await net.poolWithdrawals.lastBeaconWithdrawal(2)).amount > 0n)

        await net.wait({ epochs: 1 })
        await keep()
        await net.wait({ days: net.beacon.rules.exitQueueDays + MAX_DAYS_AFTER_QUEUE })
        await keep()
        assert.equal((await net.withdrawalQueue.request(1)).isPaid, true)
        assert.ok((await net.getValidator(1)).balance > 470e9, 'the slashed pool has given nothing yet')
        assert.equal((await net.poolWithdrawals.lastBeaconWithdrawal(3)).amount, 0n)
      })
    }
  })
}
