import { readFileSync } from 'node:fs'
import { parseEther } from 'ethers'
import type { Page } from 'playwright-core'

/** Downloads the CSV file of a screen's statement. */
export async function downloadText(page: Page): Promise<string> {
  const download = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Download as CSV' }).click()
  return readFileSync(await (await download).path(), 'utf8')
}

/** Downloads the CSV file from the Rewards screen, and parses it. */
export const downloadTaxFile = async (page: Page) => parseTaxFile(await downloadText(page))

/** Amounts are in wei, and an empty cell is 0. */
export function parseTaxFile(content: string) {
  const [, ...lines] = content.trim().split('\r\n')
  return lines.map((line) => {
    const [time, type, stakeChange, exitFee, claimed, stake, transaction, requestLoss] = line.split(',')
    return {
      time,
      type,
      stakeChange: parseEther(stakeChange || '0'),
      exitFee: parseEther(exitFee || '0'),
      claimed: parseEther(claimed || '0'),
      stake: parseEther(stake || '0'),
      transaction,
      requestLoss: parseEther(requestLoss || '0'),
    }
  })
}

type Rows = Awaited<ReturnType<typeof downloadTaxFile>>

export const sumRewards = (rows: Rows): bigint =>
  rows.reduce((sum, { type, stakeChange }) => (type === 'reward' ? sum + stakeChange : sum), 0n)

/** Returns the rewards less the exit fees and the losses of requests, in wei. */
export const sumResult = (rows: Rows): bigint =>
  rows.reduce((sum, { exitFee, requestLoss }) => sum - exitFee - requestLoss, sumRewards(rows))
