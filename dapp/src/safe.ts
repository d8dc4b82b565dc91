import { toQuantity } from 'ethers'
import type { Wallet } from './wallet.ts'

// Lets the page run as a Safe App, in a frame of Safe's own web page. The messages are those of the
// Safe Apps SDK. That library alone would weigh as much as this page.

/** The only website that may show this page in a frame. */
const SAFE_ORIGIN = 'https://app.safe.global'
const SDK_VERSION = '9.1.0'

type SafeResponse = {
  readonly id?: unknown
  readonly success?: boolean
  readonly data?: unknown
  readonly error?: string
}
type Transaction = { readonly to: string; readonly data: string; readonly value: string }

/** Safe's states of a transaction, as the codes of EIP-5792. All others are pending. */
const STATUS: Readonly<Record<string, number>> = { SUCCESS: 200, CANCELLED: 400, FAILED: 500 }
const PENDING = 100

/** Safe reports an error as text only. The text of a revert contains its data. */
const toProviderError = (message = ''): Error =>
  Object.assign(new Error(message), {
    code: /transaction was rejected/i.test(message) ? 4001 : -32_603,
    data: /data="(0x[0-9a-f]+)"/i.exec(message)?.[1],
  })

/** Sends a request to the parent window. The promise stays pending unless that window is Safe's. */
function requestFromSafe<T>(method: string, params?: object): Promise<T> {
  const id = crypto.getRandomValues(new Uint32Array(2)).join('-')
  return new Promise((resolve, reject) => {
    const listen = ({ origin, source, data }: MessageEvent<SafeResponse | undefined>) => {
      if (origin !== SAFE_ORIGIN || source !== window.parent || data?.id !== id) return
      removeEventListener('message', listen)
      if (data.success === true) resolve(data.data as T)
      else reject(toProviderError(data.error))
    }

    addEventListener('message', listen)
    window.parent.postMessage({ id, method, params, env: { sdkVersion: SDK_VERSION } }, SAFE_ORIGIN)
  })
}

/** Proposes calls to the owners, as one transaction. Returns Safe's own hash of it. */
async function propose(calls: readonly Transaction[]): Promise<string> {
  const txs = calls.map(({ to, data, value }) => ({ to, data, value: String(BigInt(value)) }))
  return (await requestFromSafe<{ readonly safeTxHash: string }>('sendTransactions', { txs })).safeTxHash
}

/** Returns the Safe that embeds this page, as a wallet. In any other frame the promise stays pending. */
export async function connectToParentSafe(): Promise<Wallet> {
  const safe = await requestFromSafe<{ readonly safeAddress: string; readonly chainId: number }>('getSafeInfo')
  const chainId = toQuantity(safe.chainId)

  const request = async ({
    method,
    params = [],
  }: {
    readonly method: string
    readonly params?: unknown
  }): Promise<unknown> => {
    const [first] = params as readonly unknown[]

    switch (method) {
      case 'eth_accounts':
      case 'eth_requestAccounts':
        return [safe.safeAddress]
      case 'eth_chainId':
        return chainId
      case 'eth_sendTransaction':
        return propose([first as Transaction])
      case 'wallet_getCapabilities':
        return { [chainId]: { atomic: { status: 'supported' } } }
      case 'wallet_sendCalls':
        return { id: await propose((first as { readonly calls: readonly Transaction[] }).calls) }
      case 'wallet_getCallsStatus':
        return {
          status:
            STATUS[
              (await requestFromSafe<{ readonly txStatus: string }>('getTxBySafeTxHash', { safeTxHash: first }))
                .txStatus
            ] ?? PENDING,
        }
      default:
        if (method.startsWith('wallet_')) throw Object.assign(new Error('Do this in Safe itself.'), { code: 4200 })
        return requestFromSafe('rpcCall', { call: method, params })
    }
  }

  return { info: { uuid: SAFE_ORIGIN, rdns: 'global.safe', name: 'Safe' }, provider: { request } }
}
