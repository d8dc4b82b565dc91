// Commands import only the types of this file, so the declarations cost them no time.
import { DEPLOYER_OUTPUTS } from './deployer.ts'
import type { ValueOf, WithoutExtras } from './fields.ts'
import { HISTORY } from './history.ts'
import { PRODUCER_OUTPUTS } from './producer.ts'
import { STAKER_OUTPUTS } from './staker.ts'
import { STATUS } from './status.ts'
import type { PRINTED_TRANSACTION } from './transaction.ts'

/** What each command prints with --json, by its full name. */
export const JSON_OUTPUTS = {
  ...STAKER_OUTPUTS,
  history: HISTORY,
  ...PRODUCER_OUTPUTS,
  status: STATUS,
  ...DEPLOYER_OUTPUTS,
}

export type CommandName = keyof typeof JSON_OUTPUTS
export type Output<Name extends CommandName> = ValueOf<(typeof JSON_OUTPUTS)[Name]>
export type PrintedTransaction = ValueOf<typeof PRINTED_TRANSACTION>

/** Accepts `Data` only if it has exactly the fields of `Declared`. */
export type Exactly<Data, Declared> = Data & NoInfer<Declared & WithoutExtras<Data, Declared>>
