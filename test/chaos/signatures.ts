/** An attestation or a block that a validator has signed. `content` tells two of them apart. */
export type SignedAttestation = {
  readonly validator: number
  readonly source: number
  readonly target: number
  readonly content: string
}
export type SignedBlock = { readonly validator: number; readonly slot: number; readonly content: string }

/**
 * Finds signatures for which Ethereum slashes a validator. It knows the rules of the specification
 * alone, and shares no code with operators.
 */
export class SignatureReader {
  readonly #attestations = new Map<number, Map<string, SignedAttestation>>()
  readonly #blocks = new Map<string, string>()
  readonly violations: string[] = []

  /** Different attestations and blocks so far. */
  get count(): number {
    return (
      this.#blocks.size + [...this.#attestations.values()].reduce((sum, attestations) => sum + attestations.size, 0)
    )
  }

  attestation(attestation: SignedAttestation): void {
    const earlier = this.#attestations.get(attestation.validator) ?? new Map<string, SignedAttestation>()
    this.#attestations.set(attestation.validator, earlier)
    if (earlier.has(attestation.content)) return

    for (const other of earlier.values()) {
      const isDouble = other.target === attestation.target
      const surrounds = (a: SignedAttestation, b: SignedAttestation): boolean =>
        a.source < b.source && b.target < a.target

      if (isDouble || surrounds(attestation, other) || surrounds(other, attestation)) {
        const spans = [other, attestation].map(({ source, target }) => `${source} to ${target}`).join(' and ')
        this.violations.push(`validator ${attestation.validator} signed two attestations, from epoch ${spans}`)
      }
    }

    earlier.set(attestation.content, attestation)
  }

  block({ validator, slot, content }: SignedBlock): void {
    const key = `${validator}/${slot}`
    const earlier = this.#blocks.get(key) ?? content
    this.#blocks.set(key, earlier)
    if (earlier !== content) this.violations.push(`validator ${validator} signed two blocks for slot ${slot}`)
  }
}
