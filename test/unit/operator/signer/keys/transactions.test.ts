import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { Wallet } from 'ethers'
import { CONTRACTS, getInterface } from '#client/contracts.ts'
import type { ContractName } from '#client/typed-calls.ts'
import type { Address, Hex } from '#common/ids.ts'
import { MAX_CALL_VALUE, MAX_PRIORITY_FEE, type UnsignedTransaction } from '#ethereum/ports/transaction-signer.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { randomOperatorKey } from '#operator/signer/keys/operator-key.ts'
import {
  createTransactionSigner,
  MAX_PENDING_ADDRESS_NONCES,
  MAX_PENDING_NONCES,
  OPERATOR_CALLS,
} from '#operator/signer/keys/transactions.ts'
import { withCode } from '#test/support/operator/signer.ts'
import { fc } from '#test/support/properties.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

const ROOT = new URL('../../../../../', import.meta.url).pathname
const [SIBLING, STRANGER] = ['51', '66'].map((byte) => `0x${byte.repeat(20)}`) as [Address, Address]
const key = randomOperatorKey()
const wallet = new Wallet(bytesToHex(key))
const sources = { getDeployment: () => DEPLOYMENT, isOwn: (account: Address) => account === SIBLING }
const signer = createTransactionSigner(key, { ...sources, getNonce: async () => 2 ** 31 })
const DEFAULTS = {
  chainId: DEPLOYMENT.chainId,
  nonce: 0,
  gasLimit: 21_000n,
  maxFeePerGas: 9n,
  maxPriorityFeePerGas: 1n,
  value: 0n,
}

const createCall = (contract: ContractName, method: string): UnsignedTransaction => ({
  ...DEFAULTS,
  to: DEPLOYMENT.addresses[contract],
  data: (getInterface(contract).getFunction(method)?.selector ?? assert.fail(method)) as Hex,
})
const refuses = (transaction: UnsignedTransaction, why?: string) =>
  assert.rejects(signer.signTransaction(transaction), withCode('NOT_OUR_WORK'), why)

/** All functions of the contracts that change something. */
const WRITING = CONTRACTS.flatMap((contract) => {
  const found: {
    readonly contract: ContractName
    readonly name: string
    readonly selector: string
    readonly isPayable: boolean
  }[] = []
  getInterface(contract).forEachFunction(({ name, selector, constant, payable }) => {
    if (!constant) found.push({ contract, name, selector, isPayable: payable })
  })
  return found
})
const isListed = ({ contract, name }: (typeof WRITING)[number]): boolean =>
  OPERATOR_CALLS[contract]?.some((method) => method === name) === true

