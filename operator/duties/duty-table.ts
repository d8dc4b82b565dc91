import { getErrorMessage } from '#common/errors.ts'
import type { Epoch, Root, Slot } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { reportTask } from '#ethereum/background.ts'
import type { AttesterDuty, BeaconNode, Duties, HeadEvent, SlotDuty } from '#ethereum/ports/beacon.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { hasProposerLookahead } from '#ethereum/spec/forks.ts'
import type {
  AttestationDuty,
  DutyPool,
  DutyPools,
  PayloadAttestationDuty,
  PreferencesDuty,
  ProposalDuty,
} from './types.ts'

type Entry<D> = {
  readonly duties: readonly D[]
  /** The validator indices of the request, joined. If they change, the duties are requested again. */
  readonly validators: string
  /** The dependent root: the last block that determines these duties. */
  readonly root: Root
  /** The beacon node named another root with these duties than in its head event, so they may be stale. */
  readonly isDoubtful: boolean
}

type Kind = 'attester' | 'proposer' | 'payload committee'

/** The last block that determines the duties of one kind in an epoch. */
type DependentRoot = { readonly kind: Kind; readonly epoch: Epoch; readonly root: Root }

/** Returns the dependent roots that a head event of `epoch` names. */
function listDependentRoots(beacon: BeaconNode, event: HeadEvent, epoch: Epoch): readonly DependentRoot[] {
  const { previousDutyDependentRoot: previous, currentDutyDependentRoot: current } = event
  const next = (epoch + 1) as Epoch
  return [
    { kind: 'attester', epoch, root: previous },
    { kind: 'attester', epoch: next, root: current },
    { kind: 'proposer', epoch, root: hasProposerLookahead(beacon, epoch) ? previous : current },
    ...(hasProposerLookahead(beacon, next) ? [{ kind: 'proposer', epoch: next, root: current } as const] : []),
    { kind: 'payload committee', epoch, root: previous },
  ]
}

