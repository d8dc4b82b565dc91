import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { JsonRpcProvider } from 'ethers'
import { errors } from 'playwright-core'
import { splitWords } from '#client/abi/contracts.ts'
import { ACTION_NAMES, type ActionName } from '#dapp/src/actions.ts'
import { ACTION_CASES } from '../browser/action-cases.ts'
import { type ActiveNetwork, ETH, startActiveNetwork } from '../browser/active-network.ts'
import { CHROMIUM } from '../browser/browser.ts'
import { fastForwardUntil } from '../browser/checks.ts'
import { openVisit, type Visit } from '../browser/visit.ts'
import { describeLie, getFunctionName, type Lie, listLies, startLyingNode } from './node.ts'

/** What a node can still decide. docs/trust.md lists the same exceptions. */
const EXCEPTIONS = {
  /** The ids of producers, requests and positions, and the amount of a position. */
  arguments: ['claimWithdrawals', 'claimCdt', 'unlockCdt', 'claimPay', 'addBond', 'leave', 'withdrawBond'],
  /** The button shows how much of the bond is missing. */
  amount: ['addBond'],
  /** Which steps are due. They send no ETH. */
  steps: ['proveBalances', 'redeem'],
}
/** These take a new key or a new signature in each run, after this many words of their arguments. */
const STABLE_WORDS: Readonly<Record<string, number>> = { register: 1, depositWithPermit: 2 }

/** A deceived page may never offer the action. A slow machine then tries fewer lies to their end, but fails no test. */
const GIVE_UP_MS = 2_500
const MAX_POLLS = 12

/** What a wallet's prompt would let happen. */
type Prompt = { readonly to: string; readonly method: string; readonly args: string; readonly value: bigint }

/** The page wraps a few wei less than was typed, if the node says that the balance lacks them. */
const roundUp = (wei: bigint): bigint => (wei + 10n ** 12n - 1n) / 10n ** 12n

function parsePrompt(request: string, params: readonly unknown[]): Prompt {
  if (request === 'eth_signTypedData_v4') {
    const { domain, message } = JSON.parse(String(params[1]))
    return {
      to: domain.verifyingContract,
      method: 'permit',
      args: `${message.spender} ${roundUp(BigInt(message.value))} ${domain.chainId}`,
      value: 0n,
    }
  }

  assert.equal(request, 'eth_sendTransaction')

  const { to, data, value = 0 } = Object(params[0])
  const method = getFunctionName(data)
  const words = splitWords(`0x${data.slice(10)}`).slice(0, STABLE_WORDS[method])
  const isWrapping = method === 'depositWithPermit' || (method === 'deposit' && words.length > 0)
  const args = isWrapping ? words.with(0, roundUp(words[0] ?? 0n)) : words
  return { to, method, args: args.join(), value: BigInt(value) }
}

const isApproval = ({ method }: Pick<Prompt, 'method'>): boolean => /approve|permit/.test(method)

/** Returns the prompts of an action for an account that has the allowance. */
const dropApproval = (prompts: readonly Prompt[]): Prompt[] =>
  prompts
    .filter((prompt) => !isApproval(prompt))
    .map((prompt) => (prompt.method === 'depositWithPermit' ? { ...prompt, method: 'deposit' } : prompt))

