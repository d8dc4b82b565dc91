/** One run of a prover. */
export type Check = {
  readonly name: string
  /**
   * Returns what the run has shown.
   * @throws Error that tells what to do next if it fails.
   */
  run(): string
}

/** A property, with the runs that prove it and the runs that must find its planted faults. */
export type Proof = {
  readonly name: string
  readonly property: string
  /** Returns how to install the prover. Undefined if it is there. */
  missing(): string | undefined
  checks(): readonly Check[]
}
