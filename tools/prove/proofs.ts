import { fileURLToPath } from 'node:url'
import { computeMaxFaulty, computeThreshold } from '#client/rules/cluster.ts'
import { TAKEOVER_DELAY } from '#client/rules/network-state.ts'
import { booksProof } from './books.ts'
import { BOOKS_FAULTS, SHARES_FAULTS } from './faults.ts'
import type { Proof } from './proof.ts'
import { sharesProof } from './shares.ts'
import { type Defines, type Model, spinProof } from './spin.ts'

const resolvePath = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url))
const cluster = (size: number): Defines => ({ N: size, T: computeThreshold(size), F: computeMaxFaulty(size) })

const MODELS: readonly Model[] = [
  {
    file: resolvePath('test/proofs/qbft.pml'),
    property: 'QBFT never decides two values',
    sizes: [
      { ...cluster(4), ROUNDS: 3 },
      { ...cluster(7), ROUNDS: 4, IN_ORDER: 1 },
    ],
  },
  {
    file: resolvePath('test/proofs/takeover.pml'),
    property: 'only one cluster signs for an epoch, across rotations, reorganizations and restores',
    sizes: [{ ...cluster(4), TAKEOVER_DELAY }],
  },
  {
    file: resolvePath('test/proofs/slashing.pml'),
    property: 'no slashable pair gets t signatures, even if agreement fails altogether',
    sizes: [cluster(4), cluster(7)],
  },
]

/** All proofs, in the order in which they run. Another prover adds its own here. */
export const PROOFS: readonly Proof[] = [
  ...MODELS.map((model) => spinProof(model, resolvePath('cache/prove'))),
  sharesProof(SHARES_FAULTS),
  booksProof(BOOKS_FAULTS, resolvePath('cache/prove')),
]
