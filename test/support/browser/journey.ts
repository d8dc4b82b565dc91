import assert from 'node:assert/strict'
import { type BaseWallet, parseEther } from 'ethers'
import { downloadTaxFile } from './tax-file.ts'
import type { Visit } from './visit.ts'

/** Operators prove the balances about every 16 slots, and slots are slow on a busy machine. */
const PROOF_TIMEOUT_MS = 300_000

/**
 * Does all that a staker does, through the page alone: stake, earn, wrap, withdraw and claim.
 * Operators do the rest, and nothing here moves the time.
 */
export async function runStakerJourney(visit: Visit, user: BaseWallet): Promise<void> {
  const { page, button, waitForText } = visit
  const open = (name: string) => page.getByRole('link', { name, exact: true }).click()
  page.setDefaultTimeout(PROOF_TIMEOUT_MS)

  await waitForText('Total staked')
  await visit.connect()
  await page.getByLabel('Amount').fill('5')
  await button('Stake 5 ETH').click()
  await waitForText('Done. 5 ETH is staked')

  await open('Wrap or unwrap')
  await waitForText('Direction')
  await page.getByLabel('Amount').fill('3')
  await button('Wrap 3 bETH').click()
  await waitForText('Done. 3 bETH is now wBondETH.')

  await open('Withdraw')
  await page.getByRole('heading', { name: 'Withdraw ETH' }).waitFor()
  await page.getByLabel('Amount').fill('2.5')
  await waitForText('This unwraps wBondETH first.')
  await button('Withdraw 2.5 bETH').click()
  await waitForText('Done. Your request is listed under Withdraw.')

  const before = (await user.provider?.getBalance(user)) ?? 0n
  await button(/^Claim 2\.49\d+ ETH/).click()
  await waitForText(/^Done\. 2\.49\d+ ETH is in your account\./)

  const paid = ((await user.provider?.getBalance(user)) ?? 0n) - before
  assert.ok(paid > parseEther('2.49'), `expected 2.5 ETH less fees, got ${paid} wei`)

  await open('Rewards')
  await waitForText('You have earned')
  // The first row appears with the first balance proof that shows a gain.
  await page.getByRole('row').nth(1).waitFor()

  const rows = await downloadTaxFile(page)
  assert.ok(
    rows.some(({ type, stakeChange }) => type === 'reward' && stakeChange > 0n),
    'expected a reward',
  )

  await open('Reserves')
  await waitForText('It adds up, to the wei.')
  assert.deepEqual(visit.complaints, [])
}
