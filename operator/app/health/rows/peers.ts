// The findings about the connections to other operators.

import { hasEndpoint, tryParsePeerAddress } from '#operator/adapters/p2p/identity.ts'
import { type Facts, listOthers } from '../facts.ts'
import { type Case, CHECK_INS, MAX_LISTED, type Row } from './row.ts'

/** For this long it is normal to have no relay or peer, for example after a start or a change of address. */
const CONNECT_MS = 30_000

export const PEER_ROWS = {
  SEEKING_RELAY: {
    title: 'no relay yet',
    blame: 'unknown',
    subject: 'peers',
    stops: CHECK_INS,
    isUnproven: true,
    meaning: 'The operator has no open port, and has been without a relay for less than 30 seconds.',
    advice: 'wait a moment',
    find: ({ isolation }) =>
      isolation?.needsRelay && isolation.ms < CONNECT_MS && 'the operator is looking for a relay',
  },
  SEEKING_PEERS: {
    title: 'no peers yet',
    blame: 'unknown',
    subject: 'peers',
    stops: ['check-ins'],
    isUnproven: true,
    meaning: 'The operator has an open port, and has been without a connection for less than 30 seconds.',
    advice: 'wait a moment',
    find: ({ isolation }) =>
      isolation?.needsRelay === false && isolation.ms < CONNECT_MS && 'the operator is looking for peers',
  },
  NO_RELAY: {
    title: 'this operator has no relay',
    blame: 'unknown',
    subject: 'peers',
    stops: CHECK_INS,
    meaning: 'This operator has no open port, and no other operator is relaying for it.',
    advice: 'if this machine has IPv4 internet access, contact those producers, or open a port and set --address',
    find: (facts) => facts.isolation?.needsRelay && describeIsolation(facts, 'no member can reach this operator'),
  },
  NO_PEERS: {
    title: 'this operator has no peers',
    blame: 'unknown',
    subject: 'peers',
    stops: CHECK_INS,
    meaning: 'The network has other operators, but none is connected.',
    advice: 'check the firewall, and that this machine has IPv4 internet access',
    find: (facts) =>
      facts.isolation?.needsRelay === false && describeIsolation(facts, 'no other operator is connected'),
  },
} as const satisfies Readonly<Record<string, Row>>

function describeIsolation(facts: Facts, problem: string): Case | undefined {
  const { isolation } = facts
  if (isolation === undefined || isolation.ms < CONNECT_MS) return undefined
  if (!isolation.hasIpv4)
    return {
      cause: `${problem}, and this machine has no IPv4 address`,
      advice: 'give this machine IPv4 access, which operators require',
    }

  const silent = listOthers(facts).flatMap((producer) =>
    tryParsePeerAddress(producer)
      .filter(hasEndpoint)
      .map(({ address }) => `producer ${producer.id} at ${String(address).split('/p2p/')[0]}`),
  )
  if (silent.length === 0) return `${problem}, and no other known producer has an open port`

  // A full relay hangs up, which looks the same from here.
  const relays = `${silent.slice(0, MAX_LISTED).join(', ')}${silent.length > MAX_LISTED ? ' and others' : ''}`
  return `${problem}, and all known relays are unreachable or full: ${relays}`
}
