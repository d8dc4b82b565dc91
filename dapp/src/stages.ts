import type { PoolStage } from '#client/rules/stages.ts'

/** The stages of a pool in order, each with its name and description on the page. */
export const STAGES: readonly (readonly [stage: PoolStage, name: string, note: string])[] = [
  [
    'requested',
    'Generating its key',
    'Its ETH is allocated. A cluster generates its key by DKG, so that no one holds all of it.',
  ],
  ['deposited', 'In the entry queue', 'Its deposit is waiting in Ethereum’s queue, and earns nothing.'],
  ['indexed', 'Validating', 'Its validator exists, and earns rewards once it is active.'],
  ['exiting', 'In the exit queue', 'It keeps validating until its exit epoch.'],
  ['stopped', 'Stopped', 'It no longer validates, and its remaining ETH is coming back.'],
  ['closed', 'Closed', 'Nothing is left in it.'],
  ['expired', 'Expired', 'It did not deposit in time. Its ETH is free again.'],
]

export const getStageName = (stage: PoolStage): string =>
  STAGES.find(([candidate]) => candidate === stage)?.[1] ?? stage
