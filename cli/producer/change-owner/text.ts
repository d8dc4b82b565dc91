import { getAddress } from 'ethers'
import { shellQuote } from '#cli/support/arguments.ts'
import { formatCommand } from '#cli/support/settings.ts'
import type { Address } from '#common/ids.ts'
import { formatIds } from '#common/text.ts'
import { findDescriptor } from '#ethereum/keys/input-file.ts'
import { formatCommandFor } from '../shared/attempts.ts'
import type { ChangeOwnerRequest, ProducerOutcome } from './types.ts'

/** The wallet that the user has named, and so the only owner that we may recommend. */
type Sender = { readonly address: Address; readonly keyFile?: string; readonly passwordFile?: string | undefined }

/** No later command could open a descriptor of this process, such as the pipe of `<(…)`. */
const isReusable = (path: string | undefined): path is string =>
  path !== undefined && findDescriptor(path) === undefined

/** Returns the flags of `init` that save a wallet as the owner. */
function formatOwnerFlags({ address, keyFile, passwordFile }: Sender): string {
  if (!isReusable(keyFile)) return `--owner ${getAddress(address)}`
  const password = isReusable(passwordFile) ? ` --owner-password-file ${shellQuote(passwordFile)}` : ''
  return `--owner-key-file ${shellQuote(keyFile)}${password}`
}

/** Says what comes after an acceptance. */
export function formatAfterAcceptance({ dataDir, producer }: ChangeOwnerRequest, sender: Sender): readonly string[] {
  if (dataDir === undefined) return []

  const where = producer.dataDir === undefined ? ', with --data-dir if these producers are in another directory' : ''
  return [
    `Next, save the new owner in the settings${where}:`,
    `${formatCommand('init', dataDir)} ${formatOwnerFlags(sender)}`,
  ]
}

/** Says how the producers stand after a step, and what comes next. */
export function formatOutcome(
  request: ChangeOwnerRequest,
  sender: Sender,
  producers: readonly ProducerOutcome[],
): readonly string[] {
  const { step, producer } = request
  const ids = producers.filter(({ result }) => result !== 'skipped').map(({ producerId }) => producerId)
  const names = formatIds('producer', ids)
  const hasSent = producers.some(({ result }) => result === 'sent')
  const prefix = hasSent ? '' : 'Nothing was sent. '

  if (step.kind === 'accept')
    return [`${prefix}${getAddress(sender.address)} owns ${names}.`, ...formatAfterAcceptance(request, sender)]
  if (step.kind !== 'propose') return [`${prefix}No new owner is proposed for ${names}.`]

  const accept = formatCommandFor('change-owner --accept', producer, producer.ids ?? [])
  const address = getAddress(step.newOwner)
  return [
    `${prefix}${address} is ${producers.some(({ result }) => result === 'already done') ? 'already the owner, or proposed as the owner,' : 'proposed as the owner'} of ${names}.`,
    'A proposal takes effect only once the new owner accepts it, with its key file or from an external wallet:',
    `  ${accept} --owner-key-file FILE`,
    `  ${accept} --print --owner ${address}`,
  ]
}
