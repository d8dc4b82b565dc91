import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ValidatorInfo } from '#ethereum/ports/beacon.ts'
import { partialMock } from '#test/support/mock.ts'
import { describeWait } from '#upkeep/rescue/waiting-reason.ts'
import type { PoolTaskContext } from '#upkeep/task.ts'
import { createPool, createValidator, ETHER, RULES } from '../support.ts'

const EPOCH = 1_000

/** `dueEpoch` is the epoch in which the ETH comes that the pool was asked for. */
type Scenario = { readonly dueEpoch?: number; readonly validator?: Partial<ValidatorInfo> }

/** A network on mainnet with one pool, in epoch 1,000. Its genesis was in 1970. */
function createContext({ dueEpoch, validator }: Scenario): PoolTaskContext {
  const answers: Readonly<Record<string, unknown>> = {
    pendingEther: dueEpoch === undefined ? 0n : 40n * ETHER,
    lastBeaconWithdrawal: {
      amount: 40n * 10n ** 9n,
      epoch: BigInt(EPOCH),
      dueEpoch: BigInt(dueEpoch ?? 0),
      isExit: false,
    },
    waitingSince: 86_400n,
    lastPausedAt: 0n,
  }
  return partialMock<PoolTaskContext>({
    epoch: EPOCH,
    slot: 32 * EPOCH,
    pools: [createPool(1)],
    networkReader: { getPackedPools: async () => [] },
    contracts: {
      parameters: RULES,
      chain: { shardCommitteePeriod: 256, slotsPerEpoch: 32, secondsPerSlot: 12 },
      read: async ({ method }: { readonly method: string }) => answers[method],
    },
    beacon: {
      spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 },
      getValidators: async () => [createValidator(1, validator)],
    },
  })
}

// test/contracts/rescue.test.ts has the other reasons.
describe('describeWait, for a request that lacks 40 ETH, names', () => {
  const cases: readonly (readonly [name: string, Scenario, RegExp])[] = [
    [
      'ETH that is promised',
      { dueEpoch: EPOCH + 256 },
      /^waiting for 40 ETH from the beacon chain: in about 1 day, on 1970-01-06 13:58 UTC$/,
    ],
    [
      'the confirmation of a pool’s withdrawal',
      { dueEpoch: 0 },
      /^waiting for the next epoch: it shows whether the beacon chain gives 40 ETH$/,
    ],
    ['the withdrawal sweep', { dueEpoch: EPOCH }, /any block now; .* can take days$/],
    [
      'a young pool',
      { validator: { activationEpoch: EPOCH - 246 } },
      /^waiting until a pool is old enough to return ETH: in about 1 hour/,
    ],
    ['a validator that is not active', { validator: { activationEpoch: Number.POSITIVE_INFINITY } }, /entry queue/],
    ['the next epoch, if a pool is old enough', {}, /^waiting for the next epoch: then a pool can be asked/],
    [
      'a validator that exits without a request',
      { validator: { exitEpoch: 990, withdrawableEpoch: 1_246 } },
      /exiting validator: in about 1 day/,
    ],
    [
      'new deposits or the wind-down, if all pools are empty',
      { validator: { exitEpoch: 9, withdrawableEpoch: 265, balance: 0n as never } },
      /^no pool has ETH left.* by 1970-07-21 00:00 UTC, anyone can wind the network down/,
    ],
  ]

  for (const [name, scenario, expected] of cases) {
    it(name, async () =>
      assert.match(
        (await describeWait(createContext(scenario), { free: -40n * ETHER, payableFrom: 0 })) ?? '',
        expected,
      ),
    )
  }
})
