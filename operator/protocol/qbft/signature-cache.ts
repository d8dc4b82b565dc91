import type { EcdsaSignature } from '#common/ids.ts'
import type { QbftSettings, SignedStatement } from './types.ts'
import { MAX_ROUND } from './types.ts'

/** Verifies each signature once, however many certificates contain it. */
export class SignatureCache {
  readonly #settings: Pick<QbftSettings, 'size' | 'verify'>
  readonly #verified = new Map<EcdsaSignature, SignedStatement>()

  constructor(settings: Pick<QbftSettings, 'size' | 'verify'>) {
    this.#settings = settings
  }

  readonly check = (signed: SignedStatement): boolean => {
    const { size, verify } = this.#settings
    if (signed.sender < 1 || signed.sender > size) return false

    const cached = this.#verified.get(signed.signature)
    if (cached !== undefined && isIdentical(cached, signed)) return true
    if (!verify(signed)) return false
    // Bounds memory. An honest member signs at most three statements in a round, so only a flood reaches this limit.
    if (this.#verified.size >= 4 * MAX_ROUND * size) this.#verified.clear()
    this.#verified.set(signed.signature, signed)
    return true
  }

  clear(): void {
    this.#verified.clear()
  }
}

function isIdentical(a: SignedStatement, b: SignedStatement): boolean {
  return a.sender === b.sender && a.type === b.type && a.round === b.round && isSameStatement(a, b)
}

/** Returns whether two statements have the same content. Assumes equal sender, type and round. */
export function isSameStatement(a: SignedStatement, b: SignedStatement): boolean {
  return a.value === b.value && a.preparedRound === b.preparedRound && a.preparedValue === b.preparedValue
}
