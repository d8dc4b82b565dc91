// Detects a doppelganger: another operator that runs with the same keys and its own slashing protection records
// (docs/decisions/0030-doppelgangers.md). A running operator regularly leaves a heartbeat with some peers, which is the
// current slot signed with its peer key. In return they report the latest heartbeat that they had of this key, and
// whether a second process with the key is connected to them.
import { setTimeout as delay } from 'node:timers/promises'
import type { Clock } from '#common/clock.ts'
import type { Slot } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { sleep } from '#common/time.ts'
import { runTask } from '#ethereum/background.ts'
import { listOwnAddresses } from '#operator/adapters/p2p/address-book.ts'
import type { Heartbeats } from '#operator/adapters/p2p/heartbeats.ts'
import type { P2pNetwork } from '#operator/adapters/p2p/network.ts'
import { type PeerQuery, probePeer, queryPeers } from '#operator/adapters/p2p/probe.ts'
import { SlotClock } from '#operator/duties/time.ts'
import type { ProducerKeys } from '#operator/ports/keys.ts'
import { AppError } from '../errors.ts'
import type { BeaconHub } from './beacon-hub.ts'
import { RESTART_WINDOW_MS } from './rollback-guard.ts'

/** A node on the other side of the world responds within a second. */
const TIMEOUT_MS = 3_000
/**
 * When this process takes over as a standby, the previously active one exits within this time. Until then it can look
 * like a doppelganger, so a search that finds one is repeated after this delay.
 */
const PREDECESSOR_EXIT_MS = 2_000
/** Milliseconds between two heartbeats. */
export const HEARTBEAT_MS = 5_000
const SLASHING_WARNING = 'because running both can get validators slashed'

/**
 * Searches for a doppelganger before this operator starts listening: at its own registered endpoints, and through its
 * peers. Returns the slot of the latest heartbeat that peers have stored, or −1.
 * @throws AppError DOPPELGANGER
 */
export async function assertNoDoppelganger({ log, ...query }: PeerQuery & { readonly log: Log }): Promise<number> {
  const ownAddresses = listOwnAddresses(query.ownProducerIds, query.peers.registered)

  const search = async () => {
    const [report, ...probes] = await Promise.all([
      queryPeers(query, TIMEOUT_MS),
      ...ownAddresses.map((peerAddress) => probePeer(peerAddress, TIMEOUT_MS, [peerAddress.address])),
    ])
    const address = ownAddresses.find((_, index) => probes[index])?.address.toString()
    if (address !== undefined) return { report, doppelganger: `is responding at ${address}` }
    return {
      report,
      doppelganger:
        report.doppelgangerSince === undefined ? undefined : describeConnectedSince(report.doppelgangerSince),
    }
  }

  const first = await search()
  const { report, doppelganger } =
    first.doppelganger === undefined ? first : await delay(PREDECESSOR_EXIT_MS).then(search)
  if (doppelganger !== undefined)
    throw new AppError(
      'DOPPELGANGER',
      `another operator with the same keys ${doppelganger}: stop it first, ${SLASHING_WARNING}`,
    )

  const slot = Math.max(first.report.slot, report.slot)
  log.info('no other operator with the same keys found', {
    peersAnswered: report.answers,
    lastHeardInSlot: slot < 0 ? undefined : slot,
  })
  return slot
}

const describeConnectedSince = (ms: number): string => `has been connected to peers since ${new Date(ms).toISOString()}`

type WatchOptions = {
  readonly network: Pick<P2pNetwork, 'sendHeartbeat'>
  readonly heartbeats: { readonly owner: Pick<Heartbeats['owner'], 'since'> }
  readonly beacon: Pick<BeaconHub, 'spec' | 'latest'>
  readonly clock: Clock
  readonly log: Log
  readonly signers: readonly Pick<ProducerKeys, 'recordHeartbeat'>[]
  /** Raises the low watermark of slashing protection to the current slot and epoch. */
  readonly assumeSigned: () => Promise<void>
  /** Ends this process. */
  readonly end: (reason: string) => void
}

/**
 * Sends heartbeats to peers until the signal aborts, and acts on their responses:
 * - Of two running copies, the one that started later exits. So this process ends if a doppelganger is at least as old.
 * - It also ends if peers have a heartbeat from well after the local time, because this machine may be an old snapshot.
 * - If another process has run with these keys in any other case, the local records may lack what it has signed. The
 * low watermark is then raised, so that everything up to now counts as signed.
 * @param slotAtStart the result of `assertNoDoppelganger`
 */
export async function watchDoppelgangers(
  options: WatchOptions,
  slotAtStart: number,
  signal: AbortSignal,
): Promise<void> {
  const { network, heartbeats, beacon, clock, log, signers, assumeSigned, end } = options
  const time = new SlotClock(clock, beacon.spec)
  const toleranceSlots = Math.ceil(RESTART_WINDOW_MS / time.slotMs)
  /** Heartbeats up to this slot are from this process or its predecessor, or have been handled already. */
  let handledSlot = Math.max(slotAtStart, time.now() + 1)
  let areRecordsSuspect = false

  const sendHeartbeat = async (): Promise<void> => {
    // Cap the slot at one after the beacon node's head. Peers keep the highest heartbeat, and this node refuses to
    // start before that slot. So a heartbeat sent while the clock is years ahead would lock it out for years.
    const slot = Math.max(0, Math.min(time.now(), (beacon.latest().head?.slot ?? 0) + 1)) as Slot
    // Record the heartbeat before sending it. If peers ever know a later one than the records, those are an old copy.
    await Promise.all(signers.map((signer) => signer.recordHeartbeat(slot)))

    const { doppelgangerSince, slot: reportedSlot = -1 } =
      (await network.sendHeartbeat(slot, AbortSignal.timeout(TIMEOUT_MS))) ?? {}
    const isForeignHeartbeat = reportedSlot > handledSlot
    handledSlot = Math.max(handledSlot, slot, reportedSlot)

    if (doppelgangerSince !== undefined && doppelgangerSince <= heartbeats.owner.since) {
      return end(
        `DOPPELGANGER: another operator with the same keys ${describeConnectedSince(doppelgangerSince)}: stop it first, ${SLASHING_WARNING}`,
      )
    }

    if (isForeignHeartbeat && reportedSlot > time.now() + toleranceSlots) {
      return end(
        `peers heard from this operator in slot ${reportedSlot}, which is still in the future here: this machine may be an old copy`,
      )
    }

    if (isForeignHeartbeat || doppelgangerSince !== undefined) {
      log.error(
        `DOPPELGANGER: another operator with the same keys has run alongside this one: stop it, ${SLASHING_WARNING}`,
        {
          heardInSlot: reportedSlot,
        },
      )
      areRecordsSuspect = true
    }

    if (!areRecordsSuspect) return
    await assumeSigned()
    areRecordsSuspect = false
    log.info('slashing protection records may be out of date: signing resumes with later slots and epochs', {
      reason: 'a doppelganger may have signed what the records do not show',
    })
  }

  for (;;) {
    await sleep(clock, HEARTBEAT_MS, signal)
    await runTask({ log, name: 'looking for doppelgangers', signal }, sendHeartbeat)
  }
}
