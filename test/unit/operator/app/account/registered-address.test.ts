import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Epoch, Milliseconds } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { toAddress, toProducerId } from '#common/parse.ts'
import type { Call, ChainFollower, TransactionOutcome } from '#contracts/ports.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { RemoteSignerError } from '#operator/adapters/remote-signer/calls.ts'
import { retryUntilRegistered, updatePeerAddresses } from '#operator/app/account/registered-address.ts'
import { getClusterProtocol } from '#operator/protocol/state/protocols.ts'
import { ChainError } from '#rpc/errors.ts'
import { partialMock } from '#test/support/mock.ts'

const oldAddress = '/dns4/a.example.org/tcp/9000'
const newAddress = '/dns4/b.example.org/tcp/9000'
const seed = new Uint8Array(32).fill(3)
const getOperator = (id: number) => toAddress(`0x${String(id).repeat(40)}`)

/** A chain with these registered addresses, and an operator that serves the producers 1, 2, … */
function registry(addresses: string[]) {
  const sent: (readonly [by: number, call: Call])[] = []
  const producers = addresses.map((_, at) => ({ self: toProducerId(at + 1) }))
  const all = () =>
    addresses.map((peerAddress, at) => [at + 1, { id: at + 1, operator: getOperator(at + 1), peerAddress }] as const)
  const chain = partialMock<ChainFollower>({ view: () => ({ head: { producers: new Map(all()) } }) })

  const sendAs = async ({ self }: (typeof producers)[number], call: Call) => {
    sent.push([self, call])
    addresses[Number(call.args[0]) - 1] = String(call.args[1])
    return partialMock<TransactionOutcome>({ status: 'included' })
  }

  const start = (address?: string) =>
    updatePeerAddresses(
      { chainId: 1n, chain, producers, seed, address, epoch: 50 as Epoch, sendAs, log: silentLog },
      new AbortController().signal,
    )
  return { sent, start }
}

it('updatePeerAddresses registers a new endpoint and protocol version once', async () => {
  const operator = getOperator(1)
  const addresses = [await createPeerAddress({ address: oldAddress, seed, operator })]
  const { sent, start } = registry(addresses)
  await start()
  await start(oldAddress)
  assert.equal(sent.length, 0, 'the chain has it already')

  await start(newAddress)
  assert.equal(addresses[0], await createPeerAddress({ address: newAddress, seed, operator }))

  // A newer release has run here before. This one takes back what it does not speak.
  addresses[0] += '#3,9@10'
  await start()
  assert.equal(getClusterProtocol(addresses, 60 as Epoch, 9), 3)

  await start(newAddress)
  assert.equal(sent.length, 2)
})

it("updatePeerAddresses gives added producers the node's endpoint and peer id, each through its own operator key", async () => {
  const otherKey = new Uint8Array(32).fill(4)
  const addresses = [
    await createPeerAddress({ address: oldAddress, seed, operator: getOperator(1) }),
    await createPeerAddress({ address: newAddress, seed: otherKey, operator: getOperator(2) }),
    await createPeerAddress({ address: oldAddress, seed, operator: getOperator(3) }),
  ]
  const { sent, start } = registry(addresses)
  await start()
  assert.deepEqual(
    sent.map(([by, { args }]) => [by, args]),
    [[2, [2, await createPeerAddress({ address: oldAddress, seed, operator: getOperator(2) })]]],
  )

  await start(newAddress)
  assert.deepEqual(
    sent.slice(1).map(([by]) => by),
    [1, 2, 3],
  )
})

it('retryUntilRegistered retries each minute while the execution client or the signer fails, and then stops', async () => {
  const listeners: (() => void)[] = []
  const tries: number[] = []
  let now = 0 as Milliseconds

  const register = async (): Promise<void> => {
    tries.push(now)
    if (tries.length === 1) throw new ChainError('TIMEOUT', 'no answer')
    if (tries.length === 2) throw new RemoteSignerError('BUSY', 'too many calls')
  }

  const chain = partialMock<ChainFollower>({
    onChange(listener: () => void) {
      listeners.push(listener)
      return () => {}
    },
  })
  retryUntilRegistered({ chain, clock: { now: () => now } }, register, () => {})

  for (; now < 300_000; now = (now + 12_000) as Milliseconds) {
    for (const listener of listeners) listener()
    await nextTurn()
  }

  assert.deepEqual(tries, [0, 60_000, 120_000])
})
