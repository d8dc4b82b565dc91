/** The name under which /status counts each type of duty. */
export const DUTY_NAMES = {
  attestation: 'attestations',
  proposal: 'proposals',
  randao: 'randaoReveals',
  'sync-message': 'syncMessages',
  'sync-selection': 'syncSelections',
  'sync-contribution': 'syncContributions',
  selection: 'selections',
  aggregate: 'aggregates',
  payload: 'payloads',
  'payload-attestation': 'payloadAttestations',
  preferences: 'preferences',
} as const

export type DutyName = (typeof DUTY_NAMES)[keyof typeof DUTY_NAMES]
