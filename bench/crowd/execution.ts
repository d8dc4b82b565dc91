import { network } from 'hardhat'
import { CONTRACTS, getInterface } from '#client/contracts.ts'
import type { ContractName } from '#client/typed-calls.ts'
import { readParameters } from '#deploy/parameters.ts'
import { type ChainFacts, planCreations, predictAddresses } from '#deploy/plan.ts'
import systemContracts from '#ethereum/execution/system-contracts.json' with { type: 'json' }
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { type BenchChain, SLOT_MS, SLOTS_PER_EPOCH } from '../seats/beacon.ts'
import { createBlock, hex, MAINNET_CONSTANTS, parseBlockTag } from '../seats/execution.ts'
import { encodeRoot } from '../seats/names.ts'

export const CHAIN_ID = 31_337
/** Gas of an `eth_call`. No client allows less. */
const CALL_GAS = 25_000_000
/** Milliseconds between the deployment and now. The deployment acts as a balance proof, so none is due yet. */
const AGE_MS = 3 * 3_600_000

type Request = { readonly id: number; readonly method: string; readonly params?: readonly unknown[] }
type Filter = { readonly blockHash?: string; readonly fromBlock?: string; readonly toBlock?: string }
type Failure = { readonly code?: number; readonly message: string; readonly data?: unknown }

export type CrowdExecution = Awaited<ReturnType<typeof crowdExecution>>

/**
 * Deploys the real contracts with mainnet.json on Hardhat's EVM. Returns an execution client with
 * their answers and events. Its headers are those of the bench's chain, one in each slot.
 */
export async function crowdExecution(chain: BenchChain) {
  const connection = await network.create({
    override: { initialDate: new Date(Date.now() - AGE_MS), throwOnCallFailures: true },
  })
  const request = (method: string, ...params: unknown[]): Promise<unknown> =>
    connection.provider.request({ method, params })
  const [deployer] = await connection.ethers.getSigners()
  if (deployer === undefined) throw new Error('expected an account')

  const addresses = predictAddresses(deployer.address, 0)
  const { depositContract, withdrawalRequests } = systemContracts
  for (const { address, code } of [depositContract, withdrawalRequests]) await request('hardhat_setCode', address, code)

  const facts = {
    ...MAINNET_CONSTANTS,
    genesisTime: chain.genesisTimeMs / 1_000,
    genesisValidatorsRoot: chain.genesisValidatorsRoot,
    depositContract: depositContract.address,
  } satisfies Record<keyof ChainFacts, unknown>
  const plan = {
    addresses,
    // ethers encodes numbers and bigints alike.
    chain: facts as unknown as ChainFacts,
    parameters: readParameters('mainnet'),
  }
  for (const creation of Object.values(planCreations(plan))) await deployer.sendTransaction(creation)

  /** The last block of the EVM in each slot that has transactions. */
  const ends: { readonly slot: number; readonly block: number }[] = []
  const getEnd = (slot: number): number => ends.findLast((end) => end.slot <= slot)?.block ?? 0
  const getSlot = (at: unknown): number =>
    typeof at === 'string'
      ? parseBlockTag(chain, at)
      : chain.decodeRootNumber((at as { readonly blockHash: string }).blockHash)

  /** Ends a slot. The first slot that is ended has all that was planted. */
  async function endSlot(slot: number): Promise<void> {
    ends.push({ slot, block: Number(await request('eth_blockNumber')) })
  }

  async function getLogs({ blockHash, fromBlock, toBlock, ...filter }: Filter): Promise<unknown> {
    const [from, to] =
      blockHash === undefined
        ? [getSlot(fromBlock), getSlot(toBlock)]
        : [chain.decodeRootNumber(blockHash), chain.decodeRootNumber(blockHash)]
    if (getEnd(from - 1) === getEnd(to)) return []

    const logs = await request('eth_getLogs', {
      ...filter,
      fromBlock: hex(getEnd(from - 1) + 1),
      toBlock: hex(getEnd(to)),
    })
    return (logs as readonly { readonly blockNumber: string }[]).map((log) => {
      const slot = ends.find(({ block }) => block >= Number(log.blockNumber))?.slot ?? 0
      return { ...log, blockNumber: hex(slot), blockHash: encodeRoot('executionBlock', slot) }
    })
  }

  /** What was asked, in order. A call is named by its contract and method. */
  const requests: string[] = []

  async function answer({ method, params: [first, second = 'latest'] = [] }: Request): Promise<unknown> {
    const { to = '', data = '' } =
      method === 'eth_call' ? (first as { readonly to?: string; readonly data?: string }) : {}
    const name = CONTRACTS.find((contract) => addresses[contract].toLowerCase() === to.toLowerCase())
    requests.push(name === undefined ? method : `${name}.${getInterface(name).getFunction(data.slice(0, 10))?.name}`)
    if (method === 'eth_getBlockByNumber') return createBlock(chain, getSlot(first))
    if (method === 'eth_getBlockByHash') return createBlock(chain, chain.decodeRootNumber(String(first)))
    if (method === 'eth_blockNumber') return hex(chain.head())
    if (method === 'eth_getLogs') return getLogs(first as Filter)
    if (method === 'eth_getCode') return request(method, first, 'latest')
    if (method === 'eth_call')
      return request(method, { ...(first as object), gas: hex(CALL_GAS) }, hex(getEnd(getSlot(second))))
    return first === undefined ? request(method) : request(method, first)
  }

  const server = new TestServer((_, response, body) => {
    const request = JSON.parse(body) as Request
    void answer(request)
      .then(
        (result) => ({ result }),
        ({ code = 3, message, data }: Failure) => ({ error: { code, message, data } }),
      )
      .then((outcome) => sendJson(response, { jsonrpc: '2.0', id: request.id, ...outcome }))
  })

  /** Sends a transaction from any account, a contract too. */
  async function send(
    from: string,
    [contract, method, ...args]: readonly [ContractName, string, ...unknown[]],
  ): Promise<void> {
    await request('hardhat_impersonateAccount', from)
    await request('hardhat_setBalance', from, hex(10n ** 20n))
    await request('eth_sendTransaction', {
      from,
      to: addresses[contract],
      data: getInterface(contract).encodeFunctionData(method, args),
    })
  }

  /** Returns the gas of a view. */
  async function measureGas(contract: ContractName, method: string, ...args: readonly unknown[]): Promise<number> {
    return Number(
      await request('eth_estimateGas', {
        to: addresses[contract],
        data: getInterface(contract).encodeFunctionData(method, args),
      }),
    )
  }

  /** Gives the next transaction the time of a slot. Each further one takes a second. */
  const beginSlot = (slot: number) =>
    request('evm_setNextBlockTimestamp', (chain.genesisTimeMs + slot * SLOT_MS) / 1_000)
  const firstSlot = (chain.finalized() - 1) * SLOTS_PER_EPOCH
  return { connection, addresses, server, requests, firstSlot, send, measureGas, beginSlot, endSlot }
}
