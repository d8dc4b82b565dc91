import type { Hex, MemberIndex } from '../../../client/ids.ts'
import type { Candidate } from './session.ts'

type JoinKeys = readonly (Hex | null)[]

export type SelectionInput = {
  readonly presentThreshold: number
  readonly threshold: number
  /** Join keys of the next members, by number. */
  readonly joinKeys: JoinKeys
  /** Next members that joined in time for every dealer that waits for them. */
  readonly prompt: ReadonlySet<MemberIndex>
  readonly candidates: readonly Candidate[]
}

/** Returns the next members that all of these dealings serve. */
export function servedBy(joinKeys: JoinKeys, candidates: readonly Candidate[]): ReadonlySet<MemberIndex> {
  const isServed = (key: Hex | null, at: number): boolean => key !== null && candidates.every(({ dealing }) => dealing.joinKeys[at] === key)
  return new Set(joinKeys.flatMap((key, at) => (isServed(key, at) ? [(at + 1) as MemberIndex] : [])))
}

/**
 * Returns the t dealings that this member would choose, in the order of their dealers. Undefined if
 * too few serve t members. Prefers dealings that serve all prompt members. Then prefers dealings
 * that leave out only members whom many dealers leave out. Such members were probably late.
 */
export function chooseDealings(choosing: SelectionInput): readonly Candidate[] | undefined {
  const { presentThreshold, threshold, joinKeys, prompt, candidates } = choosing
  const served = candidates.map((one) => servedBy(joinKeys, [one]))
  const dealersTo = (member: MemberIndex): number => served.filter((members) => members.has(member)).length
  const weigh = (members: readonly MemberIndex[]): number => members.reduce((sum, member) => sum + dealersTo(member), 0)
  const chosen = candidates
    .map((one, at) => {
      const members = [...(served[at] ?? [])]
      return { one, toPrompt: weigh(members.filter((member) => prompt.has(member))), toAll: weigh(members) }
    })
    .toSorted((a, b) => b.toPrompt - a.toPrompt || b.toAll - a.toAll || a.one.dealing.dealer - b.one.dealing.dealer)
    .slice(0, presentThreshold)
    .map(({ one }) => one)
    .toSorted((a, b) => a.dealing.dealer - b.dealing.dealer)
  return chosen.length === presentThreshold && servedBy(joinKeys, chosen).size >= threshold ? chosen : undefined
}
