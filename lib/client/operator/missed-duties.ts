/** Why duties are missed: a short label for tables, and an explanation for the producer. */
export const MISSED_DUTY_REASONS = {
  LATE: {
    short: 'known too late',
    long: 'The duty became known after its deadline: the beacon node did not tell it in time, or this machine is overloaded. Late duties are dropped, never queued.',
  },
  NO_BEACON_DATA: {
    short: 'beacon node gave no data',
    long: 'The beacon node gave no attestation data or block for the slot, and no other member led the cluster to a decision.',
  },
  NO_RANDAO: {
    short: 'no RANDAO reveal',
    long: 'Fewer than the threshold of members shared their part of the RANDAO reveal, without which no block can be built.',
  },
  NO_CONSENSUS: {
    short: 'no decision in time',
    long: 'The cluster did not decide on a value before the deadline although a quorum was heard. Members may be slow or see different chains.',
  },
  MEMBERS_SILENT: {
    short: 'too few members heard',
    long: 'Fewer than a quorum of the cluster took part in consensus. Other members are down or not reachable from this node.',
  },
  VALUE_REFUSED: {
    short: 'proposed values refused',
    long: 'Values were proposed that this member would not sign: wrong duty, other chain view or fee recipient.',
  },
  CHAIN_SPLIT: {
    short: 'chain split',
    long: 'The members’ beacon nodes, or your own, are on different chains. An attestation for the wrong one could not be taken back without slashing, so the pool waits. See the runbook before you change anything.',
  },
  SIGNER_REFUSED: {
    short: 'signer refused',
    long: 'Slashing protection or the share store refused to sign, or the signer did not answer in time. The log names the cause.',
  },
  TOO_FEW_PARTIALS: {
    short: 'too few partial signatures',
    long: 'The value was decided, but fewer than the threshold of valid partial signatures arrived before the deadline.',
  },
  DIFFERENT_BLOCKS: {
    short: 'members signed different blocks',
    long: 'Too few members signed the block that this member chose. A leader’s offer reached only some in time, or their beacon nodes had different heads. The chain may have the block that the others signed.',
  },
  BROADCAST_REFUSED: {
    short: 'beacon node did not take it',
    long: 'The signature was complete, but this member’s beacon node refused or could not be reached to publish it. A block is published by the member that has built it: the log line “block chosen” names that member.',
  },
  NOT_INCLUDED: {
    short: 'published but not on chain',
    long: 'The duty was published, but no canonical block includes it. The network may be congested, or the block came late and was orphaned.',
  },
  INTERNAL: {
    short: 'unexpected error',
    long: 'An error that should not happen; the log has it. Please report it.',
  },
} as const

export type ReasonCode = keyof typeof MISSED_DUTY_REASONS
