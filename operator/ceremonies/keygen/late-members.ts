import type { MemberIndex, ProducerId } from '../../../client/ids.ts'
import type { Subject } from '../../protocol/messages/ceremony-codec.ts'
import type { Board } from '../board.ts'
import type { Ceremony, CeremonyPorts } from '../types.ts'
import type { DkgKinds } from './statements.ts'

/** Members that send nothing hear only every fourth turn. */
const SILENT_EVERY = 4
/** Members that help in one repetition. All have the same to send, so they take turns. */
const HELPERS = 4

/** Sends members what they seem to lack: statements of others, and decisions. */
export class LateMembers {
  readonly #ceremony: Ceremony
  readonly #ports: CeremonyPorts
  readonly #board: Board<DkgKinds>
  readonly #decisions = new Map<Subject, Uint8Array>()
  readonly #heard = new Set<ProducerId>()
  #repetitions = 0
  #turns = 0

  constructor(ports: CeremonyPorts, ceremony: Ceremony, board: Board<DkgKinds>) {
    this.#ports = ports
    this.#ceremony = ceremony
    this.#board = board
  }

  /** Notes that a member sends something. */
  hear(from: ProducerId): void {
    this.#heard.add(from)
  }

  /** Keeps a decision for members that have not heard it. */
  keepDecision(about: Subject, bytes: Uint8Array): void {
    this.#decisions.set(about, bytes)
  }

  /** Sends each member what it seems to lack. Members that send nothing get it more rarely. */
  help(): void {
    const { self, size } = this.#ceremony.context
    this.#repetitions += 1
    if ((this.#repetitions + self) % Math.ceil(size / HELPERS) !== 0) return
    this.#turns += 1
    for (const [at, { id }] of this.#ceremony.members.entries()) {
      const to = (at + 1) as MemberIndex
      if (id === this.#ports.self || (!this.#heard.has(id) && this.#turns % SILENT_EVERY !== 0)) continue
      this.#passOnTo(to)
    }
    this.#heard.clear()
  }

  #passOnTo(to: MemberIndex): void {
    const lacks = (kind: keyof DkgKinds): boolean => !this.#board.has(kind, to)
    const decided = (about: Subject): void => {
      const bytes = this.#decisions.get(about)
      if (bytes !== undefined) this.#board.send(to, bytes)
    }
    if (lacks('reveal')) {
      this.#board.passOn(to, 'join')
      this.#board.passOn(to, 'dealing')
      this.#board.passOn(to, 'checked')
      decided('roster')
      decided('transcript')
    }
    if (lacks('result')) this.#board.passOn(to, 'reveal')
  }
}
