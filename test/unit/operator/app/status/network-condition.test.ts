import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { POOL_STAGES } from '#client/rules/stages.ts'
import type { Milliseconds } from '#common/ids.ts'
import type { Call, Contracts } from '#contracts/ports.ts'
import MAINNET from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { createConditionReader } from '#operator/app/status/network-condition.ts'
import { ChainError } from '#rpc/errors.ts'
import { createGasFunds } from '#test/support/gas-funds.ts'
import { partialMock } from '#test/support/mock.ts'

const GWEI = 10n ** 9n
const DAY = 86_400
const POOLS = 100
const LIVE_POOL = (1n << 80n) | (BigInt(POOL_STAGES.indexOf('indexed')) << 240n)
const SLASHED_POOL = LIVE_POOL | (5_000n << 176n)

type Situation = {
  /** The age of the last proof. */
  readonly days?: number
  readonly gwei?: bigint
  readonly hasSlashing?: boolean
  readonly isPaused?: boolean
  readonly failure?: Error
}

/** Follows a network of 100 pools with a new operator key. The test can change the pools and the time. */
function follow({ days = 4, gwei = 1n, hasSlashing = false, isPaused = false, failure }: Situation) {
  const pools = new Array<bigint>(POOLS).fill(LIVE_POOL).with(0, hasSlashing ? SLASHED_POOL : LIVE_POOL)
  const time = { seconds: days * DAY }
  const answers: Readonly<Record<string, unknown>> = {
    isWoundDown: false,
    isSlashingPaused: isPaused,
    firstDepositAt: 1n,
    lastProofAt: 0n,
    declarableFrom: BigInt(28 * DAY),
    lastSlashingSerial: hasSlashing ? 1n : 0n,
    lastPoolId: BigInt(POOLS),
    pools,
  }
  const readCondition = createConditionReader({
    contracts: partialMock<Contracts>({
      parameters: MAINNET.genesisEpochs,
      chain: { slotsPerEpoch: 32, secondsPerSlot: 12 },
      read: async ({ method }: Call) => answers[method] ?? assert.fail(`unexpected call of ${method}`),
    }),
    spec: { slotsPerEpoch: 32, genesisTimeMs: 0 as Milliseconds, slotDurationMs: 12_000 as Milliseconds },
    clock: { now: () => (time.seconds * 1_000) as Milliseconds },
    getGasFunds: async () => (failure ? Promise.reject(failure) : createGasFunds({ baseFee: gwei * GWEI })),
  })
  return { pools, time, readCondition }
}

async function readGasNeeds(situation: Situation) {
  const { lateProof } = await follow(situation).readCondition()
  assert.ok(lateProof, 'the proof is late')
  return lateProof.gasNeeds
}

describe('createConditionReader', () => {
  for (const { days, isPaused, isLate } of [
    { days: 2.9, isPaused: false, isLate: false },
    { days: 3.1, isPaused: false, isLate: true },
    { days: 3.9, isPaused: true, isLate: false },
    { days: 4.1, isPaused: true, isLate: true },
  ]) {
    it(`finds a proof ${isLate ? 'late' : 'on time'} after ${days} days ${isPaused ? 'of' : 'without'} a pause`, async () => {
      const { lateProof } = await follow({ days, isPaused }).readCondition()

      assert.equal(lateProof !== undefined, isLate)
    })
  }

  it('finds a second slashing within ten minutes, although it has the serial number of the first', async () => {
    const { pools, time, readCondition } = follow({ hasSlashing: true })
    await readCondition()
    pools[1] = SLASHED_POOL
    time.seconds += 600

    const { slashedPools } = await readCondition()

    assert.deepEqual(
      slashedPools.map(({ poolId }) => poolId),
      [1, 2],
    )
  })
})

describe('createConditionReader, while the balance proof is late,', () => {
  it('does not blame gas at 16 gwei', async () => {
    assert.equal(await readGasNeeds({ gwei: 16n }), undefined)
  })

  it('names the balance that the key needs at 50 gwei', async () => {
    assert.deepEqual(await readGasNeeds({ gwei: 50n }), { balance: parseEther('0.42') })
  })

  it('names a higher gas price limit at 200 gwei after 4 days', async () => {
    assert.equal((await readGasNeeds({ gwei: 200n }))?.maxGasPrice, 46n * GWEI)
  })

  it('names no limit at 200 gwei after 14 days, when the urgency has raised both enough', async () => {
    assert.deepEqual(await readGasNeeds({ gwei: 200n, days: 14 }), { balance: parseEther('1.63') })
  })

  it('still reports the late proof if the node does not tell the key’s funds', async () => {
    const failure = new ChainError('REFUSED', 'eth_getBalance is not allowed')
    assert.equal(await readGasNeeds({ gwei: 100n, failure }), undefined)
  })

  it('counts the proof of the slashings while a slashed pool awaits its penalty', async () => {
    assert.deepEqual(await readGasNeeds({ gwei: 16n, hasSlashing: true }), { balance: parseEther('0.36') })
  })
})
