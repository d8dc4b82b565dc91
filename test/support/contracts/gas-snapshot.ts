import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'

const FILE = 'lib/client/economics/measured-gas.json'
type Figures = Readonly<Record<string, number>>

/** Compares figures with those in the repository, or writes them there when UPDATE_GAS is set. */
export class GasSnapshot {
  readonly #measured: Record<string, number> = {}

  /** Compares a figure to the unit. */
  check(name: string, figure: number | bigint): void {
    this.#measured[name] = Number(figure)
    if (process.env.UPDATE_GAS !== undefined) return
    assert.equal(
      Number(figure),
      this.#readSaved()[name],
      `gas of "${name}" changed; when that is meant: npm run tool -- gas --update`,
    )
  }

  /** Writes what was measured, when it is to be kept. */
  save(): void {
    if (process.env.UPDATE_GAS === undefined) return

    const figures = Object.entries({ ...this.#readSaved(), ...this.#measured }).sort(([a], [b]) => (a < b ? -1 : 1))
    writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(figures), null, 2)}\n`)
  }

  #readSaved(): Figures {
    return existsSync(FILE) ? (JSON.parse(readFileSync(FILE, 'utf8')) as Figures) : {}
  }
}
