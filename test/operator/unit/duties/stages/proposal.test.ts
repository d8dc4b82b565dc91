import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Hex, PublicKey, Root, ValidatorIndex } from '../../../../../client/ids.ts'
import type { ProducedBlock } from '../../../../../ethereum/core/ports/beacon.ts'
import { BeaconError } from '../../../../../ethereum/core/ports/beacon.ts'
import { Blobs } from '../../../../../operator/duties/blobs.ts'
import { Builders, LOCAL_EPOCHS } from '../../../../../operator/duties/builders.ts'
import type { AgreeQuestion } from '../../../../../operator/duties/consensus.ts'
import { DutyError } from '../../../../../operator/duties/reasons.ts'
import { decodeBlockValue, encodeBlock, proposalStages } from '../../../../../operator/duties/stages/proposal.ts'
import { SlotClock } from '../../../../../operator/duties/time.ts'
import { FEE_RECIPIENT, proposalDuty, recordingLog, recordingNetwork, root, settle, slot, TestClock, testPool } from '../support.ts'

const { pool } = testPool()
const duty = proposalDuty(pool)
const { signal } = new AbortController()
const { network } = recordingNetwork()
const clock = new TestClock()
const time = new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 })
const RELAY = `0x${'ac'.repeat(48)}` as PublicKey
/** What a block of this member's own would pay, in wei. */
const OWN_VALUE = 100n

type Facts = {
  slot: number
  proposerIndex: number
  parentRoot: Root
  feeRecipient: Hex
  blinded: boolean
  bid?: { relay: PublicKey; wei: number }
}
const good: Facts = { slot: 100, proposerIndex: 77, parentRoot: root('parent'), feeRecipient: FEE_RECIPIENT, blinded: false }

/** A builder's block, which names the builder, with a relay's promise to pay us. */
const built = (wei: number, relay = RELAY) => block({ blinded: true, feeRecipient: `0x${'b0'.repeat(20)}`, bid: { relay, wei } })

function block(change: Partial<Facts> = {}): ProducedBlock {
  const { bid: promised, ...facts } = { ...good, ...change }
  const { blinded } = facts
  const bid = promised && { bid: { relay: promised.relay, value: BigInt(promised.wei) } }
  const ids = { slot: slot(facts.slot), proposerIndex: facts.proposerIndex as ValidatorIndex, blockRoot: root(JSON.stringify(facts)) }
  return { ...facts, ...ids, ...bid, fork: 'fulu', blinded, hasBlobs: false, ssz: Buffer.from(JSON.stringify({ ...good, ...change })) }
}

/** Blocks as JSON instead of SSZ: the adapter's tests read real ones. */
const decodeBlock = ({ ssz }: Pick<ProducedBlock, 'ssz'>): ProducedBlock => block(JSON.parse(Buffer.from(ssz).toString()))

function stagesWith(change: {
  readonly agree?: unknown
  readonly publish?: () => Promise<void>
  readonly known?: boolean
  readonly slashable?: boolean
  readonly builders?: Builders
}) {
  return proposalStages({
    builders: change.builders ?? newBuilders(),
    partials: { hurry: () => {}, aggregate: async () => '0x' },
    time,
    view: { knows: (parent: Root) => parent === good.parentRoot, onChange: () => () => {}, refreshHead: async () => {} },
    signer: { checkBlock: () => (change.slashable ? 'double proposal' : undefined) },
    beacon: {
      produceBlock: async () => ({ value: OWN_VALUE }),
      readBlock: async (encoded: Pick<ProducedBlock, 'ssz'>) => decodeBlock(encoded),
      signingRoots: { block: () => root('signing root') },
      publishBlock: change.publish,
      header: async () => (change.known ? {} : undefined),
    },
    consensus: { agree: change.agree },
    blobs: new Blobs(network),
    onSigned: () => {},
  } as unknown as Parameters<typeof proposalStages>[0])
}

const newBuilders = (): Builders =>
  new Builders({
    beacon: { hasSeparatePayloads: () => false },
    log: recordingLog().log,
    time,
    relays: new Set([RELAY]),
  } as unknown as ConstructorParameters<typeof Builders>[0])

async function judge(proposed: ProducedBlock, { vouched = false, slashable = false } = {}): Promise<boolean> {
  let verdict = false
  const agree = async ({ isValid, onChange }: AgreeQuestion) => {
    const value = encodeBlock(proposed)
    onChange(() => {
      verdict = isValid(value, vouched)
    })
    assert.ok(!isValid(value, vouched), 'nobody signs a block before it is read')
    await settle()
    await settle()
    return { round: 1, root: root('value'), value: encodeBlock(block()), proof: [] }
  }
  await stagesWith({ agree, slashable }).agree(duty, async () => block(), signal)
  return verdict
}

