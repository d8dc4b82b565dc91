/** Whose fault something is: that of this machine and its nodes, or that of other members of a cluster. */
export type Blame = 'machine' | 'cluster' | 'unknown'

/** Why duties are missed: whose fault it is, a short label for tables, and an explanation for the producer. */
export const MISSED_DUTY_REASONS = {
  LATE: {
    blame: 'machine',
    short: 'learned of it too late',
    long: 'The operator learned of the duty after its deadline: the beacon node did not report it in time, or this machine is overloaded. Late duties are dropped, never queued.',
  },
  NO_BEACON_DATA: {
    blame: 'machine',
    short: 'no data from the beacon node',
    long: 'The beacon node returned no attestation data or block for the slot, and no other member led the cluster to a decision.',
  },
  UNREADABLE_BLOCK: {
    blame: 'unknown',
    short: 'cannot decode a block',
    long: 'A block from the beacon node does not match the draft of Heze that this release supports. Either the node is faulty, or the fork needs a newer release.',
  },
  NO_RANDAO: {
    blame: 'cluster',
    short: 'no RANDAO reveal',
    long: 'Fewer than the threshold of members shared their part of the RANDAO reveal, without which no block can be built.',
  },
  NO_CONSENSUS: {
    blame: 'cluster',
    short: 'no decision in time',
    long: 'The cluster did not decide on a value before the deadline although a quorum was online. Members may be slow or see different chains.',
  },
  MEMBERS_SILENT: {
    blame: 'cluster',
    short: 'too few members responded',
    long: 'Fewer than a quorum of the cluster took part in consensus. Other members are down or unreachable from this node.',
  },
  VALUE_REFUSED: {
    blame: 'unknown',
    short: 'proposed values refused',
    long: 'This member refused to sign the proposed values because of a wrong duty, chain view or fee recipient.',
  },
  CHAIN_SPLIT: {
    blame: 'unknown',
    short: 'chain split',
    long: 'The members’ beacon nodes, or your own, are on different chains. An attestation for the wrong one could not be taken back without slashing, so the pool waits. See the runbook before you change anything.',
  },
  SIGNER_REFUSED: {
    blame: 'machine',
    short: 'signer refused',
    long: 'Slashing protection or the share store refused to sign, or the signer timed out. The log gives the cause.',
  },
  TOO_FEW_PARTIALS: {
    blame: 'cluster',
    short: 'too few partial signatures',
    long: 'The value was decided, but fewer than the threshold of valid partial signatures arrived before the deadline.',
  },
  DIFFERENT_BLOCKS: {
    blame: 'unknown',
    short: 'members signed different blocks',
    long: 'Too few members signed the block that this member chose. A leader’s offer reached only some in time, or their beacon nodes had different heads. The chain may have the block that the others signed.',
  },
  BROADCAST_REFUSED: {
    blame: 'machine',
    short: 'beacon node did not accept it',
    long: 'The signature was complete, but this member’s beacon node rejected it or was unreachable.',
  },
  AGGREGATE_REFUSED: {
    blame: 'unknown',
    short: 'aggregate refused as invalid',
    long: 'This member’s beacon node refused the aggregate or sync contribution that the cluster had agreed on. Another member may have proposed an invalid one. These duties earn no reward.',
  },
  SIGNED_LATE: {
    blame: 'unknown',
    short: 'signed too late to publish',
    long: 'The signature was complete only just before the deadline, so the beacon node had no time to respond. Some members are slow or not responding, or this machine is overloaded.',
  },
  NOT_PUBLISHED: {
    blame: 'cluster',
    short: 'its builder did not publish it',
    long: 'Only the member that built a block can publish it and its payload, and that member did not. The log line “block chosen” names the member.',
  },
  NOT_INCLUDED: {
    blame: 'unknown',
    short: 'published but not on chain',
    long: 'The duty was published, but no canonical block includes it. The network may be congested, or the block came late and was orphaned.',
  },
  INTERNAL: {
    blame: 'machine',
    short: 'unexpected error',
    long: 'This is a bug, and the log has the details. Please report it.',
  },
} as const satisfies Record<string, { readonly blame: Blame; readonly short: string; readonly long: string }>

export type ReasonCode = keyof typeof MISSED_DUTY_REASONS
