import { computeThreshold } from '#client/rules/cluster.ts'
import type { Epoch, PublicKey } from '#common/ids.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { attemptIdFromHex } from '#operator/protocol/dkg/context.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { isAttemptOver } from '#operator/protocol/state/attempts.ts'
import { isCeremonyOver } from '#operator/protocol/state/terms.ts'
import type { Share } from '#operator/signer/keys/share-store.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { sha } from '../crypto.ts'
import { type CeremonyChain, type FullTerm, POOL } from '../keygen/chain.ts'
import type { RotationInvariants } from './invariants.ts'
import type { Node } from './node.ts'
import type { RotationPlan } from './plan.ts'

type Ended = {
  readonly nodes: readonly Node[]
  readonly chain: CeremonyChain
  readonly plan: RotationPlan
  readonly groupKey: PublicKey
}

/** Returns the share that a producer once had of a term. Shares of failed attempts do not count. */
const pastShare = ({ disk }: Pick<Node, 'disk'>, term: FullTerm): Share | undefined =>
  disk.past.shares.find(
    ({ info }) => info.drawId === term.drawId && hashPublicShares(info.publicShares) === term.publicSharesHash,
  )

/** Checks that each honest member of each cluster got its share. That holds if messages arrive in time. */
export function checkShares(invariants: RotationInvariants, { nodes, chain, plan }: Ended): void {
  for (const term of chain.finalized.terms) {
    for (const id of term.members) {
      const node = nodes[id - 1]
      if (plan.faults.has(id) || node === undefined || pastShare(node, term) !== undefined) continue
      invariants.addViolation('share', `honest producer ${id} has none of draw ${term.drawId}`)
    }
  }
}

/**
 * Checks that the last cluster's shares sign for the original key, and that no honest disk has anything of terms that
 * are over.
 */
export function checkDisks(invariants: RotationInvariants, { nodes, chain, plan, groupKey }: Ended): void {
  const { pool, terms } = chain.finalized
  const last = terms.at(-1)

  if (last === undefined) {
    invariants.addViolation('end', 'the pool is gone')
    return
  }

  const threshold = computeThreshold(plan.size)
  const message = sha('message') as Parameters<typeof verifySignature>[1]
  const partials = last.members.flatMap((id, at) => {
    const share = nodes[id - 1]?.disk.shares.get(`${POOL}/${last.drawId}`)
    return share === undefined ? [] : [{ index: at + 1, signature: signRootWith(share.secret, message) }]
  })
  const isSigned =
    partials.length >= threshold &&
    verifySignature(groupKey, message, combinePartials(partials.slice(-threshold), threshold))
  if (!isSigned)
    invariants.addViolation(
      'key',
      `the cluster of draw ${last.drawId} does not sign with the first key: ${partials.length} shares`,
    )

  const over = terms
    .filter((_, at) => (terms[at + 1]?.from ?? Infinity) <= chain.finalizedEpoch)
    .map(({ drawId }) => drawId)

  for (const { id, disk } of nodes) {
    // A node whose client is stuck to the end cannot know what is over.
    if (plan.faults.has(id) || chain.stuck.has(id)) continue

    const shown = pastShare({ disk }, last)
    if (shown !== undefined && disk.shares.get(`${POOL}/${last.drawId}`)?.info.attempt !== shown.info.attempt)
      invariants.addViolation('share', `producer ${id} has lost its share of draw ${last.drawId}`)

    for (const { info } of disk.shares.values()) {
      const isWipedOut = !terms.some(({ drawId }) => drawId === info.drawId) && isCeremonyOver(pool, info.drawId)
      if (over.includes(info.drawId) || isWipedOut)
        invariants.addViolation('erasure', `producer ${id} still has its share of draw ${info.drawId}`)
    }

    for (const [name] of disk.states) {
      const rotation = attemptIdFromHex(`0x${name}`)
      // A pledge stays as long as the share that it guards.
      const guards = [...disk.shares.values()].some(
        ({ info }) => info.drawId < rotation.drawId && rotation.drawId === last.drawId,
      )
      if (
        !guards &&
        isAttemptOver({ pool, epoch: chain.finalizedEpoch as Epoch }, rotation, plan.periods.attemptLength)
      )
        invariants.addViolation(
          'erasure',
          `producer ${id} still has its secrets of the rotation of draw ${rotation.drawId}`,
        )
    }
  }
}

/**
 * Checks that the shares of each term sign for the original key, and that a mix of two terms' shares does not. Also
 * checks that honest disks keep no share of a term that is over, and no join secret of the rotation that ended it.
 */
export function checkTerms(invariants: RotationInvariants, { nodes, chain, plan, groupKey }: Ended): void {
  const { terms } = chain.finalized
  const threshold = computeThreshold(plan.size)
  const message = sha('message of all terms') as Parameters<typeof verifySignature>[1]
  const listPartials = (term: FullTerm) =>
    nodes.flatMap((node) => {
      const share = pastShare(node, term)
      return share === undefined
        ? []
        : [{ index: share.info.memberIndex, signature: signRootWith(share.secret, message) }]
    })
  const signs = (partials: ReturnType<typeof listPartials>): boolean =>
    partials.length >= threshold && verifySignature(groupKey, message, combinePartials(partials, threshold))
  const erased = new Set<string>()

  for (const [at, term] of terms.entries()) {
    const next = terms[at + 1]
    const own = listPartials(term)
    if (!signs(own))
      invariants.addViolation('key', `shares of draw ${term.drawId} alone do not sign with the first key`)
    if (next === undefined) continue

    for (const foreign of listPartials(next)) {
      const mixed = [...own.filter(({ index }) => index !== foreign.index).slice(0, threshold - 1), foreign]
      if (signs(mixed))
        invariants.addViolation('mix', `shares of draws ${term.drawId} and ${next.drawId} sign together`)
    }

    if (next.from > chain.finalizedEpoch) continue

    for (const { disk } of nodes) {
      for (const { info, secret } of disk.past.shares)
        if (info.drawId === term.drawId) erased.add(bytesToHex(secret.toBytes()))
      for (const secret of disk.past.secrets.get(next.drawId) ?? []) erased.add(secret)
    }
  }

  for (const { id, disk } of nodes.filter((node) => !plan.faults.has(node.id))) {
    const states = [...disk.states.values()].map((state) => Buffer.from(state).toString('utf8'))
    const left = [...states, ...[...disk.shares.values()].map(({ secret }) => bytesToHex(secret.toBytes()))].join()
    for (const secret of erased)
      if (left.includes(secret))
        invariants.addViolation('erasure', `producer ${id} keeps a secret of a term that is over`)
  }
}
