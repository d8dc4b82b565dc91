import type { SignedCeremonyStatement } from '../../protocol/messages/ceremony-codec.ts'
import type { EndorsementKinds } from '../run.ts'

export type StatementOf<K extends SignedCeremonyStatement['kind']> = Extract<SignedCeremonyStatement, { kind: K }>

/** The statements on the board of a key generation. */
export type DkgKinds = { readonly [K in SignedCeremonyStatement['kind']]: StatementOf<K> } & EndorsementKinds
