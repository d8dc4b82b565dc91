// A rule has to hold through each function that leads to it. This file takes all state-changing functions from the ABIs.
// Each must be restricted to our own contracts, or be compared with its equivalents, or be tried a second time.
import assert from 'node:assert/strict'
import { FunctionFragment, type ParamType, ZeroAddress, zeroPadBytes } from 'ethers'
import { CONTRACT_NAMES } from '#deploy/plan.ts'
import { unevenPrice } from '#test/support/network/fixtures.ts'
import type { Network } from '#test/support/network/network.ts'
import { EQUIVALENCES, type Equivalence } from './equivalent-calls.ts'
import { REPETITIONS } from './repeated-calls.ts'
import {
  type FunctionName,
  getCalledFunction,
  getContract,
  getOutcome,
  listTransactionsAfter,
  readState,
} from './support.ts'

type State = Awaited<ReturnType<typeof readState>>

/** Wei or shares by which two ways may differ, because one converts an amount and the other does not. */
const ROUNDING = 2n

/** Runs a step. Returns its outcome, its transactions, and the state after it with the senders' gas given back. */
async function observe(net: Network, step: () => Promise<unknown>) {
  const start = await net.ethers.provider.getBlockNumber()
  const outcome = await getOutcome(step())
  const transactions = await listTransactionsAfter(net, start)

  for (const { from, hash } of transactions) {
    const { fee = 0n } = (await net.ethers.provider.getTransactionReceipt(hash)) ?? {}
    await net.addRewards(fee, from)
  }

  return { outcome, transactions, state: outcome === 'ok' ? await readState(net) : {} }
}

function assertSameState(actual: State, expected: State, what: string): void {
  for (const [name, value] of Object.entries(expected)) {
    const other = actual[name]
    const isNear = typeof value === 'bigint' && typeof other === 'bigint' && (value - other) ** 2n <= ROUNDING ** 2n
    if (!isNear) assert.equal(other, value, `${what}: ${name} is ${other} instead of ${value}`)
  }
}

for (const { title, load, ways, situations } of EQUIVALENCES) {
  describe(`${title} (${Object.keys(ways).join(', ')})`, () => {
    for (const [situation, { given, afterwards, reverts = ['ok'] }] of Object.entries(situations)) {
      it(`${reverts.includes('ok') ? 'has the same effect' : 'reverts'} each way, with ${situation}`, async () => {
        const net = await load()
        const input = await given(net)
        const restore = await net.save()
        let first: State | undefined

        for (const [name, way] of Object.entries(ways)) {
          await restore()

          const { outcome, state } = await observe(net, () => way(net, input).then(() => afterwards?.(net)))
          assert.ok(reverts.includes(outcome), `${name} ends with ${outcome} instead of ${reverts.join(' or ')}`)

          first ??= state
          assertSameState(state, first, name)
        }
      })
    }
  })
}

describe('The same transaction a second time', () => {
  for (const [name, [load, first, expected] = assert.fail()] of Object.entries(REPETITIONS)) {
    it(`of ${name} ${expected === 'ok' ? 'has no effect' : `reverts with ${expected}`}`, async () => {
      const net = await load()
      await first(net)

      const latest = await net.ethers.provider.getBlockNumber()
      const [transaction = assert.fail('the last block is empty')] = await listTransactionsAfter(net, latest - 1)
      assert.equal(getCalledFunction(net, transaction), name)

      const { from, to, data, value } = transaction
      const sender = await net.as(from)
      // The control lets the same time pass, in which the reserve flows and pay accrues.
      const restore = await net.save()
      const control = await observe(net, () => net.ethereum.mine())
      await restore()

      const { outcome, state } = await observe(net, () => sender.sendTransaction({ to, data, value }))
      assert.equal(outcome, expected)
      if (outcome === 'ok') assertSameState(state, control.state, 'the repetition')
    })
  }
})

/** Returns the smallest valid value of an ABI type. */
function createZero(type: ParamType): unknown {
  if (type.isArray()) return Array.from({ length: Math.max(0, type.arrayLength) }, () => createZero(type.arrayChildren))
  if (type.isTuple()) return type.components.map(createZero)
  if (type.type.startsWith('bytes')) return zeroPadBytes('0x', Number(type.type.slice('bytes'.length)))
  return { address: ZeroAddress, bool: false, string: '' }[type.type] ?? 0
}

/** Returns the functions that the ways of a group call in its first situation. */
async function listComparedFunctions({ load, ways, situations }: Equivalence<unknown>) {
  const net = await load()
  const input = await Object.values(situations)[0]?.given(net)
  const restore = await net.save()
  const names: (FunctionName | undefined)[] = []

  for (const way of Object.values(ways)) {
    await restore()

    const start = await net.ethers.provider.getBlockNumber()
    await way(net, input)
    for (const transaction of await listTransactionsAfter(net, start)) names.push(getCalledFunction(net, transaction))
  }

  return names
}

describe('Every state-changing function in the ABIs', () => {
  it('A06 refuses strangers, or is compared with its equivalents, or is repeated', async () => {
    const covered = new Set<string | undefined>(Object.keys(REPETITIONS))
    for (const equivalence of EQUIVALENCES)
      for (const name of await listComparedFunctions(equivalence)) covered.add(name)

    const net = await unevenPrice()
    const untested: string[] = []

    for (const contractName of CONTRACT_NAMES) {
      const contract = getContract(net, contractName)

      for (const fragment of contract.interface.fragments.filter(FunctionFragment.isFragment)) {
        const name = `${contractName}.${fragment.name}`
        if (fragment.constant || covered.has(name)) continue

        const call = contract.getFunction(fragment).staticCall(...fragment.inputs.map(createZero))
        if ((await getOutcome(call)) !== 'Unauthorized') untested.push(name)
      }
    }

    assert.deepEqual(untested, [], 'add these to equivalent-calls.ts or to repeated-calls.ts')
  })
})
