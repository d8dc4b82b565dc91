// An owner copies a command's output from a real terminal into the page.
import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { Wallet } from 'ethers'
import { shellQuote } from '#cli/support/arguments.ts'
import { ETH } from '#test/support/browser/active-network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { openVisit, type Visit } from '#test/support/browser/visit.ts'
import { createCommandCases } from '#test/support/command-cases.ts'
import { memoryFolder } from '#test/support/memory-folder.ts'
import { windDown } from '#test/support/network/bad-days.ts'
import { SMALL } from '#test/support/network/network.ts'

const HAS_SCRIPT = spawnSync('script', ['-qec', 'true', '/dev/null']).status === 0

describe('the paste box', {
  skip:
    (CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"') ||
    (!HAS_SCRIPT && 'this system has no "script" of util-linux'),
}, () => {
  const folder = memoryFolder('open-pools-paste-')
  let chain: ServedNetwork
  let visit: Visit
  let env: NodeJS.ProcessEnv

  // The owner has a producer with a penalty, and the keys of a second one that is not registered.
  before(async () => {
    chain = await serveNetwork({ parameters: SMALL })

    const { createUser, init } = createCommandCases(chain, { ...chain, beaconUrl: '', folder })
    const owner = await createUser()
    await init(owner, 1)

    const [{ producerId }] = JSON.parse((await owner.succeed('register --json')).stdout).producers
    await chain.producers.connect(await chain.as(chain.addresses.pools)).penalize([producerId], ETH / 10n, 2)
    await init(owner, 2)
    env = { ...owner.env, PATH: process.env.PATH, OPENPOOLS_OWNER: owner.address }

    const user = new Wallet(readFileSync(`${owner.path}.key`, 'utf8'), chain.provider)
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
    await visit.to('producer')
    await visit.connect()
    await visit.page.getByText('Change the address, or register').click()
  })
  after(async () => {
    await visit?.close()
    chain?.close()
    rmSync(folder, { recursive: true })
  })

  /** Returns all that a terminal shows of a command: stderr and stdout, in the order in which they were written. */
  async function runInTerminal(line: string): Promise<string> {
    const command = `${shellQuote(process.execPath)} --no-warnings cli/main.ts ${line} --print`
    return (await promisify(execFile)('script', ['-qec', command, '/dev/null'], { env })).stdout
  }

  const paste = (text: string) => visit.page.getByLabel('Paste its output').fill(text)

  for (const [line, button] of [
    ['register', 'Register a producer'],
    ['register --address 127.0.0.1', 'Send all 2 transactions'],
    ['add-bond', 'Top up the bond'],
    ['leave', 'Leave the network'],
  ] as const) {
    it(`accepts all that "${line}" prints in a terminal`, async () => {
      const output = await runInTerminal(line)
      assert.match(output, /^[A-Z]/, 'the output begins with a summary')

      await paste(output)

      await visit.page
        .locator('details', { has: visit.page.locator('textarea') })
        .getByRole('button', { name: button })
        .waitFor()
    })
  }

  it('names the producer that leaves, and needs a tick', async () => {
    await paste(await runInTerminal('leave'))
    const button = visit.button('Leave the network')
    assert.ok(await button.isDisabled())

    await visit.page
      .locator('details:has(textarea)')
      .getByLabel(/^I want producer \d+ to leave permanently/)
      .check()

    assert.ok(await button.isEnabled())
  })

  it('describes each of several transactions, with its ETH', async () => {
    await paste(await runInTerminal('register --address 127.0.0.1'))

    await visit.waitForText(/^Others will reach producer \d+ at/)
    await visit.waitForText(/^The operator 0x\w+ becomes a producer, with a bond of 4 ETH/)
  })

  describe('with a proposal of a new owner', () => {
    const { address: newOwner } = Wallet.createRandom()
    const confirmation = () => visit.page.getByLabel('I have checked the whole address')

    it('shows the full address, and needs a tick for each text', async () => {
      await paste(await runInTerminal(`change-owner ${Wallet.createRandom().address}`))
      await confirmation().check()

      await paste(await runInTerminal(`change-owner ${newOwner}`))

      await visit.waitForText(new RegExp(`^${newOwner} can then take the bond of producer`))
      assert.ok(await visit.button('Propose a new owner').isDisabled())
    })

    it('needs the tick also if the proposal follows a harmless transaction', async () => {
      const lines = `${await runInTerminal('add-bond')}${await runInTerminal(`change-owner ${newOwner}`)}`.split('\n')

      await paste(lines.filter((line) => line.startsWith('{')).join('\n'))

      await confirmation().waitFor()
      assert.ok(await visit.button('Send all 2 transactions').isDisabled())
    })

    it('refuses an address that cannot be an owner', async () => {
      const { to, data } = await chain.producers.proposeOwner.populateTransaction(1, chain.addresses.stakingPool)

      await paste(JSON.stringify({ chainId: String(chain.chainId), to, data, value: '0' }))
      await confirmation().check()

      await visit.waitForText('stakingPool contract')
      assert.ok(await visit.button('Propose a new owner').isDisabled())
    })

    it('refuses Ethereum’s deposit contract', async () => {
      const [, { depositContract }] = await chain.registry.deployment()
      const { to, data } = await chain.producers.proposeOwner.populateTransaction(1, depositContract)

      await paste(JSON.stringify({ chainId: String(chain.chainId), to, data, value: '0' }))

      await visit.waitForText(/The new owner.*deposit contract/)
    })

    it('proposes, cancels, proposes again, and shows the producer to the owner who accepts', async (t) => {
      t.after(await chain.save())
      const user = await chain.createUser(ETH)
      const send = async (line: string, button: string) => {
        await paste(await runInTerminal(line))
        if (button.startsWith('Propose')) await confirmation().check()
        await visit.button(button).click()
        await visit.waitForText(button.startsWith('Propose') ? /^Done\. .*once the new owner accepts/ : /^Done\. /)
        await visit.button('Dismiss').click()
      }

      await send(`change-owner ${user.address}`, 'Propose a new owner')
      await send('change-owner --cancel', 'Cancel the proposal')
      await send(`change-owner ${user.address}`, 'Propose a new owner')

      const tab = await visit.tab({ user })
      t.after(() => tab.page.close())
      await tab.to('producer')
      await tab.connect()
      await tab.page
        .getByLabel('Paste its output')
        .fill(await runInTerminal(`change-owner --accept --owner ${user.address}`))
      await tab.button('Become the owner').click()

      await tab.page.getByRole('heading', { name: 'Your producer' }).waitFor()
    })
  })

  it('lets an owner propose a new one after a wind-down', async (t) => {
    t.after(await chain.save())
    await windDown(chain)
    const { page, to, connect, button } = await visit.tab()
    t.after(() => page.close())
    await to('producer')
    await connect()

    await page.getByText('Change a bond’s owner').click()
    await page.getByLabel('Paste its output').fill(await runInTerminal(`change-owner ${Wallet.createRandom().address}`))
    await page.getByLabel('I have checked the whole address').check()

    assert.ok(await button('Propose a new owner').isEnabled())
  })

  it('refuses a registration that has an earlier "leave" in its scrollback', async () => {
    await paste(`${await runInTerminal('leave')}${await runInTerminal('register')}`)

    await visit.waitForText('Copy only one run')
    assert.equal(await visit.button(/^Send all/).count(), 0)
  })
})
