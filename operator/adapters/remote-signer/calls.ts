import { OpenPoolsError } from '../../../client/errors.ts'
import type { Milliseconds } from '../../../client/ids.ts'
import { bytes, optional, type Shape } from '../../../ethereum/core/shapes.ts'
import type { ProducerKeys } from '../../core/ports/keys.ts'
import * as is from './arguments.ts'

/** How a function is called over the wire: whether the caller waits, and what it may send. */
export type Call<Args extends readonly unknown[] = readonly unknown[]> = {
  readonly isAwaited: boolean
  readonly shapes: { readonly [At in keyof Args]: Shape<Args[At]> }
}
/** The caller's thread waits for the answer. */
const now = <Args extends readonly unknown[]>(...shapes: Call<Args>['shapes']): Call<Args> => ({ isAwaited: true, shapes })
/** The caller gets a promise. */
const later = <Args extends readonly unknown[]>(...shapes: Call<Args>['shapes']): Call<Args> => ({ isAwaited: false, shapes })

/** A call for each function of a port, with the types of its parameters. */
type CallsOf<Port> = {
  readonly [Name in keyof Port as Port[Name] extends (...args: never) => unknown ? Exclude<Name, 'together'> : never]: Port[Name] extends (
    ...args: infer Args
  ) => unknown
    ? Call<Args>
    : never
}
type Part = 'operatorKey' | 'transactionSigner' | 'shares' | 'ceremony' | 'rotation'

/**
 * All that an operator can ask for, by the parts of `ProducerKeys`. The signer runs nothing that is
 * not here, and gives each function only the checked copies of its arguments. A new function of a
 * port needs one line: the compiler asks for it.
 */
export const CALLS = {
  operatorKey: {
    sign: now(is.operatorMessage, optional(bytes(1 << 22))),
    announce: now(is.scope),
    recall: now(is.onceInstance),
    settled: later(),
  },
  transactionSigner: {
    signTransaction: now(is.transaction),
  },
  shares: {
    look: later(),
    pools: now(),
    check: now(is.duty),
    sign: now(is.duty),
    signDeposit: now(is.deposit),
  },
  ceremony: {
    begin: later(is.attempt),
    possession: later(is.attempt),
    deal: later(is.attempt, is.joinKeys, is.signatures),
    open: later(is.attempt, is.dealing, is.ecdsa),
    complain: later(is.attempt, is.dealing, is.dealerProofs),
    check: later(is.attempt, is.hashes),
    reveal: later(is.attempt, is.hashes),
    commit: later(is.attempt, is.dealingsByPlace, is.reveals),
    endorse: later(is.attempt, is.result, is.holders),
  },
  rotation: {
    begin: later(is.rotationView),
    possession: later(is.rotationView, is.member),
    presentPublicShares: now(is.rotationView),
    deal: later(is.rotationContext, is.joinKeys, is.signatures),
    open: later(is.rotationContext, is.dealing, is.ecdsa),
    complain: later(is.rotationContext, is.dealing, is.dealerProofs),
    commit: later(is.rotationContext, is.dealings),
  },
  /** The functions of `ProducerKeys` itself, about the signing records as a whole. */
  records: {
    isClockJumpSettled: now(),
    noteHeartbeat: now(is.slot),
    resume: now(is.scope, is.expected),
  },
} satisfies { readonly [P in Part]: CallsOf<ProducerKeys[P]> } & { readonly records: CallsOf<ProducerKeys> }

/** What the signer tells of the backups of its data folder. Each process may ask. */
export type Backups = {
  /** The time of the last backup, or 0. */
  readonly backedUpAt: Milliseconds
  /** Shares that are newer than the last backup. */
  readonly sharesWithoutBackup: number
}

/** The only call of `CALLS` that a process may make while another one works. */
export const OPEN_CALL = 'shares.pools'

/** What the signer says first on each connection, as the answer with the id 0. */
export type Greeting = {
  /** The 32-byte seed of the peer id. */
  readonly seed: Uint8Array
  readonly producers: readonly {
    /** The number of the producer's folder, from 1. */
    readonly number: number
    readonly operator: ProducerKeys['operatorKey']['address']
    readonly signingKey: ProducerKeys['signingKey']['publicKey']
    readonly restoredIn: ProducerKeys['restoredIn']
  }[]
  /** Why producers of the folder are left out, and what to do: a sentence for each. */
  readonly lost: readonly string[]
}

/** A call of a producer's keys, or of the signer itself if `producer` is absent. */
export type Request = { readonly id: number; readonly producer?: number; readonly call: string; readonly args: readonly unknown[] }
export type Failure = { readonly code: string; readonly message: string }
export type Answer = { readonly id: number; readonly result?: unknown; readonly failure?: Failure }

/**
 * Says why an operator got no answer from the signer process. An error of the signer itself keeps
 * its code.
 * - UNREACHABLE: the signer process does not answer
 * - WRONG_ACCESS_KEY: the file with the access key is not that of the signer process
 * - FENCED: another process has taken over the work
 * - BAD_REQUEST: the signer process does not know this call: run one release everywhere
 * - BAD_ANSWER: the answer of the signer process cannot be read: run one release everywhere
 * - CALL_FAILED: the signer met an error that it does not foresee. Its log has the reason
 * - CANNOT_LISTEN: the port is taken, or the address is not of this machine
 */
export class RemoteSignerError extends OpenPoolsError<
  'UNREACHABLE' | 'WRONG_ACCESS_KEY' | 'FENCED' | 'BAD_REQUEST' | 'BAD_ANSWER' | 'CALL_FAILED' | 'CANNOT_LISTEN'
> {}
