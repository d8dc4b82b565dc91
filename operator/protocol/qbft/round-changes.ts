import type { MemberIndex, Root } from '#common/ids.ts'
import type { SignedStatement } from './types.ts'

export type RoundChange = {
  readonly signed: SignedStatement
  readonly prepares: readonly SignedStatement[]
  readonly value: Uint8Array | undefined
}

/** Keeps the latest round change of each member. */
export class RoundChanges {
  readonly #latest = new Map<MemberIndex, RoundChange>()

  get(member: MemberIndex): RoundChange | undefined {
    return this.#latest.get(member)
  }

  set(change: RoundChange): void {
    this.#latest.set(change.signed.sender, change)
  }

  listForRound(round: number): readonly RoundChange[] {
    return [...this.#latest.values()].filter(({ signed }) => signed.round === round)
  }

  /** Returns how many members have sent a round change for this round or a later one. */
  countAtOrAfter(round: number): number {
    return [...this.#latest.values()].filter(({ signed }) => signed.round >= round).length
  }

  /** Returns the highest round after `round` that more than `members` members have reached. */
  findRoundReachedByMoreThan(members: number, round: number): number | undefined {
    const later = [...this.#latest.values()]
      .map(({ signed }) => signed.round)
      .filter((memberRound) => memberRound > round)
    return later.sort((a, b) => b - a)[members]
  }

  /** Returns the value with this root, if a round change has it. */
  findValue(root: Root): Uint8Array | undefined {
    return [...this.#latest.values()].find(({ signed, value }) => signed.preparedValue === root && value !== undefined)
      ?.value
  }

  clear(): void {
    this.#latest.clear()
  }
}
