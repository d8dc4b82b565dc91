import { OpenPoolsError } from '../../../client/errors.ts'
import type { ProducerKeys } from '../../core/ports/keys.ts'

type Part = 'operatorKey' | 'transactionSigner' | 'signingKey' | 'shares' | 'ceremony' | 'rotation'
type Calls<Names> = { readonly now: readonly Names[]; readonly later: readonly Names[] }

/**
 * All that a work process can ask for, by the parts of `ProducerKeys`. It waits for the answers of
 * `now`, and gets promises of the others.
 */
export const CALLS = {
  operatorKey: { now: ['signOnce', 'announce', 'recall'], later: ['settled'] },
  transactionSigner: { now: ['signTransaction'], later: [] },
  signingKey: { now: ['sign'], later: [] },
  shares: {
    now: ['learn', 'pools', 'checkAttestation', 'checkBlock', 'signAttestation', 'signBlock', 'signRoot', 'serveDeposits', 'signDeposit'],
    later: [],
  },
  ceremony: {
    now: ['begun'],
    later: ['begin', 'possession', 'deal', 'open', 'complain', 'check', 'reveal', 'sign', 'commit', 'erase'],
  },
  rotation: {
    now: ['presentPublicShares'],
    later: ['begin', 'possession', 'deal', 'open', 'complain', 'combine', 'sign', 'commit', 'pledge'],
  },
} as const satisfies { readonly [P in Part]: Calls<keyof ProducerKeys[P]> }

/** Calls about the signing records as a whole. */
export const RECORD_CALLS = ['isClockJumpSettled', 'noteHeartbeat', 'resume'] as const

/** The only call that a process may make while another one works. */
export const OPEN_CALL = 'shares.pools'

/** What a process learns when it connects. */
export type Greeting = {
  /** The 32-byte seed of the peer id. */
  readonly seed: Uint8Array
  readonly producers: readonly {
    readonly operator: ProducerKeys['operatorKey']['address']
    readonly signingKey: ProducerKeys['signingKey']['publicKey']
    readonly restoredIn: ProducerKeys['restoredIn']
  }[]
}

/** A call of a producer's keys, or of the signer itself if `producer` is absent. */
export type Request = { readonly id: number; readonly producer?: number; readonly call: string; readonly args: readonly unknown[] }
export type Failure = { readonly code: RemoteSignerError['code']; readonly message: string }
export type Answer = { readonly id: number; readonly result?: unknown; readonly failure?: Failure }

/**
 * Says why a work process got no answer from the signer process. An error of the signer itself
 * keeps its code.
 * - UNREACHABLE: the signer process does not answer
 * - WRONG_ACCESS_KEY: the file with the access key is not that of the signer process
 * - FENCED: another process has taken over the work
 * - BAD_REQUEST: the signer process does not know this call: run one release everywhere
 * - BAD_ANSWER: the answer of the signer process cannot be read: run one release everywhere
 * - CANNOT_LISTEN: the port is taken, or the address is not of this machine
 */
export class RemoteSignerError extends OpenPoolsError<
  'UNREACHABLE' | 'WRONG_ACCESS_KEY' | 'FENCED' | 'BAD_REQUEST' | 'BAD_ANSWER' | 'CANNOT_LISTEN'
> {}
