import type { Address } from '#common/ids.ts'
import { getProducerDir, listProducerDirs, listProducerGaps } from '#operator/app/producer-dirs.ts'
import { readPublicKeys } from '#operator/signer/open.ts'

/** The producers that an export or import has covered, and the folder numbers for which it has found no keys. */
export type Coverage = {
  readonly producers: readonly { readonly dir: string; readonly operator: Address }[]
  readonly gaps: ReturnType<typeof listProducerGaps>
}

/** @throws KeyFileError */
export const readCoverage = (dataDir: string): Coverage => ({
  producers: listProducerDirs(dataDir).map((dir) => ({ dir, operator: readPublicKeys(dir).operatorAddress })),
  gaps: listProducerGaps(dataDir),
})

export function formatCoverage({ producers, gaps }: Coverage, dataDir: string): readonly string[] {
  const missing = gaps.map(([first, last]) => `${getProducerDir(dataDir, first)}${last > first ? ` to ${last}` : ''}`)
  return [
    `This covers ${producers.length === 1 ? 'one producer' : `${producers.length} producers`}:`,
    ...producers.map(({ dir, operator }) => `  ${operator}  ${dir}`),
    ...missing.map((dirs) => `Not covered: there are no keys in ${dirs}. See "Other cases" in docs/producers.md.`),
  ]
}
