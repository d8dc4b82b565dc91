import { reasonOf } from '../../../client/errors.ts'
import type { BeaconNode, ProducedBlock } from '../../../ethereum/core/ports/beacon.ts'
import type { BlockToSign } from '../../core/ports/signer.ts'
import { anyBytes, bool, container, decode, encode } from '../../protocol/messages/ssz.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import type { PayloadDuty, ProposalDuty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { signing } from './ports.ts'
import { formsOf, hasBlock, publishBlinded, publishStaggered } from './publishing.ts'

const blockValue = container({ fork: anyBytes, blinded: bool, ssz: anyBytes })
/** Bytes of a fork's name that are read. No known name is as long. */
const LONGEST_NAME = 32

/**
 * Returns a block as the cluster agrees on it: the name of its fork, whether it is blinded, and its
 * SSZ.
 */
export function encodeBlock({ fork, blinded, ssz }: Pick<ProducedBlock, 'fork' | 'blinded' | 'ssz'>): Uint8Array {
  return encode(blockValue, { fork: new TextEncoder().encode(fork), blinded, ssz })
}

/** Reverses `encodeBlock`. Throws `CodecError`. */
export function decodeBlockValue(value: Uint8Array): Pick<ProducedBlock, 'fork' | 'blinded' | 'ssz'> {
  const block = decode(blockValue, value)
  return { ...block, fork: new TextDecoder().decode(block.fork.subarray(0, LONGEST_NAME)) }
}

/**
 * Returns the stages of a proposal. The leader has its beacon node build a block, and the others
 * check its facts.
 */
