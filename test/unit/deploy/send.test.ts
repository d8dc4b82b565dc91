import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { dataLength, getCreateAddress, type JsonRpcProvider, Transaction, Wallet } from 'ethers'
import type { NetworkAddresses } from '#deploy/plan.ts'
import { type CreationsRequest, prepareCreations, sendCreations } from '#deploy/send.ts'
import { partialMock } from '#test/support/mock.ts'

/** What geth 1.17.11 takes with Amsterdam's rules for a byte of code, and about what it takes besides. */
const getGas = (data: string): bigint => 1_530n * BigInt(dataLength(data)) + 600_000n
const LARGEST = { data: `0x${'60'.repeat(24_576)}`, value: 0n }
const SMALL = { data: '0x60', value: 0n }

/** Deploys a small contract and the largest one, on a client that estimates up to `allowance`. */
async function deploy(sent: Transaction[], allowance: bigint) {
  const provider = partialMock<JsonRpcProvider>({
    getNetwork: async () => ({ chainId: 1n }),
    getFeeData: async () => ({ maxFeePerGas: 2n, maxPriorityFeePerGas: 1n }),
    getBalance: async () => 10n ** 18n,
    getBlock: async () => ({ gasLimit: 60_000_000n }),
    estimateGas: async ({ data }: { readonly data: string }) =>
      getGas(data) <= allowance
        ? getGas(data)
        : Promise.reject(new Error(`gas required exceeds allowance (${allowance})`)),
    send: async (_: string, [raw]: readonly string[]) => void sent.push(Transaction.from(raw)),
    getTransactionReceipt: async (hash: string) => {
      const { data, gasLimit, nonce } = sent.find((transaction) => transaction.hash === hash) ?? assert.fail('not sent')
      return {
        hash,
        status: Number(gasLimit >= getGas(data)),
        gasUsed: getGas(data),
        contractAddress: addressAt(nonce),
      }
    },
  })
  const signer = Wallet.createRandom(provider)
  const addressAt = (nonce: number) => getCreateAddress({ from: signer.address, nonce })
  const request = partialMock<CreationsRequest>({
    provider,
    deployer: signer.address,
    firstNonce: 0,
    creations: { registry: SMALL, payroll: LARGEST },
  })
  const addresses = partialMock<NetworkAddresses>({ registry: addressAt(0), payroll: addressAt(1) })
  return sendCreations({ signer, addresses, creations: await prepareCreations(request) })
}

describe('prepareCreations and sendCreations after Glamsterdam', () => {
  it('use the client’s gas estimate, even above the cap on execution gas', async () => {
    const sent: Transaction[] = []
    assert.equal((await deploy(sent, 50_000_000n)).length, 2)
    assert.ok((sent[1]?.gasLimit ?? 0n) > getGas(LARGEST.data))
  })

  it('send nothing if the client cannot estimate one creation', async () => {
    const sent: Transaction[] = []
    await assert.rejects(deploy(sent, 30_000_000n), {
      code: 'DEPLOYMENT_FAILED',
      message: /payroll .*allowance.* Nothing was sent/,
    })
    assert.deepEqual(sent, [])
  })
})