/** Caches the duties of this node's validators by epoch. An entry is valid while its dependent root is canonical. */
export class DutyTable {
  readonly #beacon: BeaconNode
  readonly #pools: DutyPools
  readonly #log: Log
  readonly #tables = {
    attester: new Map<Epoch, Entry<AttesterDuty>>(),
    proposer: new Map<Epoch, Entry<SlotDuty>>(),
    'payload committee': new Map<Epoch, Entry<SlotDuty>>(),
  }
  readonly #refusedEpochs = new Set<Epoch>()
  readonly #pending = new Map<string, Promise<unknown>>()
  /** The latest head event. */
  #head: { readonly block: Root; readonly roots: readonly DependentRoot[] } | undefined

  constructor({ beacon, pools, log }: { readonly beacon: BeaconNode; readonly pools: DutyPools; readonly log: Log }) {
    this.#beacon = beacon
    this.#pools = pools
    this.#log = log
  }

  /** Returns the attestations of an epoch. */
  getAttestations(epoch: Epoch): readonly AttestationDuty[] {
    return this.#listWithPools(epoch, this.#tables.attester).map(([pool, attester]) => ({
      type: 'attestation',
      pool,
      slot: attester.slot,
      attester,
    }))
  }

  /** Returns whether the beacon node has named the attestations and the blocks of an epoch, for all pools. */
  isKnown(epoch: Epoch): boolean {
    const validators = this.#getValidatorsKey(epoch)
    const { attester, proposer } = this.#tables
    return validators === '' || [attester, proposer].every((table) => table.get(epoch)?.validators === validators)
  }

  /** Returns the proposals of an epoch. */
  getProposals(epoch: Epoch): readonly ProposalDuty[] {
    return this.#listWithPools(epoch, this.#tables.proposer).map(([pool, { slot }]) => ({
      type: 'proposal',
      pool,
      slot,
    }))
  }

  /** Returns the first known block or attestation after a slot. A block comes first in its slot. */
  findNextDuty(slot: Slot): AttestationDuty | ProposalDuty | undefined {
    const epoch = Math.floor(slot / this.#beacon.spec.slotsPerEpoch)
    const duties = ([epoch, epoch + 1] as Epoch[]).flatMap((dutyEpoch) => [
      ...this.getProposals(dutyEpoch),
      ...this.getAttestations(dutyEpoch),
    ])
    return duties.filter((duty) => duty.slot > slot).sort((a, b) => a.slot - b.slot)[0]
  }

  /** Returns whether the blocks of an epoch are separate from their payloads (EIP-7732). */
  hasSeparatePayloads(epoch: Epoch): boolean {
    return this.#beacon.hasSeparatePayloads((epoch * this.#beacon.spec.slotsPerEpoch) as Slot)
  }

  /** Returns the duties that publish proposer preferences for the proposals of an epoch. */
  getPreferences(epoch: Epoch): readonly PreferencesDuty[] {
    const dependentRoot = this.#tables.proposer.get(epoch)?.root
    if (dependentRoot === undefined || !this.hasSeparatePayloads(epoch)) return []
    return this.getProposals(epoch).map((duty) => ({ ...duty, type: 'preferences', dependentRoot }))
  }

  /** Returns the payload attestations of an epoch. */
  getPayloadAttestations(epoch: Epoch): readonly PayloadAttestationDuty[] {
    return this.#listWithPools(epoch, this.#tables['payload committee']).map(([pool, { slot }]) => ({
      type: 'payload-attestation',
      pool,
      slot,
    }))
  }

  /**
   * Requests the duties that are not known yet. Never rejects: a failure is logged and returned,
   * and the next call tries again.
   */
  async ensure(kind: Kind, epoch: Epoch, signal: AbortSignal): Promise<unknown> {
    const validators = this.#getValidatorsKey(epoch)
    const known = this.#tables[kind].get(epoch)
    if (validators === '' || (known?.validators === validators && !known.isDoubtful)) return undefined
    if (kind === 'payload committee' && !this.hasSeparatePayloads(epoch)) return undefined

    const id = `${kind}/${epoch}`
    const movedTo = known?.isDoubtful ? known.root : undefined
    const pending =
      this.#pending.get(id) ?? this.#fetch(kind, epoch, signal, movedTo).finally(() => this.#pending.delete(id))
    this.#pending.set(id, pending)
    return pending
  }

  /**
   * Requests the attester duties of a past epoch. Not every beacon node serves them, so after a refusal this epoch is
   * not requested again.
   */
  async ensurePast(epoch: Epoch, signal: AbortSignal): Promise<void> {
    if (this.#refusedEpochs.has(epoch)) return

    const failure = await this.ensure('attester', epoch, signal)
    if (failure instanceof BeaconError && (failure.code === 'REFUSED' || failure.code === 'NOT_FOUND'))
      this.#refusedEpochs.add(epoch)
  }

  /**
   * Requests duties again if a reorganization has changed their dependent root. Resolves when they have arrived.
   * Undefined if none has changed.
   */
  onHead(event: HeadEvent, epoch: Epoch, signal: AbortSignal): Promise<unknown> | undefined {
    const roots = listDependentRoots(this.#beacon, event, epoch)
    this.#head = { block: event.block, roots }

    const moved = roots.filter((entry) => this.#dropIfMoved(entry))
    return moved.length === 0
      ? undefined
      : Promise.all(moved.map((entry) => this.#fetch(entry.kind, entry.epoch, signal, entry.root)))
  }

  prune(before: Epoch): void {
    for (const table of Object.values(this.#tables)) {
      for (const epoch of table.keys()) if (epoch < before) table.delete(epoch)
    }

    for (const epoch of this.#refusedEpochs) if (epoch < before) this.#refusedEpochs.delete(epoch)
  }

  /** Returns whether it has dropped duties. */
  #dropIfMoved({ kind, epoch, root }: DependentRoot): boolean {
    const table = this.#tables[kind]
    const entry = table.get(epoch)
    if (entry === undefined || entry.root === root) return false
    // Drop the stale duties before the new ones arrive. If this node attested in the stale slot, attesting in the
    // correct slot of the same epoch would be a double vote.
    table.delete(epoch)
    this.#log.info('refetching duties: their dependent root moved', { kind, epoch, from: entry.root, to: root })
    return true
  }

  /**
   * Requests and caches the duties of an epoch. Resolves with the failure, if any, instead of rejecting. `movedTo` is
   * the dependent root from the head event that caused the request. It is stored in place of the response's root,
   * because later head events are compared with it. Without one, the latest head event serves, if it is up to date.
   *
   * A response with another root may come from a stale cache, so it is requested again at once, and then by each
   * `ensure`. Meanwhile it is used, because some nodes return the right duties with a wrong root.
   */
  async #fetch(kind: Kind, epoch: Epoch, signal: AbortSignal, movedTo?: Root): Promise<unknown> {
    const validators = this.#getValidatorsKey(epoch)
    const indices = this.#pools.at(epoch).map(({ validatorIndex }) => validatorIndex)
    const eventBefore = this.#head

    const readEntry = async <D>(head: Root, request: () => Promise<Duties<D>>): Promise<Entry<D>> => {
      const first = await request()
      const event = this.#head !== eventBefore || eventBefore?.block === head ? this.#head : undefined
      const named = event?.roots.find((entry) => entry.kind === kind && entry.epoch === epoch)
      const root = movedTo ?? named?.root ?? first.dependentRoot
      const { duties, dependentRoot } = first.dependentRoot === root ? first : await request().catch(() => first)
      return { duties, validators, root, isDoubtful: dependentRoot !== root }
    }

    const task = { log: this.#log, name: `fetching ${kind} duties` }
    // Not every beacon node serves the duties of a past epoch.
    let isPast = false

    try {
      const head = await this.#beacon.getHeader('head', signal)
      const headEpoch = Math.floor((head?.slot ?? 0) / this.#beacon.spec.slotsPerEpoch)
      isPast = epoch < headEpoch

      // An epoch's duties follow from the blocks up to the epoch before. A beacon node without
      // these blocks gives wrong duties, without a warning.
      if (head === undefined || headEpoch < epoch - 1) {
        this.#log.debug('duties are waiting for the beacon node to catch up', { kind, epoch, headEpoch })
        return undefined
      }

      if (kind === 'attester') {
        this.#tables.attester.set(
          epoch,
          await readEntry(head.root, () => this.#beacon.getAttesterDuties(epoch, indices, signal)),
        )
      } else if (kind === 'payload committee') {
        this.#tables[kind].set(
          epoch,
          await readEntry(head.root, () => this.#beacon.getPayloadCommitteeDuties(epoch, indices, signal)),
        )
      } else {
        const entry = await readEntry(head.root, () => this.#beacon.getProposerDuties(epoch, signal))
        // Before Fulu, the dependent root is the last block before the epoch. Until the epoch begins that is the head,
        // whichever root the beacon node returns.
        const isHead = headEpoch < epoch && !hasProposerLookahead(this.#beacon, epoch)
        this.#tables.proposer.set(epoch, isHead ? { ...entry, root: movedTo ?? head.root } : entry)
      }
    } catch (failure) {
      if (signal.aborted) return failure
      this.#log.warn('cannot fetch duties from the beacon node, will retry', {
        kind,
        epoch,
        reason: getErrorMessage(failure),
      })
      if (!isPast) reportTask(task, getErrorMessage(failure))
      return failure
    }

    if (!isPast) reportTask(task)
    return undefined
  }

  /** Returns the known duties of an epoch, each with its pool. */
  #listWithPools<D extends SlotDuty>(
    epoch: Epoch,
    entries: ReadonlyMap<Epoch, Entry<D>>,
  ): readonly (readonly [DutyPool, D])[] {
    const pools = new Map(this.#pools.at(epoch).map((pool) => [pool.validatorIndex, pool]))
    return (entries.get(epoch)?.duties ?? []).flatMap((duty) => {
      const pool = pools.get(duty.validatorIndex)
      return pool === undefined ? [] : [[pool, duty] as const]
    })
  }

  #getValidatorsKey(epoch: Epoch): string {
    return this.#pools
      .at(epoch)
      .map(({ validatorIndex }) => validatorIndex)
      .sort((a, b) => a - b)
      .join(',')
  }
}