export function proposalStages(
  ports: StagePorts & {
    /** Called when this member has signed a block whose payload comes apart from it. */
    readonly onSigned: (duty: PayloadDuty) => void
  },
): DutyStages<ProposalDuty, ProducedBlock> {
  const { beacon, signer, view, consensus, partials, blobs, builders, time } = ports
  const blocks = new BlocksRead(beacon)

  const toSign = ({ pool }: ProposalDuty, { slot, blockRoot }: ProducedBlock): BlockToSign => ({
    poolId: pool.poolId,
    round: pool.round,
    slot,
    epoch: time.epochOf(slot),
    signingRoot: beacon.signingRoots.block(slot, blockRoot),
  })

  /** Checks the facts that are the same for all members. */
  function fits({ pool, slot }: ProposalDuty, block: ProducedBlock): boolean {
    // A builder's payload is hidden. Its last transaction pays us, if a known relay says so.
    const paysUs = block.blinded ? builders.knows(block.bid) : block.feeRecipient.toLowerCase() === pool.feeRecipient
    return block.slot === slot && block.proposerIndex === pool.validatorIndex && paysUs
  }

  /** Checks what only this member can know. A block of this node's own has passed already. */
  function isGood(duty: ProposalDuty, { parentRoot, bid, value }: ProducedBlock): boolean {
    return view.knows(parentRoot) && (bid === undefined || value !== undefined || builders.isEnough(duty, bid))
  }

  function isValid(duty: ProposalDuty, value: Uint8Array, vouched: boolean): boolean {
    const block = blocks.known(value)
    if (block === undefined || !fits(duty, block) || (!vouched && !isGood(duty, block))) return false
    return signer.checkBlock(toSign(duty, block)) === undefined
  }

  /** Has the beacon node build a block. Throws `DutyError`. */
  async function build({ pool, slot }: ProposalDuty, fromBuilders: boolean, signal: AbortSignal): Promise<ProducedBlock> {
    const randao = { type: 'randao', pool, slot } as const
    partials.hurry(randao)
    const reveal = await partials.aggregate(randao, signal).catch((cause) => {
      throw new DutyError('NO_RANDAO', reasonOf(cause), { cause })
    })
    try {
      return await beacon.produceBlock(slot, reveal, fromBuilders, signal)
    } catch (cause) {
      throw new DutyError('NO_BEACON_DATA', reasonOf(cause), { cause })
    }
  }

  /** Returns this node's own block as a value, and remembers its facts. */
  function propose(block: ProducedBlock): Uint8Array {
    const value = encodeBlock(block)
    blocks.keep(value, block)
    return value
  }

  return {
    async wait(_, signal) {
      // A block is judged by its parent. The event of the last head may still be on its way, so the
      // beacon node is asked. Nothing waits for it.
      void view.refreshHead(signal).catch(() => undefined)
    },
    async fetch(duty, signal) {
      const building = build(duty, builders.isWanted(duty.slot), signal)
      builders.compare(duty, building)
      const block = await building
      await view.refreshHead(signal).catch(() => undefined)
      return block
    },
    async agree(duty, fetch, signal) {
      blobs.expect(duty)
      let isBuilding = false
      const question = {
        duty,
        isValid: (value: Uint8Array, vouched: boolean) => isValid(duty, value, vouched),
        input: async () => {
          isBuilding = true
          return propose(await fetch())
        },
        always: false,
        onProposed: (value: Uint8Array) => sendBlobs(duty, blocks.known(value)),
        onChange(listener: () => void) {
          const stops = [view.onChange(listener), blocks.onRead(listener), builders.onChange(listener)]
          return () => {
            for (const stop of stops) stop()
          }
        },
      }
      const agreeing = consensus.agree(question, signal)
      // A member that does not lead soon has to know what a block is worth, too.
      if (!isBuilding && builders.mayBid(duty.slot)) builders.compare(duty, build(duty, false, signal))
      const { value, round } = await agreeing
      const block = await readDecided(value)
      if (!fits(duty, block)) throw new DutyError('VALUE_REFUSED', 'a quorum decided on a block that is not ours')
      return { value: block, round }
    },
    sign(duty, block) {
      const signed = signing(toSign(duty, block), (request) => signer.signBlock(request))
      const { payloadRoot } = block
      if (payloadRoot !== undefined) ports.onSigned({ ...duty, type: 'payload', block: { ...block, payloadRoot } })
      return signed
    },
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    broadcast(duty, block, signature, signal) {
      if (block.blinded) return publishBlinded(ports, { duty, block, signature }, signal)
      const publication = {
        // A separate payload takes the blobs with it.
        forms: () => (block.payloadRoot === undefined ? formsOf(ports, duty, block) : [block]),
        publish: (form: ProducedBlock) => beacon.publishBlock(form, signature, signal),
        isThere: () => hasBlock(ports, block, signal),
        missing: 'nobody has published the block, and its blobs are not here',
      }
      return publishStaggered(ports, duty, publication, signal)
    },
  }

  function sendBlobs(duty: ProposalDuty, block: ProducedBlock | undefined): void {
    if (block?.blobs !== undefined) blobs.send(duty, { blockRoot: block.blockRoot, blobs: block.blobs })
  }

  async function readDecided(value: Uint8Array): Promise<ProducedBlock> {
    try {
      return await blocks.read(value)
    } catch (cause) {
      throw new DutyError('VALUE_REFUSED', `a quorum decided on something that is no block: ${reasonOf(cause)}`, { cause })
    }
  }
}

/** Reads blocks that members proposed, each once. Other duties go on meanwhile. */
class BlocksRead {
  readonly #beacon: Pick<BeaconNode, 'readBlock'>
  readonly #reading = new WeakMap<Uint8Array, Promise<ProducedBlock>>()
  readonly #known = new WeakMap<Uint8Array, ProducedBlock>()
  readonly #listeners = new Set<() => void>()

  constructor(beacon: Pick<BeaconNode, 'readBlock'>) {
    this.#beacon = beacon
  }

  /** Calls the listener when a block has been read. Returns a function that stops it. */
  onRead(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /**
   * Returns a block that has been read. Undefined while it is being read, and if it is no block.
   */
  known(value: Uint8Array): ProducedBlock | undefined {
    const block = this.#known.get(value)
    if (block === undefined) this.read(value).catch(() => undefined)
    return block
  }

  read(value: Uint8Array): Promise<ProducedBlock> {
    const reading = this.#reading.get(value) ?? this.#begin(value)
    this.#reading.set(value, reading)
    return reading
  }

  keep(value: Uint8Array, block: ProducedBlock): void {
    this.#known.set(value, block)
    this.#reading.set(value, Promise.resolve(block))
  }

  async #begin(value: Uint8Array): Promise<ProducedBlock> {
    const block = await this.#beacon.readBlock(decodeBlockValue(value))
    this.#known.set(value, block)
    for (const listener of [...this.#listeners]) listener()
    return block
  }
}
