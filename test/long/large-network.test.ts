import { after, describe } from 'node:test'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { testCommandBudgets } from '#test/support/large-network/commands.ts'
import { LIDO, startLargeNetwork } from '#test/support/large-network/network.ts'
import { testScreenBudgets } from '#test/support/large-network/screens.ts'

const chain = await startLargeNetwork(LIDO)
after(() => chain.close())

describe('the commands in a network with 18,750 pools, a year of logs and no free ETH', () => {
  testCommandBudgets(chain)
})

describe('the page of a network with 18,750 pools, a year of logs and no free ETH', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  testScreenBudgets(chain)
})
