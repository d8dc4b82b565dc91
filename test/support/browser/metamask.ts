// MetaMask's own in-page provider and its EIP-712 signer. The extension's background and windows are not published as
// packages, so the test wallet answers in their place.
import { SignTypedDataVersion, signTypedData } from '@metamask/eth-sig-util'
import { build } from 'esbuild'
import { type BaseWallet, getBytes } from 'ethers'
import type { Page } from 'playwright-core'

/** Runs in the page. The stream stands for the connection to the extension. */
const SOURCE = `
  import { initializeProvider } from '@metamask/providers'
  import { Duplex } from 'readable-stream'

  async function answer(request) {
    if (request.method === 'eth_signTypedData_v4') return { result: await signWithMetaMask(request.params[1]) }
    if (request.method !== 'metamask_getProviderState') return answerWallet(request)
    const { result: chainId } = await answerWallet({ method: 'eth_chainId' })
    return { result: { accounts: [], chainId, networkVersion: String(Number(chainId)), isConnected: true } }
  }
  const connectionStream = new Duplex({
    objectMode: true,
    read() {},
    write(request, _encoding, done) {
      answer(request).then((body) => this.push({ ...body, jsonrpc: '2.0', id: request.id }))
      done()
    },
  })
  const icon = 'data:image/svg+xml,<svg/>'
  const providerInfo = { uuid: crypto.randomUUID(), name: 'MetaMask', rdns: 'io.metamask', icon }
  initializeProvider({ connectionStream, providerInfo, shouldSendMetadata: false })`

/** The globals of Node that the provider's streams expect. They also import the packages `buffer` and `events`. */
const NODE_GLOBALS =
  'var global = globalThis, process = { env: {}, nextTick: (f, ...args) => queueMicrotask(() => f(...args)) };'

/**
 * Installs MetaMask's provider in a page that is still to be opened, and that has a test wallet with the presence
 * `absent`. Returns the primary types of the messages that MetaMask's signer signs from now on.
 */
export async function installMetaMask(page: Page, user: BaseWallet): Promise<readonly string[]> {
  const signedTypes: string[] = []
  await page.exposeFunction('signWithMetaMask', (json: string) => {
    const data = JSON.parse(json)
    signedTypes.push(data.primaryType)
    return signTypedData({ privateKey: Buffer.from(getBytes(user.privateKey)), data, version: SignTypedDataVersion.V4 })
  })

  const { outputFiles } = await build({
    stdin: { contents: SOURCE, resolveDir: import.meta.dirname },
    banner: { js: NODE_GLOBALS },
    bundle: true,
    write: false,
  })
  for (const { text } of outputFiles) await page.addInitScript(text)
  return signedTypes
}
