import type { AttestationDataValue } from '#ethereum/ports/beacon.ts'
import { isCanonical } from '#ethereum/spec/canonical.ts'
import type { BeaconNodeClient } from '../node.ts'

export type NodeAttestation = { readonly node: BeaconNodeClient; readonly attestation: AttestationDataValue }

/**
 * A node's status in a chain split: `outvoted` if the majority is on another chain, `tied` if no chain has a majority.
 */
export type SplitStatus = 'outvoted' | 'tied'

export type Majority = {
  /** The answers with the source and target that won. None in a tie. */
  readonly winners: readonly NodeAttestation[]
  /** The nodes that do not back the winners, or all nodes in a tie. A node that only lags behind is not listed. */
  readonly losers: readonly BeaconNodeClient[]
}

/** Groups the responses by source and target checkpoint. */
export function groupByCheckpoints(answers: readonly NodeAttestation[]): readonly (readonly NodeAttestation[])[] {
  const getGroupKey = ({ attestation: { source, target } }: NodeAttestation): string =>
    [source.epoch, source.root, target.root].join()
  return [...Map.groupBy(answers, getGroupKey).values()]
}

/**
 * Finds the chain that more than half of the nodes are on (docs/decisions/0042-chain-splits.md). A node that merely
 * lags supports every chain that contains its head. If that cannot be confirmed within `timeoutMs`, the node is taken
 * to be on another chain. No request is sent if all nodes agree.
 */
export async function findMajority(answers: readonly NodeAttestation[], timeoutMs: number): Promise<Majority> {
  const groups = groupByCheckpoints(answers)
  const signal = AbortSignal.timeout(timeoutMs)

  const isOnChainOf = async (group: readonly NodeAttestation[], answer: NodeAttestation): Promise<boolean> => {
    if (group.includes(answer)) return true

    const head = answer.attestation.beaconBlockRoot
    // The same head with other checkpoints is a disagreement, which lagging cannot explain.
    if (group.some(({ attestation }) => attestation.beaconBlockRoot === head)) return false

    const checks = group.map(({ node }) => isCanonical(node, head, signal).catch(() => false))
    return (await Promise.all(checks)).includes(true)
  }

  const chains = await Promise.all(
    groups.map(async (group) => {
      const found = await Promise.all(answers.map((answer) => isOnChainOf(group, answer)))
      return { group, backers: answers.filter((_, at) => found[at]) }
    }),
  )
  const [leading, runnerUp] = chains.toSorted((a, b) => b.backers.length - a.backers.length)
  const hasWon =
    leading !== undefined &&
    2 * leading.backers.length > answers.length &&
    leading.backers.length > (runnerUp?.backers.length ?? 0)
  const losers = answers.filter((answer) => !hasWon || !leading.backers.includes(answer)).map(({ node }) => node)
  return { winners: hasWon ? leading.group : [], losers }
}
