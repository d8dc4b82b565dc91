import { BaseWallet, SigningKey, toQuantity } from 'ethers'
import { TEST_KEY } from '#common/local-chain.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { NodeProvider } from '#rpc/provider.ts'
import { TEST_WALLET_RDNS } from './wallet.ts'

type RpcRequest = { readonly method: string; readonly params?: readonly unknown[] }

const ICON = `data:image/svg+xml,${encodeURIComponent("<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 9 9'><circle cx='4.5' cy='4.5' r='4.5' fill='#c80'/></svg>")}`

/** Announces a test wallet (EIP-6963), so that users can try a local network without a wallet. Its key is public. */
export function announceTestAccount(rpc: string, chainId: number): void {
  const node = new JsonRpc(rpc)
  const wallet = new BaseWallet(new SigningKey(TEST_KEY), new NodeProvider(node, chainId))
  const provider = {
    request: async ({ method, params = [] }: RpcRequest): Promise<unknown> => {
      if (method === 'eth_requestAccounts' || method === 'eth_accounts') return [wallet.address]
      if (method === 'eth_chainId') return toQuantity(chainId)

      if (method === 'eth_sendTransaction') {
        const { to, data, value, gas } = params[0] as Readonly<Record<'to' | 'data' | 'value' | 'gas', string>>
        return (await wallet.sendTransaction({ to, data, value, gasLimit: gas })).hash
      }

      if (method === 'eth_signTypedData_v4') {
        const { domain, types, message } = JSON.parse(String(params[1]))
        // ethers derives the domain's type itself, and rejects it as an argument.
        const { EIP712Domain: _, ...messageTypes } = types
        return wallet.signTypedData(domain, messageTypes, message)
      }

      // 4200 is EIP-1193's "unsupported method".
      if (method.startsWith('wallet_'))
        throw Object.assign(new Error('The test account cannot do this.'), { code: 4200 })
      return node.request(method, params)
    },
  }
  const info = {
    uuid: 'b3a4a8f1-6f0e-4f6e-9d3e-0c6f6a1d2e57',
    name: 'Test account',
    rdns: TEST_WALLET_RDNS,
    icon: ICON,
  }
  const detail = Object.freeze({ info: Object.freeze(info), provider })
  const announce = () => window.dispatchEvent(new CustomEvent('eip6963:announceProvider', { detail }))
  window.addEventListener('eip6963:requestProvider', announce)
  announce()
}