describe('createTransactionSigner', () => {
  it('writes the same bytes as ethers, whatever the lengths are', () => {
    const upTo = (bits: bigint) => fc.oneof(fc.bigInt(0n, 300n), fc.bigInt(0n, 2n ** bits - 1n))
    const numbers = { gasLimit: upTo(64n), maxPriorityFeePerGas: upTo(37n), value: upTo(59n), nonce: fc.nat() }
    const length = fc.oneof(fc.nat(300), fc.constant(70_000))

    const agrees = async (fields: Pick<UnsignedTransaction, keyof typeof numbers>, bytes: number): Promise<void> => {
      const call = createCall('poolWithdrawals', 'exitAll')
      const data: Hex = `${call.data}${'07'.repeat(bytes)}`
      const transaction = { ...call, ...fields, maxFeePerGas: 2n * fields.maxPriorityFeePerGas, data }
      assert.equal(await signer.signTransaction(transaction), await wallet.signTransaction({ type: 2, ...transaction }))
    }

    return fc.assert(fc.asyncProperty(fc.record(numbers), length, agrees), { numRuns: 40 })
  })

  it('allows the functions that the operator’s code calls, and no others', () => {
    const files = globSync(['operator/**/*.ts', 'lib/{contracts,upkeep}/**/*.ts'], {
      cwd: ROOT,
      // `leave` and the rescue send their calls from a user's wallet, not through the signer.
      exclude: ['operator/signer', 'cli/producer/leave/leave.ts', 'lib/upkeep/rescue', 'lib/upkeep/staker'],
    })
    const code = files.map((file) => readFileSync(`${ROOT}${file}`, 'utf8')).join()
    const named = [...code.matchAll(/(?:method: |callTask\('\w+', |\bcall\()'(\w+)'/g)].map(([, name]) => name)
    const called = new Set(WRITING.map(({ name }) => name).filter((name) => named.includes(name)))
    assert.deepEqual(new Set(Object.values(OPERATOR_CALLS).flat()), called)
  })

  it('signs only allow-listed functions, none of which moves a bond or a token or uses an owner’s right', async () => {
    for (const contractFunction of WRITING) {
      const call = {
        ...DEFAULTS,
        to: DEPLOYMENT.addresses[contractFunction.contract],
        data: contractFunction.selector as Hex,
      }

      if (!isListed(contractFunction)) await refuses(call, `${contractFunction.contract}.${contractFunction.name}`)
      else if (contractFunction.isPayable) await signer.signTransaction({ ...call, value: MAX_CALL_VALUE })
      else {
        await signer.signTransaction(call)
        await refuses({ ...call, value: 1n })
      }
    }

    const owners = [
      'leaveNetwork',
      'proposeOwner',
      'acceptOwner',
      'withdrawBond',
      'addBond',
      'register',
      'approve',
      'transfer',
      'transferShares',
    ]
    assert.deepEqual(
      WRITING.filter((contractFunction) => isListed(contractFunction) && owners.includes(contractFunction.name)),
      [],
    )
  })

  it('sends ETH only to accounts of its own producers, and calls nobody else', async () => {
    for (const to of [signer.address as Address, SIBLING])
      await signer.signTransaction({ ...DEFAULTS, to, data: '0x', value: 5n })
    for (const to of [STRANGER, DEPLOYMENT.addresses.stakingPool]) await refuses({ ...DEFAULTS, to, data: '0x' })
    for (const to of [STRANGER, SIBLING, DEPLOYMENT.addresses.producers])
      await refuses({ ...createCall('accounting', 'takeSnapshot'), to })
  })

  it('signs only a few nonces beyond the chain’s, and does not cache a false nonce', async () => {
    let next = 1_000_000
    const synced = createTransactionSigner(key, { ...sources, getNonce: async () => next })

    const countSigned = async (method: string): Promise<number> => {
      const calls = Array.from({ length: 100 }, (_, at) =>
        synced.signTransaction({ ...createCall('producers', method), nonce: 7 + at }),
      )
      const ends = await Promise.allSettled(calls)
      assert.ok(ends.every((end) => end.status === 'fulfilled' || withCode('NONCE_TOO_HIGH')(end.reason)))
      return ends.filter(({ status }) => status === 'fulfilled').length
    }

    assert.equal(await countSigned('checkIn'), 100)

    next = 7
    assert.deepEqual(
      [await countSigned('checkIn'), await countSigned('setPeerAddress')],
      [MAX_PENDING_NONCES, MAX_PENDING_ADDRESS_NONCES],
    )
  })

  it('refuses another chain, too much ETH, too high a priority fee, and everything before the first sync', async () => {
    const call = createCall('poolWithdrawals', 'exitPool')
    await signer.signTransaction({ ...call, maxPriorityFeePerGas: MAX_PRIORITY_FEE })

    for (const change of [
      { chainId: 0n },
      { chainId: 10n },
      { value: MAX_CALL_VALUE + 1n },
      { maxPriorityFeePerGas: MAX_PRIORITY_FEE + 1n },
    ]) {
      await refuses({ ...call, ...change })
    }

    const offline = createTransactionSigner(key, {
      getDeployment: () => undefined,
      isOwn: () => true,
      getNonce: assert.fail,
    })
    await assert.rejects(offline.signTransaction(call), { code: 'NOT_OUR_WORK', message: /check its execution client/ })
  })
})
