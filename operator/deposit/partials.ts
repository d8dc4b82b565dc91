import type { BlsSignature, MemberIndex, Root } from '#common/ids.ts'
import { raceAbort } from '#common/time.ts'
import { combineChecked, type SharedKey, type ThresholdScheme } from '../protocol/bls/combine-checked.ts'
import type { DepositMessage } from '../protocol/messages/deposit.ts'

/**
 * Collects the members' partial signatures of one pool's deposit. The signing root changes with every block, and a peer
 * may see a block and sign for it before this node does. So each member's latest message is kept until `combine` asks
 * for its root. Within one `combine` call only a member's first signature counts, so a Byzantine member can cause at
 * most one failed combination.
 */
export class DepositPartials {
  readonly #scheme: ThresholdScheme
  readonly #onCulprit: (member: MemberIndex) => void
  readonly #latest = new Map<MemberIndex, DepositMessage>()
  #signers: readonly MemberIndex[] = []
  /** Resumes the `combine` call that is waiting for partial signatures. */
  #onMessage: (() => void) | undefined

  constructor(scheme: ThresholdScheme, onCulprit: (member: MemberIndex) => void) {
    this.#scheme = scheme
    this.#onCulprit = onCulprit
  }

  receive(from: MemberIndex, message: DepositMessage): void {
    this.#latest.set(from, message)
    this.#onMessage?.()
  }

  /** Returns the members that have signed the root of the last `combine` call, without those known to have forged. */
  listSigners(): readonly MemberIndex[] {
    return this.#signers
  }

  /**
   * Resolves with the verified signature of a root.
   * @throws The signal's reason if it aborts first.
   */
  async combine(key: SharedKey, root: Root, signal: AbortSignal): Promise<BlsSignature> {
    const { promise, resolve } = Promise.withResolvers<BlsSignature>()
    /** Each member's first partial signature for this root. Undefined once it has turned out to be invalid. */
    const received = new Map<MemberIndex, DepositMessage['signature'] | undefined>()

    const tryCombine = (): void => {
      const fresh = [...this.#latest].filter(([member, message]) => message.root === root && !received.has(member))
      if (fresh.length === 0) return
      for (const [member, { signature }] of fresh) received.set(member, signature)

      const usable = [...received].flatMap(([index, signature]) =>
        signature === undefined ? [] : [{ index, signature }],
      )
      const { signature, culprits } = combineChecked(this.#scheme, key, root, usable)

      for (const member of culprits) {
        received.set(member, undefined)
        this.#onCulprit(member)
      }

      this.#signers = usable.map(({ index }) => index).filter((index) => !culprits.includes(index))
      if (signature === undefined) return
      this.#onMessage = undefined
      resolve(signature)
    }

    this.#onMessage = tryCombine
    tryCombine()

    try {
      return await raceAbort(promise, signal)
    } finally {
      if (this.#onMessage === tryCombine) this.#onMessage = undefined
    }
  }
}
