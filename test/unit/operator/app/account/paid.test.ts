import assert from 'node:assert/strict'
import { it } from 'node:test'
import { getInterface } from '#client/abi/contracts.ts'
import { toAddress, toProducerId } from '#common/parse.ts'
import { readPaid } from '#operator/app/account/paid.ts'
import { ChainError } from '#rpc/errors.ts'
import { toQuantity } from '#rpc/quantity.ts'
import { partialMock } from '#test/support/mock.ts'
import { memoryStore } from '#test/support/operator/pay.ts'

const SELF = toProducerId(1)
const PAYROLL = toAddress(`0x${'11'.repeat(20)}`)

const claim = (blockNumber: number, producer: number, shares: bigint) => ({
  blockNumber: toQuantity(blockNumber),
  ...getInterface('payroll').encodeEventLog('PayClaimed', [producer, PAYROLL, shares, 1n]),
})

/** Returns a function that calls `readPaid` with one store, on a client whose logs come from `getLogs`. */
function createReader(getLogs: () => readonly ReturnType<typeof claim>[]) {
  const store = memoryStore()

  return async (finalizedBlock: number, headBlock: number) => {
    const sources = partialMock<Parameters<typeof readPaid>[0]>({
      ownProducerIds: [SELF],
      payroll: PAYROLL,
      store,
      view: { headBlock, finalizedBlock },
      now: headBlock * 1_000,
      // A share is worth two wei.
      contracts: { read: async ({ args }: { args: [bigint] }) => 2n * args[0] },
      rpc: {
        request: async (_: string, [filter]: [{ fromBlock: string; toBlock: string; topics: [string, string[]] }]) =>
          getLogs()
            .filter(
              ({ blockNumber }) =>
                Number(filter.fromBlock) <= Number(blockNumber) && Number(blockNumber) <= Number(filter.toBlock),
            )
            .filter(({ topics }) => filter.topics[1].includes(topics[1] ?? '')),
      },
    })
    return (await readPaid(sources)).get(SELF)
  }
}

it('readPaid counts each payment to its own producers once, and stores only finalized ones', async () => {
  let events = [claim(11, 1, 100n), claim(12, 2, 7n), claim(21, 1, 30n)]
  const read = createReader(() => events)
  assert.deepEqual(await read(10, 10), { pooledEth: 0n, cdt: 0n, since: 10_000 })
  assert.deepEqual(await read(20, 25), { pooledEth: 260n, cdt: 2n, since: 10_000 })

  // The client prunes the old logs, and a reorganization takes the last payment back.
  events = []
  assert.deepEqual(await read(30, 35), { pooledEth: 200n, cdt: 1n, since: 10_000 })
})

it('readPaid starts over if the client refuses the logs of a long outage, but not for a recent refusal', async () => {
  const read = createReader(() => {
    throw new ChainError('REFUSED', 'pruned history unavailable', { rpcCode: 4444 })
  })
  await read(10, 10)
  await assert.rejects(read(20, 25), { code: 'REFUSED' })
  assert.deepEqual(await read(19_990, 20_000), { pooledEth: 0n, cdt: 0n, since: 20_000_000 })
})

it('readPaid starts over if the client leaves out the logs of a long outage without an error', async () => {
  const read = createReader(() => [])
  await read(10, 10)
  assert.equal((await read(19_990, 20_000))?.since, 20_000_000)
})
