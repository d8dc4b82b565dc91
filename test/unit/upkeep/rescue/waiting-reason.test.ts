import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ValidatorInfo } from '#ethereum/ports/beacon.ts'
import { partialMock } from '#test/support/mock.ts'
import { describeWait } from '#upkeep/rescue/waiting-reason.ts'
import type { PoolTaskContext } from '#upkeep/task.ts'
import { createPool, createValidator, ETHER, RULES } from '../support.ts'

const EPOCH = 1_000

/** With `dueEpoch`, the pool was asked for 40 ETH, which are due in that epoch. It is 0 until someone confirms that. */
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
describe('describeWait, for a withdrawal request that lacks 40 ETH', () => {
  const describeIn = async (scenario: Scenario): Promise<string> =>
    (await describeWait(createContext(scenario), { free: -40n * ETHER, payableFrom: 0 })) ?? ''

  it('gives the date on which a pool’s confirmed withdrawal is due', async () => {
    const reason = await describeIn({ dueEpoch: EPOCH + 256 })

    assert.equal(reason, 'waiting for 40 ETH from the beacon chain: in about 1 day, on 1970-01-06 13:58 UTC')
  })

  it('points to the next epoch if a pool’s withdrawal is not confirmed yet', async () => {
    const reason = await describeIn({ dueEpoch: 0 })

    assert.equal(reason, 'waiting for the next epoch: it shows whether the beacon chain gives 40 ETH')
  })

  it('warns that the withdrawal sweep can take days if the ETH is already due', async () => {
    const reason = await describeIn({ dueEpoch: EPOCH })

    assert.match(reason, /any block now; .* can take days$/)
  })

  it('says how long it takes until the only pool has been active for the required 256 epochs', async () => {
    const reason = await describeIn({ validator: { activationEpoch: EPOCH - 246 } })

    assert.match(reason, /^waiting until a pool is old enough to return ETH: in about 1 hour/)
  })

  it('names the entry queue if the only pool’s validator is not active yet', async () => {
    const reason = await describeIn({ validator: { activationEpoch: Number.POSITIVE_INFINITY } })

    assert.match(reason, /entry queue/)
  })

  it('points to the next epoch if a pool is old enough, but has not been asked for ETH yet', async () => {
    const reason = await describeIn({})

    assert.match(reason, /^waiting for the next epoch: then a pool can be asked/)
  })

  it('says when the ETH of a validator arrives that is exiting anyway', async () => {
    const reason = await describeIn({ validator: { exitEpoch: 990, withdrawableEpoch: 1_246 } })

    assert.match(reason, /exiting validator: in about 1 day/)
  })

  it('gives the date from which anyone can wind the network down if all pools are empty', async () => {
    const reason = await describeIn({ validator: { exitEpoch: 9, withdrawableEpoch: 265, balance: 0n as never } })

    assert.match(reason, /^no pool has ETH left.* by 1970-07-21 00:00 UTC, anyone can wind the network down/)
  })
})
