import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { connectChain } from '#deploy/chain.ts'
import { deployNetwork } from '#deploy/deploy.ts'
import { readParameters } from '#deploy/parameters.ts'
import { startChain } from '#devnet/chain/start-chain.ts'
import { createOperator, fetchStatus, registerOperator, startOperator } from '#devnet/scenario/operators.ts'
import { Processes } from '#devnet/scenario/processes.ts'
import { until } from '#devnet/scenario/wait.ts'
import { createAccount, deriveWallet } from '#devnet/scenario/wallets.ts'
import { MemoryWatch } from '#devnet/scenario/watch/memory.ts'
import { ProcessExits } from '#devnet/scenario/watch/process-exits.ts'
import { CHROMIUM, newPage, openBrowser } from '#test/support/browser/browser.ts'
import { TIMEOUT_MS } from '../support/adapters/wait.ts'

const skip = CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"'

it('a real operator shows its state and its peer on its status page', { skip }, async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'openpools-status-page-'))
  const processes = new Processes()
  const running = await startChain({ slotSeconds: 2 })
  t.after(async () => {
    await Promise.all([processes.stopAll(), running.stop()])
    rmSync(dataDir, { recursive: true, force: true })
  })

  const { executionUrl, beaconUrl, mnemonic } = running
  const { chain, provider } = await connectChain({ rpcUrl: executionUrl, beaconUrl })
  t.after(() => provider.destroy())

  const signer = deriveWallet(mnemonic, 0).connect(provider)
  const { addresses } = await deployNetwork({ signer, chain, parameters: readParameters('devnet') })
  const network = { executionUrl, beaconUrl: running.prunedBeaconUrl, registry: addresses.registry, pageUrl: '' }

  const owners = await Promise.all(
    [1, 2].map((index) => createAccount({ name: `new-${index}`, mnemonic, index, dataDir })),
  )
  const [first = assert.fail('no operator')] = await Promise.all(
    owners.map(async (owner) => {
      const operator = await createOperator({ name: owner.name, owner, dataDir, processes })
      await registerOperator(operator, network, processes)
      startOperator(operator, network, { processes, memory: new MemoryWatch(), exits: new ProcessExits() })
      return operator
    }),
  )
  await until(
    async () => (await fetchStatus(first))?.peersConnected === 1 || undefined,
    AbortSignal.timeout(TIMEOUT_MS),
  )

  const browser = await openBrowser()
  t.after(() => browser.close())

  const page = await newPage(browser)
  await page.goto(`http://127.0.0.1:${first.httpPort}/#operator`)
  await page.getByText(/^Ready, with .* about this machine$/).waitFor()
  await page.getByText(/^there is no backup/).waitFor()
  await page.getByText('Duties, producers and this machine').click()
  await page.getByText('1 of 1 connected').waitFor()
  await page.getByText('No missed duties since this operator started.').waitFor()
})
