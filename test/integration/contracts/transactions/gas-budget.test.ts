import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { network } from 'hardhat'
import { toAddress } from '#common/parse.ts'
import { DEADLINE_URGENCY, type GasLimits } from '#contracts/ports.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import { TransactionSender } from '#contracts/transactions/sender.ts'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { toQuantity } from '#rpc/quantity.ts'
import { getAccount, ONCE } from '#test/support/adapters/execution.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { SimulatedChain } from '#test/support/adapters/simulated-chain.ts'
import { until } from '#test/support/adapters/wait.ts'
import { memoryStore } from '#test/support/operator/pay.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

const GWEI = 10n ** 9n
const to = toAddress(`0x${'77'.repeat(20)}`)
const transfer = (value: bigint, urgency = 1) => ({ to, data: '0x', value, label: `test.${value}`, urgency }) as const

/** An operator's account on a chain whose base fee the test sets. */
async function begin(t: TestContext, limits: Partial<GasLimits> = {}) {
  const connection = await network.create()
  const { rpc } = new SimulatedChain(connection, to)
  const path = join(createTempDir(t), 'state.sqlite')
  const signer = getAccount(0)
  const log = recordingLog()
  const stop = new AbortController()
  const time = { now: Date.now() }
  t.after(() => {
    stop.abort()
    return connection.close()
  })
  await rpc.request('hardhat_setBalance', [signer.address, toQuantity(10n ** 20n)])

  const mineAt = async (gwei: bigint): Promise<void> => {
    await rpc.request('hardhat_setNextBlockBaseFeePerGas', [toQuantity(gwei * GWEI)])
    await rpc.request('evm_mine', [])
  }

  const start = () => {
    const store = openStore(path)
    t.after(() => store.close())

    const budget = new GasBudget({ limits: { ...DEFAULT_GAS_LIMITS, ...limits }, store, log, now: () => time.now })
    const sender = new TransactionSender(
      { rpc, signer, store, budget, log, pollMs: 5, bumpAfterMs: 0, bumpAfterBlocks: 1 },
      stop.signal,
    )
    return { budget, sender }
  }

  const balance = async (address: string) => BigInt(String(await rpc.request('eth_getBalance', [address, 'latest'])))
  const logged = (text: string): number => log.lines.filter((line) => line.includes(text)).length

  /** Makes blocks until the work is over. */
  const whileMining = async <T>(gwei: bigint, work: Promise<T>): Promise<T> => {
    const isOver = work.then(Boolean, Boolean)
    while (!(await Promise.race([isOver, new Promise((resolve) => setTimeout(resolve, 50))]))) await mineAt(gwei)
    return work
  }

  return { rpc, time, start, mineAt, whileMining, balance, logged, own: () => balance(signer.address) }
}

describe('GasBudget.status', () => {
  const HOUR_MS = 3_600_000

  /** Holds a call back at each of these hours. Returns since which hour calls have been waiting, as of `now`. */
  function findWaitingSince(hours: readonly number[], now: number): number | null {
    let hour = 0
    const options = { limits: DEFAULT_GAS_LIMITS, store: memoryStore(), log: recordingLog() }
    const budget = new GasBudget({ ...options, now: () => hour * HOUR_MS })

    for (hour of hours) {
      const expense = { id: 'call', label: 'draw', gasLimit: 21_000n }
      assert.throws(() => budget.getPriceCeiling(expense, () => 1_000n * GWEI), { code: 'HELD_BACK' })
    }

    hour = now
    const { heldBackSince } = budget.status()
    return heldBackSince === null ? null : heldBackSince / HOUR_MS
  }

  it('counts the wait from the first of several attempts', () => assert.equal(findWaitingSince([1, 3, 5], 7), 1))

  it('starts the wait again after three hours without an attempt', () => assert.equal(findWaitingSince([1, 5], 7), 5))

  it('reports no wait three hours after the last attempt', () => assert.equal(findWaitingSince([1], 5), null))
})

