import assert from 'node:assert/strict'
import { after, describe, it } from 'node:test'
import { testCommandBudgets } from '#test/support/large-network/commands.ts'
import { ESTIMATE_VIEWS, ROCKET_POOL, startLargeNetwork, USER } from '#test/support/large-network/network.ts'

const WITHDRAW = `withdraw 1 --print --from ${USER.address}`

const chain = await startLargeNetwork(ROCKET_POOL)
after(() => chain.close())

describe('the commands in a network with 1,250 pools, a year of logs and no free ETH', () => {
  const run = testCommandBudgets(chain)

  for (const [contract, method] of ESTIMATE_VIEWS) {
    it(`withdraw builds the request and says that the wait is unknown if the node refuses ${method}`, async (t) => {
      chain.breakView(t, contract, method, 'refuses')

      const { status, stdout, stderr } = await run(WITHDRAW)

      assert.equal(status, 0, stderr)
      assert.equal(JSON.parse(stdout).to, chain.addresses.withdrawalQueue)
      for (const notice of [/You receive: 0\.9995 ETH/, /Exit fee: 0\.0005 ETH/, /The wait is unknown/, /Final: /])
        assert.match(stderr, notice)
    })
  }

  it('withdraw does not wait for an estimate that never comes', async (t) => {
    chain.breakView(t, 'poolWithdrawals', 'lastBeaconWithdrawal', 'hangs')

    const { stderr } = await run(WITHDRAW, { stopAt: /Final: / })

    assert.match(stderr, /The wait is unknown/)
  })

  it('withdraw still refuses more than the stake if the wait is unknown', async (t) => {
    chain.breakView(t, 'poolWithdrawals', 'lastBeaconWithdrawal', 'refuses')

    const { status, stderr } = await run(`withdraw 500 --print --from ${USER.address}`)

    assert.equal(status, 1)
    assert.match(stderr, /less than 500 ETH/)
  })

  it('requests lists an open request whose wait is unknown', async (t) => {
    chain.breakView(t, 'poolWithdrawals', 'lastBeaconWithdrawal', 'refuses')

    const { stdout } = await run(`requests ${USER.address}`)

    assert.match(stdout, /request 2 for .*, wait time unknown/i)
  })
})
