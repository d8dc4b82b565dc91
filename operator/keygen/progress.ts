import type { MemberIndex, Milliseconds } from '../../client/ids.ts'
import type { CeremonyStage } from '../../client/operator/ceremony-stages.ts'
import type { FaultLog, JudgedComplaint } from '../ceremonies/faults.ts'
import type { Ceremony, CeremonyPorts, CeremonyProgress } from '../ceremonies/types.ts'

type Changing = Pick<CeremonyProgress, 'stage' | 'since' | 'waitingFor' | 'patienceUntil' | 'roster' | 'qualified'>

/** Keeps how a ceremony goes, and tells the observer about each change. */
export class Progress {
  /** Why the result is not on chain, if the contract has said that. */
  hindrance: string | undefined
  readonly #ports: Pick<CeremonyPorts, 'observer' | 'clock'>
  readonly #ceremony: Ceremony
  readonly #faults: FaultLog
  readonly #complaints: JudgedComplaint[] = []
  #changing: Changing
  #told = ''

  constructor(ports: Pick<CeremonyPorts, 'observer' | 'clock'>, ceremony: Ceremony, faults: FaultLog) {
    this.#ports = ports
    this.#ceremony = ceremony
    this.#faults = faults
    this.#changing = { stage: 'join', since: ports.clock.now(), waitingFor: [], patienceUntil: null, roster: null, qualified: null }
  }

  get state(): CeremonyProgress {
    return { ...this.#changing, deadline: this.#ceremony.deadline, complaints: [...this.#complaints], faults: this.#faults.all() }
  }

  /** Begins a stage that waits `patienceMs` for members. Null: as long as it takes. */
  enter(stage: CeremonyStage, patienceMs: number | null = null): void {
    const since = this.#ports.clock.now()
    const patienceUntil = patienceMs === null ? null : ((since + patienceMs) as Milliseconds)
    this.#set({ stage, since, patienceUntil, waitingFor: [] })
  }

  /** Called for each message, so an unchanged list costs nothing. */
  waitFor(waitingFor: readonly MemberIndex[]): void {
    const { waitingFor: known } = this.#changing
    const isKnown = known.length === waitingFor.length && known.every((member, at) => member === waitingFor[at])
    if (!isKnown) this.#set({ waitingFor })
  }

  agreed(what: Partial<Pick<CeremonyProgress, 'roster' | 'qualified'>>): void {
    this.#set(what)
  }

  judged(complaint: JudgedComplaint): void {
    this.#complaints.push(complaint)
    this.tell()
  }

  /** Tells the observer about new faults. */
  tell(): void {
    const state = this.state
    const text = JSON.stringify(state)
    if (text === this.#told) return
    this.#told = text
    this.#ports.observer.onProgress(this.#ceremony.context, state)
  }

  /** Returns why there is no key, in a sentence or two. */
  reason(): string {
    const { stage, waitingFor } = this.#changing
    const missing =
      waitingFor.length === 0 ? [] : [`no ${WHAT[stage]} of member${waitingFor.length > 1 ? 's' : ''} ${waitingFor.join(', ')}`]
    const broken = this.#faults.all().map(({ rule, reason }) => `${reason} (${rule})`)
    const late =
      stage === 'publish' || stage === 'confirm' ? 'its result was not on chain by the deadline' : `not past the stage "${stage}" in time`
    return [...broken, ...missing].join('; ') || this.hindrance || late
  }

  #set(change: Partial<Changing>): void {
    this.#changing = { ...this.#changing, ...change }
    this.tell()
  }
}

/** What is missing from the members for which a stage waits. */
const WHAT: Readonly<Record<CeremonyStage, string>> = {
  join: 'join key',
  deal: 'dealing',
  verify: 'word that the dealings are good',
  agree: 'agreement on a transcript',
  reveal: 'reveal',
  result: 'result',
  participate: 'signature',
  publish: 'signature on the result',
  confirm: 'confirmation',
}
