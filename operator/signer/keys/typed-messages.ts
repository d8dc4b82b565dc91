import type { EcdsaSignature, Root } from '../../../client/ids.ts'
import type { AttemptName } from '../../core/ports/ceremony.ts'
import type { OperatorMessage } from '../../core/ports/operator-messages.ts'
import type { OperatorKey } from '../../core/ports/signer.ts'
import { domainSeparatorOf } from '../../protocol/messages/eip712.ts'
import { digestOf, placeOf } from '../../protocol/messages/operator-messages.ts'
import type { SignerDeployment } from '../chain/port.ts'
import { GateError } from '../errors.ts'
import type { GatedKey } from './operator-key.ts'

/** The contract whose domain each kind of message has. */
const JUDGES = { qbft: 'ceremonies', Attendance: 'payroll', SeenAttendance: 'payroll', CheckIn: 'producers' } as const

/**
 * Returns the operator key as an operator may ask for it. It computes each digest itself, for this
 * deployment alone. In a ceremony it signs only what this signer has made. So other signers can
 * trust its joins and dealings, and `DkgDisputes` finds nothing to charge.
 */
export function typedOperatorKey(
  { signOnce, ...key }: GatedKey,
  sources: {
    readonly deployment: () => SignerDeployment | undefined
    readonly hasMade: (attempt: AttemptName, digest: Root) => boolean
  },
): OperatorKey {
  function isOwn(message: OperatorMessage, digest: Root): boolean {
    if (message.kind === 'ceremony' || message.kind === 'complaint') return sources.hasMade(message.context, digest)
    const deployment = sources.deployment()
    if (deployment === undefined) return false
    return (
      message.domainSeparator === domainSeparatorOf({ chainId: deployment.chainId, contract: deployment.addresses[JUDGES[message.kind]] })
    )
  }
  return {
    ...key,
    sign(message, body): EcdsaSignature {
      const digest = digestOf(message)
      if (!isOwn(message, digest)) {
        const expected = 'context' in message ? 'that the signer has made' : "for the deployment on the signer's execution client"
        throw new GateError('FOREIGN_MESSAGE', `expected a message ${expected}, got another ${message.kind}`, { kind: message.kind })
      }
      return signOnce(placeOf(message) ?? { domain: message.kind, instance: digest, round: 0, type: 'operator' }, digest, body)
    },
  }
}
