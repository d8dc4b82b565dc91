import { MISSED_DUTY_REASONS, type ReasonCode } from '#client/operator/missed-duties.ts'
import { OpenPoolsError } from '#common/errors.ts'

/** A stage of a duty has failed. `code` is the reason that logs and metrics report. */
export class DutyError extends OpenPoolsError<ReasonCode> {
  constructor(code: ReasonCode, detail?: string, options?: ErrorOptions) {
    const { short } = MISSED_DUTY_REASONS[code]
    // The detail can be the message of another error with this code, which already begins with the reason.
    const text = detail ?? short
    super(code, text.startsWith(short) ? text : `${short}: ${text}`, {}, options)
  }
}

/** Returns the reason of a duty that ends while it waits for the signer. */
export const createSignerTimeoutError = (): DutyError =>
  new DutyError('SIGNER_REFUSED', 'the signer has not answered in time')
