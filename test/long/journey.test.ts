import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { JsonRpcProvider, parseEther, Wallet } from 'ethers'
import { TEST_KEY } from '#common/local-chain.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { runStakerJourney } from '#test/support/browser/journey.ts'
import { waitForStage } from '#test/support/browser/scenario.ts'
import { openVisit } from '#test/support/browser/visit.ts'

const SCENARIO = fileURLToPath(new URL('../../devnet/scenario/main.ts', import.meta.url))
const skip = CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"'

it('a user stakes, earns, withdraws and claims at the page, on the chain of npm start', {
  skip,
  timeout: 2_400_000,
}, async (test) => {
  const scenario = spawn(process.execPath, [SCENARIO, '--free-ports'], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(scenario, 'exit')

  try {
    // The scenario checks the accounting in its last stage, so the user's deposit has to wait until then.
    const { rpcUrl, registry } = await waitForStage(scenario.stdout, 'the accounting is checked')
    const provider = new JsonRpcProvider(rpcUrl, undefined, { cacheTimeout: -1, pollingInterval: 500 })
    test.after(() => provider.destroy())

    const user = new Wallet(Wallet.createRandom().privateKey, provider)
    await (await new Wallet(TEST_KEY, provider).sendTransaction({ to: user.address, value: parseEther('10') })).wait()

    const visit = await openVisit({ chainId: (await provider.getNetwork()).chainId, registry, rpcUrl, user })
    test.after(() => visit.close())
    await runStakerJourney(visit, user)
  } finally {
    scenario.kill()
    await ended
  }
})
