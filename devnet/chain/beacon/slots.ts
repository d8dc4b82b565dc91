import type { Log } from '../log.ts'
import type { BeaconChain } from './chain.ts'
import { hasSeparatePayloads } from './forks.ts'
import type { LocalDuties } from './local-duties.ts'
import type { AttestationPool } from './pools/attestation-pool.ts'
import type { PayloadAttestationPool } from './pools/payload-attestations.ts'
import type { SyncPool } from './pools/sync-pool.ts'
import type { BlockProducer } from './producer.ts'
import type { StoredBlock } from './store.ts'

/** When attesters stop waiting for the slot's block (ATTESTATION_DUE_BPS). */
const ATTEST_AT = 1 / 3

/** When members of the payload committee attest: before PAYLOAD_ATTESTATION_DUE_BPS. */
const PAYLOAD_ATTESTATION_AT = 5 / 8

/**
 * When the next payload is finished. It has to be ready early: if a block arrives after `ATTEST_AT`, the sync committee
 * has signed its parent, and the next block cannot include those messages.
 */
const FINISH_PAYLOAD_AT = 2 / 3

/**
 * Runs the duties of the chain's own validators in each slot:
 * - at its start, the block, if the proposer is local; an external proposer has until the end of
 *   the slot
 * - when there is a block, or after a third of the slot, the attestations
 * - after each block and each separate payload, the preparation of the next block
 * - after the middle of the slot, payload attestations
 * - after two thirds of the slot, the payload of the next block
 * A slot that could not begin in time stays empty.
 */
export async function runSlots(options: {
  readonly chain: BeaconChain
  readonly duties: LocalDuties
  readonly producer: BlockProducer
  readonly attestations: AttestationPool
  readonly sync: SyncPool
  readonly payloadAttestations: PayloadAttestationPool
  readonly log: Log
  readonly signal: AbortSignal
}): Promise<void> {
  const { chain, duties, producer, log, signal } = options

  const logError = (message: string, slot: number) => (error: unknown) => {
    if (!signal.aborted) log.error(message, { slot, reason: error instanceof Error ? error.message : String(error) })
  }

  let attested = 0

  const attest = (slot: number): void => {
    if (attested >= slot) return
    attested = slot

    try {
      duties.attest(slot)
    } catch (error) {
      logError('The local validators could not attest', slot)(error)
    }
  }

  const prepare = (): void => {
    chain.serial
      .add(() => producer.prepare())
      .catch(logError('The next block could not be prepared', chain.head.slot + 1))
  }

  chain.emitter.on('head', (block: StoredBlock) => {
    options.attestations.dropReshuffled(block.slot)
    attest(block.slot)
    prepare()
  })
  chain.emitter.on('payload', prepare)

  const runSlot = async (slot: number): Promise<void> => {
    options.attestations.prune(slot)
    options.sync.prune(slot)
    options.payloadAttestations.prune(slot)

    const started = Date.now()
    const block = await duties.propose(slot).catch(logError('The local block was not accepted', slot))
    const took = Date.now() - started
    await chain.clock.until(slot, ATTEST_AT, signal)
    attest(slot)
    log.verbose(
      'slot',
      block ? { slot, block: block.rootHex, took, finalized: chain.finalized.slot } : { slot, head: chain.head.slot },
    )
    await chain.clock.until(slot, PAYLOAD_ATTESTATION_AT, signal)
    duties.attestPayload(slot)
    // From Gloas on a slow payload does not delay its block, so it need not be finished early.
    if (hasSeparatePayloads(chain.config, slot + 1)) return
    await chain.clock.until(slot, FINISH_PAYLOAD_AT, signal)
    await chain.serial.add(() => producer.finish())
  }

  await chain.serial.add(() => producer.prepare()).catch(logError('The next block could not be prepared', 1))

  try {
    for (let slot = 1; ; slot = Math.max(slot + 1, chain.clock.slot)) {
      await chain.clock.until(slot, 0, signal)
      void runSlot(slot).catch(logError('The slot was not completed', slot))
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
}
