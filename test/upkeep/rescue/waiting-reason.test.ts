import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toPoolId } from '../../../ethereum/core/parse.ts'
import { NO_NETWORK } from '../../../upkeep/core/network.ts'
import { waitingReason } from '../../../upkeep/rescue/waiting-reason.ts'
import type { Work } from '../../../upkeep/task.ts'

const ETH = 10n ** 18n
const EPOCH = 1_000

type Seen = {
  /** What the contracts answer, by method. */
  readonly answers?: Readonly<Record<string, unknown>>
  readonly activationEpoch?: number
  readonly exit?: { readonly exitEpoch: number; readonly withdrawableEpoch: number; readonly balance: bigint }
}

/** A network on mainnet with one filled pool, in epoch 1,000. A request waits for 40 ETH. */
function workWith({ answers = {}, activationEpoch = 0, exit }: Seen): Work {
  const all: Readonly<Record<string, unknown>> = {
    freeEther: -40n * ETH,
    coming: 0n,
    lastPayableRequest: 1n,
    nextRequestId: 1n,
    asked: { amount: 0n, until: 0n },
    ...answers,
  }
  const pool = { id: toPoolId(1), validatorIndex: 7, isFilled: true, isClosed: false }
  return {
    epoch: EPOCH,
    network: { ...NO_NETWORK, pools: new Map([[pool.id, pool]]) },
    contracts: {
      chain: { shardCommitteePeriod: 256 },
      read: async ({ method }: { readonly method: string }) => all[method],
    },
    beacon: {
      spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 },
      validators: async () => [{ activationEpoch, exitEpoch: Number.POSITIVE_INFINITY, ...exit }],
    },
  } as unknown as Work
}

describe('what a withdrawal waits for', () => {
  const cases: readonly (readonly [name: string, Seen, RegExp])[] = [
    [
      'ETH that the beacon chain has promised',
      { answers: { coming: 40n * ETH, asked: { amount: 40n * 10n ** 9n, until: BigInt(EPOCH + 256) } } },
      /^waiting for 40 ETH from the beacon chain: about 1 day$/,
    ],
    [
      'the proof that the beacon chain has taken a request on',
      { answers: { coming: 40n * ETH, asked: { amount: 40n * 10n ** 9n, until: 0n } } },
      /^waiting for the next epoch: it shows whether the beacon chain gives 40 ETH$/,
    ],
    [
      'the turn of a validator that has exited',
      { answers: { coming: 40n * ETH, asked: { amount: 40n * 10n ** 9n, until: BigInt(EPOCH) } } },
      /any block now; .* can take days$/,
    ],
    ['a young pool', { activationEpoch: EPOCH - 246 }, /^waiting until a pool is old enough to give ETH: about 1 hour$/],
    ['a validator in the deposit queue', { activationEpoch: Number.POSITIVE_INFINITY }, /deposit queue$/],
    ['the next epoch, if a pool is old enough', {}, /^waiting for the next epoch: then a pool can be asked/],
    [
      'a validator that exits unasked',
      { exit: { exitEpoch: 990, withdrawableEpoch: 1_246, balance: 32n * 10n ** 9n } },
      /exits: about 1 day$/,
    ],
    ['deposits, if all pools are empty', { exit: { exitEpoch: 9, withdrawableEpoch: 265, balance: 0n } }, /^no pool has ETH left/],
    ['the penalties of a mass slashing', { answers: { lastPayableRequest: 0n, nextRequestId: 2n } }, /slashed/],
  ]
  for (const [name, seen, expected] of cases) {
    it(name, async () => assert.match((await waitingReason(workWith(seen))) ?? 'nothing', expected))
  }

  it('a lower fee of the beacon chain', async () => {
    const refusal = { status: 'refused', error: 'FeeTooLow', args: {} } as const
    assert.match((await waitingReason(workWith({}), { refusal })) ?? 'nothing', /fee .* too high$/)
  })

  it('nothing but a count when the ETH is there', async () => {
    assert.equal(await waitingReason(workWith({ answers: { freeEther: 0n } })), undefined)
  })
})
