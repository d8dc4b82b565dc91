// What Rewards and its CSV file tell an account about losses, pay and a wind-down.
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { after, before, beforeEach, describe, it } from 'node:test'
import { formatEther } from 'ethers'
import { ETH } from '#test/support/browser/active-network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertPageReadable } from '#test/support/browser/checks.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { REFRESH } from '#test/support/browser/screens.ts'
import { downloadTaxFile, downloadText, parseTaxFile, sumResult } from '#test/support/browser/tax-file.ts'
import { openVisit, type Visit } from '#test/support/browser/visit.ts'
import { bookLargeLoss, windDown } from '#test/support/network/bad-days.ts'
import { SMALL } from '#test/support/network/network.ts'
import { openpools } from '#test/support/processes/operator-process.ts'

describe('an account’s history', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ServedNetwork
  let visit: Visit
  let alice: Awaited<ReturnType<ServedNetwork['as']>>
  let restore: () => Promise<void>

  before(async () => {
    chain = await serveNetwork({ parameters: SMALL })

    const user = await chain.createUser(20n * ETH)
    alice = await chain.as(user.address)
    await chain.stake(10n * ETH, alice)
    await chain.advance({ days: 30 })
    restore = await chain.save()
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
    await visit.page.close()
  })
  beforeEach(() => restore())
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  /** Returns the ETH that Alice has earned according to the page, and the rows of her file. */
  async function readRewards(address = alice.address) {
    const tab = await visit.tab()
    await tab.to(`rewards/${address}`)
    await tab.waitForText('has earned')

    const headline = (await tab.page.locator('.growing').textContent()) ?? ''
    const earned = Number.parseFloat(headline.replace('−', '-'))
    const rows = await downloadTaxFile(tab.page)
    const table = await tab.page.locator('tbody tr').allTextContents()
    await tab.page.close()
    return { earned, rows, table }
  }

  it('keeps its rows after a wind-down', async () => {
    const requestId = await chain.request(undefined, alice)
    await chain.advance({ days: 2 })
    await chain.withdrawalQueue.connect(alice).claimWithdrawal(requestId)

    const before = await readRewards()
    await windDown(chain)

    const { rows, ...rest } = await readRewards()
    assert.deepEqual({ ...rest, rows: rows.slice(0, -1) }, { ...before, rows: before.rows.slice(0, -1) })
  })

  it('lists deposits, transfers and withdrawals in its table, with their year', async () => {
    const user = await chain.createUser(10n * ETH)
    await chain.stakingPool.connect(user).deposit({ value: 3n * ETH })
    await chain.stakingPool.connect(user).transfer(alice, ETH / 2n)
    await chain.stakingPool.connect(alice).transfer(user, ETH / 4n)
    const requestId = await chain.request(ETH, await chain.as(user.address))
    await chain.advance({ days: 2 })
    await chain.withdrawalQueue.connect(user).claimWithdrawal(requestId)

    const { table } = await readRewards(user.address)

    const events = table.filter((row) => !row.startsWith('Reward')).reverse()
    assert.deepEqual(
      events.map((row) => row.replace(/ \w+ \d+, 202\d, \d\d:\d\d UTC/, ': ').trim()),
      [
        'Deposit: 3.000000',
        'Transfer out: −0.500000',
        'Transfer in: 0.250000',
        'Withdrawal request: −1.000000 exit fee 0.000500',
        'Withdrawal claim: 0.999500',
      ],
    )
  })

  it('fits a phone with a loss and a balance of three digits', async (t) => {
    await chain.stakingPool.connect(chain.staker).transfer(alice, 120n * ETH)
    await chain.request(ETH, alice)
    await bookLargeLoss(chain, 1)
    const tab = await visit.tab()
    t.after(() => tab.page.close())

    await tab.to(`rewards/${alice.address}`)
    await tab.waitForText('has earned')

    await assertPageReadable(tab.page, 'a history with a loss')
  })

  it('notices movements that cancel out, and a claim, while the screen is open', async (t) => {
    const user = await chain.createUser(10n * ETH)
    const tab = await visit.tab({ user })
    t.after(() => tab.page.close())
    await tab.to('rewards')
    await tab.connect()
    await tab.waitForText('Rewards appear here once you have staked.')
    await tab.page.evaluate(`Object.defineProperty(document, 'hidden', { value: true, configurable: true })`)

    await chain.stakingPool.connect(user).deposit({ value: ETH })
    const requestId = await chain.request(undefined, await chain.as(user.address))
    await chain.advance({ days: 2 })
    await tab.page.evaluate(`delete document.hidden; ${REFRESH}`)
    await tab.waitForText('You have earned')

    await chain.withdrawalQueue.connect(user).claimWithdrawal(requestId)
    await tab.page.evaluate(REFRESH)
    await tab.waitForText(/^Withdrawal claim/)
  })

  it('shows the same rows if the node’s logs have no dates', async (t) => {
    const requestIds: bigint[] = []
    for (let count = 0; count < 18; count++) requestIds.push(await chain.request(ETH / 100n, alice))
    await chain.advance({ days: 2 })
    for (const id of requestIds) await chain.withdrawalQueue.connect(alice).claimWithdrawal(id)

    const expected = await readRewards()
    const { page, wallet, to, connect, button } = await visit.tab({ hosting: 'wallet' })
    t.after(() => page.close())
    wallet.rewriteAnswer = (method, answer) =>
      method === 'eth_getLogs' ? (answer as object[]).map((log) => ({ ...log, blockTimestamp: undefined })) : answer
    await to('rewards')
    await connect()
    await button('Download as CSV').waitFor()

    assert.deepEqual(await page.locator('tbody tr').allTextContents(), expected.table)
    assert.deepEqual(await downloadTaxFile(page), expected.rows)

    const label = await button(/^Show all/).textContent()
    await button(/^Show all/).click()
    await button(/^Show all/).waitFor({ state: 'detached' })
    assert.equal(label, `Show all ${await page.locator('tbody tr').count()}`)
    assert.equal(await page.locator('tbody tr', { hasText: 'Withdrawal claim' }).count(), requestIds.length)
  })

  const runHistory = async (...args: readonly string[]) =>
    (await openpools(['history', ...args, '--rpc-url', chain.rpcUrl, '--registry', chain.addresses.registry])).stdout

  it('gives the command’s file and result for a year', async (t) => {
    await chain.advance({ days: 30 })
    const tab = await visit.tab({ timezoneId: 'Pacific/Auckland' })
    t.after(() => tab.page.close())
    await tab.to(`rewards/${alice.address}`)

    await tab.page.getByLabel('Period').selectOption('2027')

    await tab.waitForText('in 2027 (UTC)')
    const file = await runHistory(alice.address, '--from', '2027', '--to', '2027')
    assert.equal(await downloadText(tab.page), file)
    const headline = Number.parseFloat((await tab.page.locator('.growing').textContent()) ?? '')
    assert.ok(Math.abs(headline - Number(formatEther(sumResult(parseTaxFile(file))))) < 0.000_002, `${headline} ETH`)
    await tab.page.getByRole('row', { name: /^Opening .* 10\.0/ }).waitFor()
    await assertPageReadable(tab.page, 'a year of rewards')
    for (const time of await tab.page.locator('tbody time').all()) {
      const shown = new Date((await time.textContent()) ?? '').toISOString()
      assert.equal(shown.slice(0, 16), (await time.getAttribute('datetime'))?.slice(0, 16))
    }
  })

  it('keeps the chosen year over a reload, and mentions a wind-down only from its year on', async (t) => {
    await chain.advance({ days: 60 })
    await windDown(chain)
    const { page, to, waitForText } = await visit.tab()
    t.after(() => page.close())
    await to(`rewards/${alice.address}`)
    await waitForText('This figure ends at the wind-down')

    await page.getByLabel('Period').selectOption('2026')
    await waitForText('in 2026 (UTC)')
    await page.reload()

    await waitForText('in 2026 (UTC)')
    assert.equal(await page.getByText('ends at the wind-down').count(), 0)
  })

  it('offers no file while the chosen year is still being read', async (t) => {
    const { page, to, button } = await visit.tab()
    t.after(() => page.close())
    await to(`rewards/${alice.address}`)
    await button('Download as CSV').waitFor()
    await page.route('**', (route) => (route.request().method() === 'POST' ? undefined : route.fallback()))

    await page.getByLabel('Period').selectOption('2026')

    assert.equal(await button('Download as CSV').isDisabled(), true)
  })

  it('shows a producer its shared loss, and its penalty at the value that it had', async (t) => {
    const [id = 0n] = (await chain.clusters.getTerm(1)).members
    await bookLargeLoss(chain, 1)
    const tab = await visit.tab()
    t.after(() => tab.page.close())

    await tab.to(`producers/${id}`)

    await tab.page
      .getByRole('row', { name: /^Shared loss .* −3\./ })
      .first()
      .waitFor()
    await tab.page.getByRole('row', { name: /^Penalty .* −0\.100000/ }).waitFor()
    await tab.page.getByRole('row', { name: /was slashed .* 0\.1000$/ }).waitFor()
    assert.equal(await downloadText(tab.page), await runHistory('--producer', String(id)))
    await assertPageReadable(tab.page, 'a producer’s statement')
  })

  it('promises no reward to an address that has only claimed a request', async (t) => {
    const user = await chain.createUser(ETH)
    await chain.withdrawalQueue.connect(alice).requestWithdrawals([ETH], user)
    await chain.advance({ days: 2 })
    await chain.withdrawalQueue.connect(user).claimWithdrawal(await chain.stakingPool.lastRequestId())
    const tab = await visit.tab()
    t.after(() => tab.page.close())

    await tab.to(`rewards/${user.address}`)

    await tab.waitForText(/^Withdrawal claim/)
    assert.equal(await tab.page.getByText('The first reward comes').count(), 0)
  })

  it('does not take a paid request for a loss after one late answer', async (t) => {
    const requestId = await chain.request(5n * ETH, alice)
    const { page, wallet, to, connect, waitForText } = await visit.tab({ hosting: 'wallet' })
    t.after(() => page.close())
    await to('rewards')
    await connect()
    await waitForText('You have earned')
    await page.evaluate(`Object.defineProperty(document, 'hidden', { value: true, configurable: true })`)

    const lastKnown = await chain.provider.getBlockNumber()
    await chain.advance({ days: 2 })
    await chain.withdrawalQueue.connect(alice).claimWithdrawal(requestId)
    for (let count = 0; count < 12; count++) await chain.ethereum.mine()
    wallet.rewriteAnswer = (method, answer) =>
      method === 'eth_getLogs'
        ? (answer as { blockNumber: string }[]).filter(({ blockNumber }) => Number(blockNumber) <= lastKnown)
        : answer
    await page.evaluate(`delete document.hidden; ${REFRESH}`)
    await waitForText('does not serve old logs')
    wallet.rewriteAnswer = (_, answer) => answer
    await page.evaluate(REFRESH)

    await waitForText(/^Withdrawal claim/)
    assert.equal(await page.getByText('Request loss').count(), 0)
  })

  it('offers the public node after 30 seconds of unknown errors, and recovers without it', async (t) => {
    const { page, wallet, to, connect, button, waitForText } = await visit.tab()
    t.after(() => page.close())
    wallet.errors.eth_getLogs = { code: -32_603, message: 'Internal error' }
    await to('rewards')
    await connect()
    await waitForText('Cannot reach Ethereum')
    assert.equal(await button('Ask the public node').count(), 0)

    await page.evaluate('{ const now = performance.now.bind(performance); performance.now = () => now() + 30_000 }')
    await page.evaluate(REFRESH)
    await waitForText('has failed to serve logs')
    await button('Ask the public node').waitFor()
    assert.equal(await page.getByText('old logs').count(), 0)

    delete wallet.errors.eth_getLogs
    await page.evaluate(REFRESH)
    await waitForText('You have earned')
  })

  it('keeps the date of its last reward after a wind-down', async () => {
    const readLastReward = async () =>
      (await readRewards()).rows.findLast(({ type, stakeChange }) => type === 'reward' && stakeChange > 0n)
    await windDown(chain)

    const before = await readLastReward()
    await chain.wait({ days: 30 })

    assert.deepEqual(await readLastReward(), before)
  })

  it('lists a redemption, and each payment for it', async () => {
    await windDown(chain)

    const firstAmount = await chain.windDown.redeemable(alice)
    const first = await chain.windDown.connect(alice).redeem()
    await chain.addRewards(ETH)

    const secondAmount = await chain.windDown.redeemable(alice)
    const second = await chain.windDown.connect(alice).redeem()

    const { rows } = await readRewards()
    assert.partialDeepStrictEqual(
      rows.filter(({ type }) => type?.startsWith('wind-down')),
      [
        { type: 'wind-down redemption', transaction: first.hash },
        { type: 'wind-down payment', transaction: first.hash, claimed: firstAmount },
        { type: 'wind-down payment', transaction: second.hash, claimed: secondAmount },
      ],
    )
  })

  for (const [situation, amount] of [
    ['that was paid in full', ETH],
    ['that is still waiting', 10n * ETH],
  ] as const) {
    it(`counts the loss of a request ${situation}`, async () => {
      // The validator holds all other ETH, so only the first 5 ETH of requests can be paid.
      await chain.request(5n * ETH)

      const requestId = await chain.request(amount, alice)
      await bookLargeLoss(chain, 1)

      const { isPaid, claimable, shares } = await chain.withdrawalQueue.request(requestId)
      const unpaid = await chain.stakingPool.getPooledEthByShares(shares)
      const owned = (await chain.stakingPool.balanceOf(alice)) + claimable + unpaid
      const expected = Number(formatEther(owned - 10n * ETH))
      assert.equal(isPaid, amount === ETH)
      assert.ok(expected < -0.5, `the loss is ${expected} ETH`)

      const { earned, rows, table } = await readRewards()
      const inFile = Number(formatEther(sumResult(rows)))
      assert.ok(Math.abs(inFile - earned) < 0.000_002, `the file has ${inFile} ETH, and the headline ${earned}`)
      assert.ok(
        table.some((row) => row.startsWith('Request loss')),
        `the table has ${table}`,
      )
      assert.ok(
        Math.abs(earned - expected) < 0.005,
        `expected ${expected} ETH, but for the exit fee, and got ${earned}`,
      )
    })
  }

  /** Makes Alice the owner of a member of pool 1. Returns its id. */
  async function takeOverMember(): Promise<bigint> {
    const [id = 0n] = (await chain.clusters.getTerm(1)).members
    await chain.producers.connect(await chain.as((await chain.producers.producer(id)).owner)).proposeOwner(id, alice)
    await chain.producers.connect(alice).acceptOwner(id)
    return id
  }

  /** For each type of row: the contract's source that pays, and how to be paid by it. */
  const PAYMENTS: Readonly<Record<string, readonly [source: string, pay: () => Promise<{ hash: string }>]>> = {
    'producer pay': [
      'Payroll.sol',
      async () => {
        const id = await takeOverMember()
        await chain.advance({ days: 27 })
        await chain.rotate(1)
        return chain.payroll.connect(alice).claimPay(id)
      },
    ],
    'upkeep pay': [
      'Payroll.sol',
      async () => {
        await chain.wait({ days: 2 })
        await chain.proveBalances(alice)

        const { snapshotIds } = await chain.payroll.claimableUpkeep(alice, 64)
        return chain.payroll.connect(alice).claimUpkeep([...snapshotIds])
      },
    ],
    'bond withdrawal': [
      'Producers.sol',
      async () => {
        const id = await takeOverMember()
        await windDown(chain)
        return chain.producers.withdrawBond(id)
      },
    ],
    'dispute reward': [
      'Bonds.sol',
      async () =>
        chain.producers.connect(await chain.as(chain.addresses.dkgDisputes)).penalizeReported(1, ETH, 0, alice),
    ],
    'CDT earnings': [
      'CdtStaking.sol',
      async () => {
        await chain.giveCdt(alice.address, ETH)
        await chain.cdt.connect(alice).approve(chain.addresses.cdtStaking, ETH)
        await chain.cdtStaking.connect(alice).lock(ETH)
        await chain.advance({ days: 14 })
        return chain.cdtStaking.connect(alice).claim(1)
      },
    ],
  }

  it('has a case for each contract that pays in bETH', () => {
    const payers = globSync('contracts/**/*.sol').filter((path) =>
      readFileSync(path, 'utf8').includes('.transferShares('),
    )

    // The wrapper only gives back the bETH of its holders.
    const sources = ['WrappedBondEther.sol', ...Object.values(PAYMENTS).map(([source]) => source)]
    assert.deepEqual(new Set(payers.map((path) => basename(path))), new Set(sources))
  })

  for (const [type, [, pay]] of Object.entries(PAYMENTS)) {
    it(`names a payment "${type}"`, async () => {
      const { hash } = await pay()

      const { rows } = await readRewards()

      assert.equal(rows.find(({ transaction }) => transaction === hash)?.type, type)
    })
  }
})
