import { CEREMONY_STAGES, type CeremonyStage } from '#client/operator/ceremony-stages.ts'
import type { MemberIndex, Milliseconds } from '#common/ids.ts'
import type { FaultLog } from './faults.ts'
import type { Ceremony, CeremonyPorts, CeremonyProgress } from './types.ts'

type StageState = Pick<CeremonyProgress, 'stage' | 'since' | 'waitingFor' | 'timeoutAt' | 'qualified'>

/**
 * Tracks one attempt at a key generation or a resharing: its stage, and the members that it waits for. Notifies the
 * observer of each change.
 */
export class Progress {
  readonly startedAt: Milliseconds
  readonly #ports: Pick<CeremonyPorts, 'observer' | 'clock'>
  readonly #ceremony: Ceremony
  readonly #faults: FaultLog
  #stageState: StageState
  #lastNotified = ''
  #blocker: string | undefined

  constructor(ports: Pick<CeremonyPorts, 'observer' | 'clock'>, ceremony: Ceremony, faults: FaultLog) {
    this.#ports = ports
    this.#ceremony = ceremony
    this.#faults = faults
    faults.onChange = () => this.#notify()
    this.startedAt = ports.clock.now()
    this.#stageState = { stage: 'join', since: this.startedAt, waitingFor: [], timeoutAt: null, qualified: null }
  }

  /**
   * Why this node cannot take its own next step, such as stalled finality. Undefined if it only waits for other
   * members.
   */
  get blocker(): string | undefined {
    return this.#blocker
  }

  set blocker(reason: string | undefined) {
    this.#blocker = reason
    this.#notify()
  }

  get state(): CeremonyProgress {
    const { deadline, context } = this.#ceremony
    return {
      ...this.#stageState,
      isRotation: context.current !== undefined,
      deadline,
      blocker: this.#blocker ?? null,
      complaints: this.#faults.listComplaints(),
      faults: this.#faults.listFaults(),
    }
  }

  /**
   * Enters a stage. `timeoutMs` is how long the stage waits for members, or null if there is no limit. A stage before
   * the present one is ignored: a producer in both the outgoing and the incoming cluster runs two stages at once, and
   * the later one is shown.
   */
  enter(stage: CeremonyStage, timeoutMs: number | null = null): void {
    if (CEREMONY_STAGES.indexOf(stage) < CEREMONY_STAGES.indexOf(this.#stageState.stage)) return

    const since = this.#ports.clock.now()
    const timeoutAt = timeoutMs === null ? null : ((since + timeoutMs) as Milliseconds)
    this.#set({ stage, since, timeoutAt, waitingFor: [] })
  }

  /**
   * Sets the members for which the stage waits. It is called for each message, so it returns early if nothing has
   * changed.
   */
  setWaitingFor(waitingFor: readonly MemberIndex[]): void {
    const { waitingFor: known } = this.#stageState
    const isUnchanged = known.length === waitingFor.length && known.every((member, i) => member === waitingFor[i])
    if (!isUnchanged) this.#set({ waitingFor })
  }

  setQualifiedDealers(qualified: readonly MemberIndex[]): void {
    this.#set({ qualified })
  }

  #notify(): void {
    const state = this.state
    const text = JSON.stringify(state)
    if (text === this.#lastNotified) return
    this.#lastNotified = text
    this.#ports.observer.onProgress(this.#ceremony.context, state)
  }

  /** Returns a text that says why the attempt has no result. */
  describeFailure(): string {
    const { stage, waitingFor } = this.#stageState
    // After its dealing, a member that only hands the key over waits for the results of the next cluster.
    const awaited =
      AWAITED_BY_STAGE[stage === 'deal' && this.#ceremony.context.receiver === undefined ? 'result' : stage]
    const missing =
      waitingFor.length === 0
        ? []
        : [`no ${awaited} of member${waitingFor.length > 1 ? 's' : ''} ${waitingFor.join(', ')}`]
    const faults = this.#faults.listFaults().map(({ rule, reason }) => `${reason} (${rule})`)
    const timeoutText =
      stage === 'publish' || stage === 'confirm'
        ? 'its result was not on chain in time'
        : `not past the stage "${stage}" in time`
    return [...faults, ...(this.#blocker === undefined ? missing : [this.#blocker])].join('; ') || timeoutText
  }

  #set(change: Partial<StageState>): void {
    this.#stageState = { ...this.#stageState, ...change }
    this.#notify()
  }
}

/** The message that each stage awaits from the members, for error texts. */
const AWAITED_BY_STAGE: Readonly<Record<CeremonyStage, string>> = {
  join: 'join key',
  deal: 'dealing',
  verify: 'dealing',
  agree: 'agreement on the dealings',
  result: 'result',
  participate: 'proof of the share',
  publish: 'signature on the result',
  confirm: 'confirmation',
}
