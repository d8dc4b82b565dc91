import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { POOL_STAGES } from '#client/stages.ts'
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
const AWAITS_PENALTY = 5_000n << 176n

type Situation = { readonly gwei: bigint; readonly hasSlashing?: boolean; readonly failure?: Error }

/** Returns what a new operator key lacks for a proof of 100 pools that is four days old. */
async function readGasNeeds({ gwei, hasSlashing = false, failure }: Situation) {
  const answers: Readonly<Record<string, unknown>> = {
    isWoundDown: false,
    isSlashingPaused: false,
    firstDepositAt: 1n,
    lastProofAt: 0n,
    declarableFrom: BigInt(28 * DAY),
    lastSlashingSerial: hasSlashing ? 1n : 0n,
    lastPoolId: BigInt(POOLS),
    pools: new Array(POOLS).fill(LIVE_POOL).with(0, hasSlashing ? LIVE_POOL | AWAITS_PENALTY : LIVE_POOL),
  }
  const readCondition = createConditionReader({
    contracts: partialMock<Contracts>({
      parameters: MAINNET.genesisEpochs,
      chain: { slotsPerEpoch: 32, secondsPerSlot: 12 },
      read: async ({ method }: Call) => answers[method],
    }),
    spec: { slotsPerEpoch: 32, genesisTimeMs: 0 as Milliseconds, slotDurationMs: 12_000 as Milliseconds },
    clock: { now: () => (4 * DAY * 1_000) as Milliseconds },
    getGasFunds: async () => (failure ? Promise.reject(failure) : createGasFunds({ baseFee: gwei * GWEI })),
  })
  const { lateProof } = await readCondition()
  assert.ok(lateProof, 'the proof is late')
  return lateProof.gasNeeds
}

describe('createConditionReader, while the balance proof is late,', () => {
  it('does not blame gas at 16 gwei', async () => {
    assert.equal(await readGasNeeds({ gwei: 16n }), undefined)
  })

  it('names the balance that the key needs at 100 gwei', async () => {
    assert.deepEqual(await readGasNeeds({ gwei: 100n }), { balance: parseEther('0.42') })
  })

  it('still reports the late proof if the node does not tell the key’s funds', async () => {
    const failure = new ChainError('REFUSED', 'eth_getBalance is not allowed')
    assert.equal(await readGasNeeds({ gwei: 100n, failure }), undefined)
  })

  it('counts the proof of the slashings while a slashed pool awaits its penalty', async () => {
    assert.deepEqual(await readGasNeeds({ gwei: 16n, hasSlashing: true }), { balance: parseEther('0.18') })
  })
})