describe('the proposal stages', () => {
  it('carry fork, blinding and SSZ', () => {
    const { fork, blinded, ssz } = decodeBlockValue(encodeBlock(block({ blinded: true })))
    assert.deepEqual([fork, blinded, Buffer.from(ssz).toString()], ['fulu', true, Buffer.from(block({ blinded: true }).ssz).toString()])
  })

  it('prepare our block on a head that was seen', async () => assert.ok(await judge(block())))

  it('never prepare a block that pays anyone but the withdrawal cluster, vouched for or not', async () => {
    for (const vouched of [false, true]) assert.ok(!(await judge(block({ feeRecipient: `0x${'ba'.repeat(20)}` }), { vouched })))
    assert.ok(await judge(block({ feeRecipient: FEE_RECIPIENT.toUpperCase().replace('0X', '0x') as Hex })))
  })

  it('prepare a builder’s block if a known relay promises at least half of what our own would pay', async () => {
    assert.deepEqual(await Promise.all([built(50), built(49), built(50, `0x${'bd'.repeat(48)}` as PublicKey)].map((one) => judge(one))), [
      true,
      false,
      false,
    ])
    // A quorum has found it good, but a relay that nobody knows promises nothing.
    assert.ok(await judge(built(49), { vouched: true }))
    assert.ok(!(await judge(built(1_000, `0x${'bd'.repeat(48)}` as PublicKey), { vouched: true })))
  })

  it('never prepare a block with a hidden payload whose leader has signed the promise itself', async () => {
    const hidden = block({ blinded: true, bid: { relay: `0x${'bd'.repeat(48)}` as PublicKey, wei: 1_000 } })
    for (const vouched of [false, true]) assert.ok(!(await judge(hidden, { vouched })))
  })

  it('build at home for a day when a builder’s block does not come', async () => {
    const builders = newBuilders()
    const end = new AbortController()
    const publish = (): Promise<void> => Promise.reject(new BeaconError('REFUSED', 'the relay has no payload'))
    const broadcast = stagesWith({ publish, builders }).broadcast(duty, built(50), '0x' as never, end.signal)
    await clock.advanceTo(clock.now() + 12_000)
    assert.ok(builders.isWanted(101))
    end.abort()
    await assert.rejects(broadcast, { code: 'NO_PAYLOAD', message: /the relay has no payload/ })
    assert.deepEqual(
      [101, 100 + LOCAL_EPOCHS * 32].map((at) => builders.isWanted(at)),
      [false, true],
    )
    await stagesWith({ publish, known: true }).broadcast(duty, built(50), '0x' as never, signal)
  })

  it('never prepare a block of another slot or proposer, or one that the own history forbids', async () => {
    assert.ok(!(await judge(block({ slot: 101 }), { vouched: true })))
    assert.ok(!(await judge(block({ proposerIndex: 78 }), { vouched: true })))
    assert.ok(!(await judge(block(), { vouched: true, slashable: true })))
  })

  it('prepare a block on an unknown parent only when a quorum has', async () => {
    assert.ok(!(await judge(block({ parentRoot: root('unknown') }))))
    assert.ok(await judge(block({ parentRoot: root('unknown') }), { vouched: true }))
  })

  it('prepare nothing that is no block', async () => {
    assert.ok(!(await judge({ ...block(), ssz: Buffer.from('garbage') })))
  })

  it('refuse to sign a decision that is not ours, whoever made it', async () => {
    const agree = async () => ({
      round: 1,
      root: root('v'),
      value: encodeBlock(block({ feeRecipient: `0x${'ba'.repeat(20)}` })),
      proof: [],
    })
    const refused = stagesWith({ agree }).agree(duty, async () => block(), signal)
    await assert.rejects(refused, (failure) => failure instanceof DutyError && failure.code === 'VALUE_REFUSED')
  })

  it('take a refusal for success when the node has the block from another member', async () => {
    const publish = (): Promise<void> => Promise.reject(new BeaconError('REFUSED', 'already known'))
    await stagesWith({ publish, known: true }).broadcast(duty, block(), '0x' as never, signal)
    const refused = stagesWith({ publish, known: false }).broadcast(duty, block(), '0x' as never, signal)
    await assert.rejects(refused, (failure) => failure instanceof DutyError && failure.code === 'BROADCAST_REFUSED')
  })
})
