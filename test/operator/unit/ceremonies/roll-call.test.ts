import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, PoolId, ProducerId, Root } from '../../../../client/ids.ts'
import type { BeaconNode } from '../../../../ethereum/core/ports/beacon.ts'
import { type Naming, type Roll, RollCall, type RollCallPorts } from '../../../../operator/ceremonies/roll-call.ts'
import type { RollCallProgress } from '../../../../operator/ceremonies/types.ts'
import { aggregateSignatures, verifyEach, verifySignature } from '../../../../operator/protocol/bls/signatures.ts'
import { combinePartials } from '../../../../operator/protocol/bls/threshold.ts'
import { decodeCeremony, encodeCeremony } from '../../../../operator/protocol/messages/ceremony-codec.ts'
import type { Call, ChainFollower, Contracts, TransactionOutcome } from '../../../../upkeep/core/ports/chain.ts'
import { keysOf } from '../../simulation/keygen/keys.ts'
import { ProcessClock, Scheduler } from '../../simulation/scheduler.ts'
import { producerOf } from '../keygen/support/chain.ts'

const SLOT_MS = 1_000
const DEADLINE = 3 as Epoch
/** A next cluster of four, then a present one. Producer 4 is in both. */
const IDS = [1, 2, 3, 4, 4, 5, 6, 7].map((id) => id as ProducerId)
const MEMBERS = IDS.map((id) => producerOf(id, keysOf(id).operator, keysOf(id).signing.publicKey))
const CLUSTERS = [0, 4].map((from) => ({ from, size: 4, threshold: 3 }))
const HEADER = { poolId: 5 as PoolId, attempt: 0, round: 1 }
const digest = (absent: bigint): Root => `0x${absent.toString(16).padStart(64, '0')}` as Root

type Sent = { readonly by: number; readonly at: number; readonly naming: Naming }
type ProcessOverrides = {
  readonly slotsPerEpoch?: number
  /** By producer, slots by which its roll begins after the others'. */
  readonly late?: ReadonlyMap<number, number>
  readonly onProgress?: (self: ProducerId, progress: RollCallProgress) => void
  /** The chain stands still, and takes nothing. */
  readonly isHalted?: boolean
}

/** These producers call the roll, each with a network that delivers at once. Returns what they send to the chain. */
async function call(there: readonly number[], circumstances: ProcessOverrides = {}): Promise<readonly Sent[]> {
  const { slotsPerEpoch = 4, late = new Map<number, number>(), onProgress = () => {}, isHalted = false } = circumstances
  const scheduler = new Scheduler(0)
  const sent: Sent[] = []
  const calls = new Map<number, RollCall>()
  const stop = new AbortController()
  for (const self of there as readonly ProducerId[]) {
    const send = async ({ args }: Call): Promise<TransactionOutcome> => {
      sent.push({ by: self, at: scheduler.now, naming: args[0] as Naming })
      return isHalted
        ? { status: 'refused', error: 'NotIncluded', args: {} }
        : { status: 'included', hash: '0x' as Root, blockNumber: 1, gasUsed: 1n }
    }
    const log: RollCallPorts['log'] = { debug() {}, info() {}, warn() {}, error() {}, child: () => log }
    const ports: RollCallPorts = {
      self,
      clock: new ProcessClock(scheduler),
      chain: { view: () => ({ headBlock: isHalted ? 7 : Math.floor(scheduler.now / SLOT_MS) }) } as Partial<ChainFollower> as ChainFollower,
      beacon: { spec: { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch } } as BeaconNode,
      contracts: { send } as Partial<Contracts> as Contracts,
      network: {
        self,
        send: (to, _, bytes) => {
          const message = decodeCeremony(bytes, { size: MEMBERS.length, threshold: 3 })
          if (message.kind === 'absence') calls.get(to)?.receive(self, message)
        },
        onMessage: () => () => {},
      },
      signingKey: keysOf(self).signing,
      scheme: {
        verify: (key, root, signature) => verifySignature(key as Parameters<typeof verifySignature>[0], root, signature),
        verifyEach,
        aggregate: aggregateSignatures,
        combine: combinePartials,
      },
      log,
    }
    const roll: Roll = {
      members: MEMBERS,
      clusters: CLUSTERS,
      deadline: DEADLINE,
      digest,
      encode: (message) => encodeCeremony(HEADER, message),
      call: (naming) => ({ contract: 'rotations', method: 'nameAbsent', args: [naming] }),
      isOpen: () => isHalted || sent.length === 0,
    }
    const rollCall = new RollCall(ports, roll)
    rollCall.listen((progress) => onProgress(self, progress))
    calls.set(self, rollCall)
  }
  const begins = (DEADLINE + 1) * slotsPerEpoch
  for (const [self, one] of calls) {
    const slots = late.get(self)
    const run = (): void => void one.run(stop.signal).catch(() => undefined)
    if (slots === undefined) run()
    else scheduler.at((begins + slots) * SLOT_MS, run)
  }
  await scheduler.run((begins + 14) * SLOT_MS, () => false)
  stop.abort()
  return sent
}

describe('the roll call of a ceremony of two clusters', () => {
  it('A32 a threshold of each names the members that are absent from both, past the deadline, once', async () => {
    const [first = assert.fail(), ...rest] = await call([1, 2, 4, 5, 6])
    assert.deepEqual(rest, [])
    assert.ok(first.at >= 4 * (DEADLINE + 1) * SLOT_MS, `at ${first.at}`)
    const { absent, signers, signature } = first.naming
    assert.deepEqual([absent, signers], [0b1000_0100n, 0b0111_1011n])
    // A producer of both clusters signs for each.
    const signed = [1, 2, 4, 4, 5, 6].map((id) => keysOf(id as ProducerId).signing.sign(digest(absent)))
    assert.equal(signature, aggregateSignatures(signed))
  })

  it('A32 a member whose node is a few slots behind the others is not named', async () => {
    const late = new Map([[6, 3.5]])
    assert.deepEqual(await call([1, 2, 3, 4, 5, 6, 7], { late, slotsPerEpoch: 32 }), [])
    // A member that is away is named all the same.
    const [first] = await call([1, 2, 3, 4, 5, 6], { late, slotsPerEpoch: 32 })
    assert.equal(first?.naming.absent, 0b1000_0000n)
  })

  it('A32 nobody is named by fewer than a threshold of each cluster, or when all are there', async () => {
    for (const there of [
      [1, 4, 5],
      [1, 2, 4],
      [4, 5, 6],
      [1, 2, 3, 4, 5, 6, 7],
    ])
      assert.deepEqual(await call(there), [], there.join())
  })

  it('takes turns by blocks: while there are none, only the first signer sends', async () => {
    const sent = await call([1, 2, 4, 5, 6], { isHalted: true })
    assert.deepEqual(
      sent.map(({ by }) => by),
      [1],
    )
  })

  it('tells who has answered, who has not, and who signed just that, as it changes', async () => {
    const told = new Map<ProducerId, RollCallProgress[]>()
    await call([1, 2, 4], { onProgress: (self, progress) => told.set(self, [...(told.get(self) ?? []), progress]) })
    const own = told.get(1 as ProducerId) ?? []
    // Producer 4 answers for both of its places.
    assert.deepEqual(own[0], { answered: [1], absent: [2, 3, 4, 5, 6, 7, 8], namedBy: [] })
    assert.deepEqual(own.at(-1), { answered: [1, 2, 4, 5], absent: [3, 6, 7, 8], namedBy: [1, 2, 4, 5] })
    assert.equal(new Set(own.map((progress) => JSON.stringify(progress))).size, own.length)
  })
})
