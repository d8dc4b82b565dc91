import { readFileSync } from 'node:fs'
import { basename, extname } from 'node:path'
import {
  type BaseWallet,
  Contract,
  ContractFactory,
  concat,
  dataLength,
  type JsonRpcProvider,
  solidityPacked,
  toBeHex,
  Wallet,
  ZeroAddress,
} from 'ethers'
import type { Page } from 'playwright-core'
import type { PageFile } from '#dapp/server/files.ts'
import { TYPES } from './web-host.ts'

export type Transaction = { readonly to: string; readonly data: string; readonly value?: string; readonly gas?: string }

const WEB_HOST = 'https://pools.example'
const SAFE = 'https://app.safe.global'

export type TestSafe = Awaited<ReturnType<SafeMaker>>
export type SafeMaker = Awaited<ReturnType<typeof deploySafes>>
type Proposal = {
  readonly hash: string
  readonly calls: readonly Transaction[]
  readonly fields: readonly unknown[]
  status: string
}

/** Safe's kinds of calls. */
const CALL = 0
const DELEGATE_CALL = 1
/** Safe's own web page leaves the refund of gas unused: `safeTxGas`, `baseGas`, `gasPrice`, `gasToken` and `refundReceiver`. */
const NO_REFUND = [0, 0, 0, ZeroAddress, ZeroAddress]

/** Deploys Safe's contracts as its makers have compiled them. Returns what makes a Safe with 10 ETH, whose two owners must both sign. */
export async function deploySafes(deployer: BaseWallet) {
  const node = deployer.provider as JsonRpcProvider

  const deploy = async (path: string) => {
    const file = import.meta.resolve(
      `@safe-global/safe-smart-account/build/artifacts/contracts/${path}.sol/${basename(path)}.json`,
    )
    const { abi, bytecode } = JSON.parse(readFileSync(new URL(file), 'utf8'))
    return new Contract((await new ContractFactory(abi, bytecode, deployer).deploy()).target, abi, deployer)
  }

  const singleton = await deploy('Safe')
  const factory = await deploy('proxies/SafeProxyFactory')
  const handler = await deploy('handler/CompatibilityFallbackHandler')
  const multiSend = await deploy('libraries/MultiSendCallOnly')

  /** Returns a Safe's transaction of some calls: its target, value, data and kind. */
  const getTransaction = (calls: readonly Transaction[]): readonly unknown[] => {
    const [first] = calls
    if (first !== undefined && calls.length === 1) return [first.to, first.value ?? 0, first.data, CALL]

    const packed = calls.map(({ to, value = '0', data }) =>
      solidityPacked(['uint8', 'address', 'uint256', 'uint256', 'bytes'], [CALL, to, value, dataLength(data), data]),
    )
    return [multiSend.target, 0, multiSend.interface.encodeFunctionData('multiSend', [concat(packed)]), DELEGATE_CALL]
  }

  return async (owner: BaseWallet) => {
    // A Safe takes signatures in the order of their addresses.
    const owners = [owner, Wallet.createRandom()].sort((a, b) => (BigInt(a.address) < BigInt(b.address) ? -1 : 1))
    const setup = [
      owners.map(({ address }) => address),
      owners.length,
      ZeroAddress,
      '0x',
      handler.target,
      ZeroAddress,
      0,
      ZeroAddress,
    ]
    const creation = [singleton.target, singleton.interface.encodeFunctionData('setup', setup), 0]
    const create = factory.getFunction('createProxyWithNonce')
    const address: string = await create.staticCall(...creation)
    await create(...creation)
    await node.send('hardhat_setBalance', [address, toBeHex(10n ** 19n)])

    const safe = new Contract(address, singleton.interface, owner)
    const proposals: Proposal[] = []
    return {
      address,
      node,
      proposals,
      /** Returns Safe's own hash of the proposal, which no block ever has. */
      propose: async (calls: readonly Transaction[]): Promise<string> => {
        const fields = [...getTransaction(calls), ...NO_REFUND]
        const hash: string = await safe.getFunction('getTransactionHash')(...fields, await safe.getFunction('nonce')())
        proposals.push({ hash, calls, fields, status: 'AWAITING_CONFIRMATIONS' })
        return hash
      },
      /**
       * Has both owners sign the last proposal, and sends it. Returns the hash in the block. The proposal's status stays as it is: Safe's
       * service can be far behind the chain.
       */
      execute: async (): Promise<string> => {
        const { hash = '', fields = [] } = proposals.at(-1) ?? {}
        const signatures = concat(owners.map(({ signingKey }) => signingKey.sign(hash).serialized))
        return (await safe.getFunction('execTransaction')(...fields, signatures)).hash
      },
    }
  }
}

type Message = {
  readonly method: string
  readonly params: {
    readonly call: string
    readonly params: unknown[]
    readonly txs: Transaction[]
    readonly safeTxHash: string
  }
}

/** Answers each message of the frame, in the format of the Safe Apps SDK. */
const HOST = `addEventListener('message', async ({ data, source }) => {
  if (typeof data.env?.sdkVersion !== 'string') return
  const answer = await answerSafe(data).then((data) => ({ success: true, data }), ({ message }) => ({ success: false, error: message }))
  source.postMessage({ id: data.id, version: '9.1.0', ...answer }, '*')
})`

type Options = {
  readonly files: readonly PageFile[]
  readonly screen: string
  /** The website around the frame. */
  readonly origin?: string
}

/** Opens a website that shows the page of a web host in a frame, and answers it as Safe's web page does. */
export async function openAsSafeApp(
  page: Page,
  safe: TestSafe,
  { files, screen, origin = SAFE }: Options,
): Promise<void> {
  await page.route(`${WEB_HOST}/**`, (route) => {
    const name = new URL(route.request().url()).pathname.slice(1) || 'index.html'
    const file = files.find((candidate) => candidate.name === name)
    return file === undefined
      ? route.fallback()
      : route.fulfill({ body: file.content, contentType: TYPES[extname(name)] ?? 'text/plain' })
  })
  await page.exposeFunction('answerSafe', async ({ method, params }: Message) => {
    if (method === 'getSafeInfo')
      return { safeAddress: safe.address, chainId: Number((await safe.node.getNetwork()).chainId) }
    if (method === 'sendTransactions') return { safeTxHash: await safe.propose(params.txs) }
    if (method === 'getTxBySafeTxHash')
      return { txStatus: safe.proposals.find(({ hash }) => hash === params.safeTxHash)?.status }
    if (method === 'rpcCall') return safe.node.send(params.call, params.params)
    throw new Error(`unknown method ${method}`)
  })

  const body = `<script>${HOST}</script><iframe src="${WEB_HOST}/#${screen}" width="100%" height="700"></iframe>`
  await page.route(`${origin}/`, (route) => route.fulfill({ contentType: 'text/html', body }))
  await page.goto(origin)
}
