import type { Page } from 'playwright-core'
import type { ContractName } from '#client/abi/typed-calls.ts'
import { type PageDeployment, toPageSettings } from '#dapp/server/handler.ts'
import { untilClosed } from './forwarding.ts'

type RpcRequest = {
  readonly id: number
  readonly method: string
  readonly params?: readonly [{ readonly to?: string }]
}
type RpcResponse = { readonly id: number; readonly result?: unknown }

const WORD = 64

/**
 * Corrupts the node's responses to a page: each word that a contract returns becomes `word`. The registry is spared, or
 * the page would not start. Returns a function that waits until no request is open.
 */
export async function corruptResponses(
  page: Page,
  { word, registry }: { readonly word: string; readonly registry: string },
) {
  let open = 0
  await page.route(
    '**/rpc',
    untilClosed(async (route) => {
      open += 1

      const requests = [route.request().postDataJSON()].flat() as readonly RpcRequest[]
      const response = await route.fetch()
      const responses = [await response.json()].flat() as readonly RpcResponse[]
      const isContractCall = (id: number): boolean =>
        requests.some(
          (each) =>
            each.id === id &&
            each.method === 'eth_call' &&
            each.params?.[0].to?.toLowerCase() !== registry.toLowerCase(),
        )
      const corrupted = responses.map(({ id, result, ...rest }) => {
        const isCorrupted = typeof result === 'string' && isContractCall(id)
        return {
          id,
          result: isCorrupted ? `0x${word.repeat(Math.max(1, (result.length - 2) / WORD))}` : result,
          ...rest,
        }
      })
      await route.fulfill({ response, json: requests.length === 1 ? corrupted[0] : corrupted })
      open -= 1
    }),
  )

  return async (): Promise<void> => {
    do await page.waitForTimeout(30)
    while (open > 0)
  }
}

/** Has an execution client name the contract `other` wherever `real` belongs, and answer for it as the real one does. */
export async function misdirect(
  page: Page,
  { real, other }: { readonly real: string; readonly other: string },
): Promise<void> {
  const [right, wrong] = [real, other].map((address) => address.slice(2).toLowerCase()) as [string, string]
  await page.route(
    '**/rpc',
    untilClosed(async (route) => {
      const response = await route.fetch({ postData: route.request().postData()?.replaceAll(wrong, right) ?? '' })
      await route.fulfill({ response, body: (await response.text()).replaceAll(right, wrong) })
    }),
  )
}

/** Like `misdirect`, and the page's server has believed the lie too, as it can on a test chain without old blocks. */
export async function misdirectWithServer(
  page: Page,
  { chainId, addresses }: PageDeployment,
  contract: ContractName,
): Promise<void> {
  const other = `0x${'ba'.repeat(20)}`
  await misdirect(page, { real: addresses[contract], other })

  const settings = toPageSettings({ chainId, addresses: { ...addresses, [contract]: other } })
  await page.route('**/network.json', (route) => route.fulfill({ json: { ...settings, rpc: 'rpc' } }))
}
