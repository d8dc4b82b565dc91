import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { openVisit } from '#test/support/browser/visit.ts'
import { SMALL } from '#test/support/network/network.ts'
import { openpools } from '#test/support/processes/operator-process.ts'

const WARNING = /This network has stopped earning/

describe('a network whose validators have exited in a fork, although no proof can show that', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  it('still takes deposits, so the page and "openpools stake" warn', async (t) => {
    const chain = await serveNetwork({ parameters: SMALL })
    t.after(() => chain.close())

    const { registry } = chain.addresses
    const user = await chain.createUser(parseEther('2'))

    async function planDeposit(): Promise<string> {
      const flags = ['--rpc-url', chain.rpcUrl, '--registry', registry, '--print', '--from', user.address]
      const { status, stderr } = await openpools(['stake', '1', ...flags])
      assert.equal(status, 0, stderr)
      return stderr
    }

    async function passDays(days: number): Promise<void> {
      for (let day = 0; day < days; day++) await chain.advance({ days: 1 })
    }

    await passDays(6)
    assert.doesNotMatch(await planDeposit(), WARNING)

    chain.beacon.removeBls({ delay: 16_384, reshaped: ['validators'] })
    await passDays(6)
    assert.match(await planDeposit(), WARNING)

    const visit = await openVisit({ ...chain, registry, user })
    t.after(() => visit.close())
    await visit.waitForText(WARNING)
  })
})
