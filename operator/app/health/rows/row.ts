import type { Finding, Stopped } from '#client/operator/status.ts'
import { formatIds } from '#common/text.ts'
import type { Facts } from '../facts.ts'

/** One case of a row: its cause, and whatever it knows better than the row. */
export type Case =
  | string
  | (Pick<Finding, 'cause'> &
      Partial<Pick<Finding, 'title' | 'advice' | 'blame' | 'producerId'>> & {
        /** It is a fault of a node that is not in use, so nothing else follows from it. */
        readonly isAboutFallback?: boolean
      })

export type Row = Pick<Finding, 'subject' | 'title' | 'blame' | 'stops' | 'advice'> & {
  readonly meaning: string
  /** Nothing is known to be broken, but the operator has not seen this part work. */
  readonly isUnproven?: true
  /** It is critical although it stops nothing. */
  readonly isCritical?: true
  /** It is about members that are not heard, so full relays can be its cause. */
  readonly isAboutSilence?: true
  /** It is logged when it appears, because nothing else in the log would tell the producer. */
  readonly isLogged?: true
  readonly find: (facts: Facts) => readonly Case[] | Case | undefined | false
}

export const NOTHING: readonly Stopped[] = []
export const READINESS: readonly Stopped[] = ['readiness']
/** Only for causes that are known to be local. Otherwise other members could keep a producer from being drawn. */
export const CHECK_INS: readonly Stopped[] = ['readiness', 'check-ins']
/** Only for causes that a standby need not share. It has the same signer, and a flood would follow it. */
export const LEASE: readonly Stopped[] = ['readiness', 'check-ins', 'lease']

export const MAX_LISTED = 3
export const namePools = (pools: readonly { readonly poolId: number }[]): string =>
  formatIds(
    'pool',
    pools.map(({ poolId }) => poolId),
    MAX_LISTED,
  )
export const seeRunbook = (section: string): string => `See "${section}" in docs/runbooks.md`
