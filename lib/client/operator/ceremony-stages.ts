/**
 * The stages of a ceremony, in order. A ceremony is the distributed generation of a validator key, or its resharing to
 * the next cluster (docs/dkg.md). Logs, metrics and the status page use these names.
 */
export const CEREMONY_STAGES = [
  'join',
  'deal',
  'verify',
  'agree',
  'result',
  'participate',
  'publish',
  'confirm',
] as const
export type CeremonyStage = (typeof CEREMONY_STAGES)[number]
