import { dataLength, keccak256 } from 'ethers'
import { createContractReader, getInterface } from '#client/abi/contracts.ts'
import type { Deployment } from '#client/deployment/deployment.ts'
import type { Hex } from '#common/ids.ts'
import { requestAtBlock } from '#ethereum/execution/at-block.ts'
import type { Rpc } from '#ethereum/execution/rpc.ts'
import { keccakBytes } from '#ethereum/spec/keccak.ts'
import { ChainError } from '#rpc/errors.ts'
import { parseHexData, parseQuantity, toQuantity } from '#rpc/quantity.ts'
import { isRefusal } from '#rpc/revert.ts'
import type { Call, Contracts } from './ports.ts'
import type { TransactionRequest } from './transactions/pending.ts'
import type { TransactionSender } from './transactions/sender.ts'

// ethers hashes a signature for every call and event, so give it the faster WebAssembly hasher.
keccak256.register(keccakBytes)

/** The system contract for withdrawal requests (EIP-7002). A call without data returns the current fee. */
const WITHDRAWAL_REQUESTS = '0x00000961Ef480Eb55e80D19ad83579A64c007002'

type Source = { readonly rpc: Rpc; readonly deployment: Pick<Deployment, 'addresses'> }

/** Creates the read-only part of `Contracts`. It needs no key. */
export function createReader({
  rpc,
  deployment,
}: Source): Pick<Contracts, 'read' | 'getCalldataSize' | 'estimate' | 'getBalance' | 'getRequestFee'> {
  return {
    read({ contract, method, args }, block = 'latest') {
      const read = createContractReader(deployment.addresses, async (to, data) => {
        const answer = await requestAtBlock(rpc, block, (at) => rpc.request('eth_call', [{ to, data }, at]))
        return parseHexData('eth_call', answer)
      })
      // The port's type leaves out the positions of a struct's fields.
      return read(contract, method, ...args) as never
    },
    getCalldataSize: (call) => dataLength(toTransactionRequest(deployment, call).data),
    async estimate(call, from) {
      const { to, data, value } = toTransactionRequest(deployment, call)

      try {
        return parseQuantity(
          'eth_estimateGas',
          await rpc.request('eth_estimateGas', [{ from, to, data, value: toQuantity(value) }]),
        )
      } catch (error) {
        // Clients word "out of gas" differently, so any refusal is taken as "no estimate".
        if (isRefusal(error)) return undefined
        throw error
      }
    },
    async getBalance(address, block = 'latest') {
      const answer = await requestAtBlock(rpc, block, (at) => rpc.request('eth_getBalance', [address, at]))
      return parseQuantity('eth_getBalance', answer)
    },
    async getRequestFee() {
      const fee = parseHexData('eth_call', await rpc.request('eth_call', [{ to: WITHDRAWAL_REQUESTS }, 'latest']))
      if (dataLength(fee) === 32) return BigInt(fee)
      throw new ChainError('MALFORMED', `expected the fee of a withdrawal request (EIP-7002), got ${fee.slice(0, 80)}`)
    },
  }
}

/** Creates the `Contracts` of a deployment. Reads go through `rpc`, and transactions through `sender`. */
export function createContracts({
  rpc,
  deployment,
  sender,
}: {
  readonly rpc: Rpc
  readonly deployment: Deployment
  readonly sender: Pick<TransactionSender, 'simulate' | 'send'>
}): Contracts {
  const { addresses, chain, parameters } = deployment
  return {
    ...createReader({ rpc, deployment }),
    chainId: rpc.identity.chainId,
    addresses,
    chain,
    parameters,
    async simulate(call) {
      return (await sender.simulate(toTransactionRequest(deployment, call)))?.error
    },
    send: (call, signal) => sender.send(toTransactionRequest(deployment, call), signal),
  }
}

/** Encodes a call, unless it brings its calldata along. A large balance proof takes about 100 ms to encode. */
export const encodeCalldata = ({ contract, method, args, data }: Call): Hex =>
  data ?? (getInterface(contract).encodeFunctionData(method, args) as Hex)

/** Encodes a call as a transaction. */
export function toTransactionRequest({ addresses }: Source['deployment'], call: Call): TransactionRequest {
  const { contract, method, value = 0n, urgency } = call
  return {
    to: addresses[contract],
    data: encodeCalldata(call),
    value,
    label: `${contract}.${method}`,
    ...(urgency !== undefined && { urgency }),
  }
}
