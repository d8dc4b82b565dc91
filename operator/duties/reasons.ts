import { MISSED_DUTY_REASONS, type ReasonCode } from '#client/operator/missed-duties.ts'
import { OpenPoolsError } from '#common/errors.ts'

/** A stage of a duty has failed. `code` is the reason that logs and metrics report. */
export class DutyError extends OpenPoolsError<ReasonCode> {
  constructor(code: ReasonCode, detail?: string, options?: ErrorOptions) {
    super(
      code,
      detail === undefined ? MISSED_DUTY_REASONS[code].short : `${MISSED_DUTY_REASONS[code].short}: ${detail}`,
      {},
      options,
    )
  }
}

/** Returns the reason of a duty that ends while it waits for the signer. */
export const createSignerTimeoutError = (): DutyError =>
  new DutyError('SIGNER_REFUSED', 'the signer has not answered in time')