describe('TransactionSender with a GasBudget', () => {
  it('holds a call back above the price ceiling and logs it, with a higher ceiling for a deadline', async (t) => {
    const { start, mineAt, own, logged } = await begin(t)
    const { sender, budget } = start()
    const before = await own()
    await mineAt(1_000n)
    for (const urgency of [1, DEADLINE_URGENCY])
      await assert.rejects(sender.send(transfer(1n, urgency)), { code: 'HELD_BACK' })
    await mineAt(100n)
    await assert.rejects(sender.send(transfer(1n)), {
      code: 'HELD_BACK',
      message: /30 gwei.*--max-gas-price/,
    })
    assert.deepEqual(await own(), before)
    assert.equal(logged('held back by'), 1)
    assert.deepEqual(
      budget.status().heldBack.map(({ label }) => label),
      ['test.1'],
    )
    assert.equal((await sender.send(transfer(1n, DEADLINE_URGENCY))).status, 'included')
    assert.deepEqual(budget.status().heldBack, [])
    assert.equal(BigInt(budget.status().spent), before - (await own()) - 1n)
  })

  it('applies the plain limits to urgent calls too if maxUrgency is 1', async (t) => {
    const { start, mineAt } = await begin(t, { maxUrgency: 1 })
    await mineAt(100n)
    await assert.rejects(start().sender.send(transfer(1n, 256)), { code: 'HELD_BACK' })
  })

  it('reports the balance and the spending that remain after a transaction', async (t) => {
    const { start, mineAt, own } = await begin(t)
    const { sender } = start()
    await mineAt(20n)
    const before = await own()
    await sender.send(transfer(0n))

    const { balance, spent } = await sender.readFunds()

    assert.equal(balance, await own())
    assert.equal(spent, before - balance)
  })

  it('does not report the ETH that a pending transaction may cost as available', async (t) => {
    const { start, mineAt, own, rpc, whileMining } = await begin(t)
    const { sender, budget } = start()
    await mineAt(20n)
    await rpc.request('evm_setAutomine', [false])
    const sending = sender.send(transfer(1n))
    await until('the transaction to be signed', () => budget.getUsage().spent > 0n)

    const { balance, spent: maxCost } = await sender.readFunds()

    assert.equal(balance, (await own()) - maxCost - 1n)
    await whileMining(20n, sending)
  })

  it('keeps within the daily budget, across concurrent calls and a restart', async (t) => {
    const dailyGasBudget = 100_000n * 20n * GWEI
    const { start, mineAt, own, time } = await begin(t, { dailyGasBudget })
    await mineAt(20n)

    const before = await own()
    const { sender } = start()
    await Promise.allSettled([1n, 2n, 3n, 4n, 5n, 6n, 7n, 8n].map((value) => sender.send(transfer(value))))
    for (let tries = 0; tries < 8; tries++)
      await Promise.allSettled([mineAt(20n).then(() => sender.send(transfer(0n)))])

    const spent = before - (await own())
    assert.ok(spent > dailyGasBudget / 2n && spent <= dailyGasBudget, `${spent}`)

    time.now += 23 * 3_600_000
    await assert.rejects(start().sender.send(transfer(9n)), { code: 'HELD_BACK', message: /--daily-gas-budget/ })
    time.now += 3_600_001
    assert.equal((await start().sender.send(transfer(9n))).status, 'included')
  })

  it('forgets expenses from when the clock was years ahead, once it is corrected', async (t) => {
    const { time, start } = await begin(t)
    const { budget } = start()
    time.now += 1e11
    budget.settle('account/1', 5n)
    assert.equal(budget.status().spent, '5')

    time.now -= 1e11
    assert.equal(budget.status().spent, '0')
  })

  it('does not raise a pending call above the ceiling, and cancels it if it blocks an urgent one', async (t) => {
    const { rpc, start, mineAt, whileMining, balance, logged } = await begin(t)
    await rpc.request('evm_setAutomine', [false])
    await mineAt(10n)

    const { sender } = start()
    const ordinary = assert.rejects(sender.send(transfer(1n)), { code: 'HELD_BACK' })
    await until('it is sent', () => logged('transaction sent') === 1)
    await mineAt(100n)
    await until('its fee does not follow', () => logged('held back by') === 1)
    assert.equal((await whileMining(100n, sender.send(transfer(2n, DEADLINE_URGENCY)))).status, 'included')

    await ordinary
    assert.equal(await balance(to), 2n)
  })

  it('does not raise the fee of a call that would now revert', async (t) => {
    const { rpc, start, mineAt, whileMining, logged } = await begin(t)
    await rpc.request('hardhat_setCode', [to, `0x${ONCE}`])
    await rpc.request('evm_setAutomine', [false])
    await mineAt(1n)

    const sending = start().sender.send(transfer(0n))
    await until('it is sent', () => logged('transaction sent') === 1)
    await rpc.request('hardhat_setStorageAt', [to, '0x0', `0x${'1'.padStart(64, '0')}`])

    const { status, hash } = await whileMining(10n, sending)
    assert.equal(status, 'refused')
    assert.equal(hash, undefined)
    assert.equal(logged('raising its fee'), 0)
  })

  it('outbids an unknown pending transaction from before a restore', async (t) => {
    const { rpc, start, mineAt, whileMining, balance } = await begin(t)
    await rpc.request('evm_setAutomine', [false])
    await mineAt(10n)

    const fees = { maxFeePerGas: 4n * GWEI, maxPriorityFeePerGas: 4n * GWEI }
    const stuck = {
      chainId: rpc.identity.chainId,
      nonce: 0,
      to,
      data: '0x',
      value: 1n,
      gasLimit: 21_000n,
      ...fees,
    } as const
    await rpc.request('eth_sendRawTransaction', [await getAccount(0).signTransaction(stuck)])
    assert.equal((await whileMining(10n, start().sender.send(transfer(2n)))).status, 'included')
    assert.equal(await balance(to), 2n)
  })
})

it('GasBudget.reserve keeps the larger amount if a replacement is cheaper, because either may be included', (t) => {
  const store = openStore(join(createTempDir(t), 'state.sqlite'))
  t.after(() => store.close())

  const budget = new GasBudget({ limits: DEFAULT_GAS_LIMITS, store, log: recordingLog() })
  for (const wei of [100n, 1n]) budget.reserve({ id: '0', label: 'call' }, wei)
  assert.equal(budget.status().spent, '100')
})
