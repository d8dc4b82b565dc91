import { leave, type Operator } from '../operators.ts'
import { watchedOf } from '../report/addresses.ts'
import type { Departure, PoolFacts, Stage, WithPools } from '../world.ts'

/**
 * Returns the operator that leaves, and how many seats it has. These are the fewest, so that the
 * killed operator can be another. The one that people watch stays.
 */
export function leaverOf({
  operators,
  pools,
}: {
  readonly operators: readonly Operator[]
  readonly pools: readonly Pick<PoolFacts, 'members'>[]
}): { readonly leaver: Operator; readonly held: number } {
  const [first] = operators
    .filter((operator) => operator !== watchedOf(operators))
    .map((leaver) => ({ leaver, held: pools.filter(({ members }) => members.includes(leaver.producerId)).length }))
    .filter(({ held }) => held > 0)
    .toSorted((a, b) => a.held - b.held)
  if (first === undefined) throw new Error('expected an operator with a seat, found none')
  return first
}

/**
 * A block producer leaves. Its seats rotate to others while duties go on and another operator is
 * killed.
 */
export const departureStage: Stage<WithPools, Departure> = {
  name: 'a block producer leaves',
  seconds: 90,
  async run(world) {
    const { leaver, held } = leaverOf(world)
    await leave(leaver, world.network, world.processes)
    return { added: { leaver }, summary: `${leaver.name} leaves; it has ${held} ${held === 1 ? 'seat' : 'seats'}` }
  },
}
