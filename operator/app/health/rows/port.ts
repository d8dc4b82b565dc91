// The findings about the registered port.

import { describeReachability } from '../limits.ts'
import { NOTHING, type Row } from './row.ts'

export const PORT_ROWS = {
  PORT_CLOSED: {
    title: 'the port is closed',
    blame: 'machine',
    subject: 'port',
    stops: NOTHING,
    meaning: 'Most operators that dialed the registered port could not reach it.',
    advice: 'open the port in the firewall',
    find: ({ reached }) => {
      const { found, advice } = reached ? describeReachability(reached) : {}
      return advice !== undefined && { cause: `the port is ${found}`, advice }
    },
  },
  PORT_UNPROVEN: {
    title: 'the port has not been tested yet',
    blame: 'unknown',
    subject: 'port',
    stops: NOTHING,
    isUnproven: true,
    meaning: 'No other operator has dialed the registered port yet.',
    advice: 'if this persists, open the port in the firewall and forward it on the router',
    find: ({ reached }) => reached === null && 'no other operator has dialed the port yet',
  },
} as const satisfies Readonly<Record<string, Row>>