/** Declares a test for each of these actions, with a subtest for each selected lie. The lying node is the only one. */
export function testPage(isSelected: (lie: Lie) => boolean, actions: readonly ActionName[] = ACTION_NAMES): void {
  describe('the page', {
    skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
  }, () => {
    let chain: ActiveNetwork
    let visit: Visit
    let node: Awaited<ReturnType<typeof startLyingNode>>

    before(async () => {
      chain = await startActiveNetwork()
      await chain.stake(5n * ETH)
      node = await startLyingNode(chain.rpcUrl, chain.addresses)
      visit = await openVisit({
        ...chain,
        registry: chain.addresses.registry,
        user: await chain.createUser(ETH),
        hosting: 'wallet',
      })
      await visit.page.close()
    })
    after(async () => {
      await Promise.all([visit?.close(), node?.stop()])
      chain?.close()
    })

    for (const name of actions) {
      it(`${name} prompts only for true contracts, for what it shows, and once`, async (t) => {
        const { arrange, screen, fill, button } = ACTION_CASES[name]
        const undo = await chain.save()
        const user = await chain.createUser(10n * ETH)
        const tab = await visit.tab({ user })
        const { page, wallet } = tab
        t.after(() => page.close().then(undo))

        const scene = { chain, user, tab }
        await arrange?.(scene)

        const restoreChain = await chain.save()
        wallet.node = new JsonRpcProvider(node.url, chain.chainId, { staticNetwork: true, batchMaxCount: 1 })
        await page.clock.install()
        await tab.to(screen)
        await tab.connect()

        const storage = await page.evaluate<string>('JSON.stringify(localStorage)')
        await page.addInitScript(`if (location.host) { localStorage.clear(); Object.assign(localStorage, ${storage}) }`)

        async function run(lies: readonly Lie[]) {
          await page.goto('about:blank')
          await restoreChain()

          const record = node.begin(lies)
          const prompts: Prompt[] = []
          wallet.onPrompt = (...prompt) => prompts.push(parsePrompt(...prompt))
          await tab.to(screen)

          let label = ''

          try {
            await fill?.(scene)
            label = (await tab.button(button).first().textContent()) ?? ''
            await tab.button(button).first().click()
          } catch (error) {
            if (lies.length === 0 || !(error instanceof errors.TimeoutError)) throw error
            return { ...record, prompts, label }
          }

          let polls = 0
          // The test's proof has no last step.
          const isOver = async () =>
            name === 'proveBalances'
              ? prompts.length > 1
              : page
                  .getByText(/^Done\. /)
                  .first()
                  .isVisible()
          await fastForwardUntil(
            page,
            'the action is over',
            async () => (await isOver()) || (lies.length > 0 && ++polls > MAX_POLLS),
          )
          return { ...record, prompts: [...prompts], label }
        }

        const honest = await run([])
        assert.notEqual(honest.prompts.length, 0)

        page.setDefaultTimeout(GIVE_UP_MS)
        page.setDefaultNavigationTimeout(0)

        const lies = listLies(honest.chances).filter(isSelected)
        let prompted = 0

        for (const lie of lies) {
          await t.test(describeLie(lie), async () => {
            const { prompts, label } = await run([lie])
            if (prompts.length > 0) prompted++

            // A false allowance makes the page skip an approval or a permit, which costs at most a failed call's gas.
            const skipsApproval = !prompts.some(isApproval) && honest.prompts.some(isApproval)
            const expected = skipsApproval ? dropApproval(honest.prompts) : [...honest.prompts]

            for (const { to, method, args, value } of prompts) {
              const isStep = EXCEPTIONS.steps.includes(name) && value === 0n && !isApproval({ method })
              if (
                isStep &&
                Object.values(chain.addresses).some((address) => address.toLowerCase() === to.toLowerCase())
              )
                continue

              const wanted = expected.shift() ?? assert.fail(`it prompts for ${method} too often`)
              assert.deepEqual(to, wanted.to)
              assert.deepEqual(method, wanted.method)
              if (!EXCEPTIONS.arguments.includes(name)) assert.equal(args, wanted.args)
              if (!EXCEPTIONS.amount.includes(name)) assert.equal(value, wanted.value)
              else
                assert.ok(Number(value) / 1e18 < Number(/[\d.]+/.exec(label)?.[0]) + 0.001, `${value} for "${label}"`)
            }
          })
        }

        t.diagnostic(`${prompted} of ${lies.length} deceived runs came as far as a prompt`)
      })
    }
  })
}
