import { Argument, type Command, InvalidArgumentError, Option } from 'commander'
import { command, lazyAction } from '#cli/support/command.ts'
import { confirm, showSummary, yes } from '#cli/support/confirm.ts'
import {
  json,
  maxGasPrice,
  ownerWallet,
  type PrintFlags,
  type ProducerFlags,
  parseAddress,
  printOnly,
  producerFlags,
  resolveProducer,
  safeBatch,
  type TestChainFlag,
  testChain,
} from '#cli/support/flags.ts'
import { rewriteCommandName } from '#cli/support/invocation.ts'
import { printLine, printNote, printResult } from '#cli/support/print.ts'
import { withPassword } from '#cli/support/prompt.ts'
import { isSetExplicitly } from '#cli/support/settings.ts'
import type { Address } from '#common/ids.ts'
import type { KeyFiles } from '#ethereum/keys/wallet.ts'
import type { ChangeOwnerRequest, Handover, Step } from './types.ts'

type Flags = ProducerFlags &
  PrintFlags &
  TestChainFlag & {
    readonly accept?: true
    readonly cancel?: true
    readonly owner?: Address
    readonly ownerKeyFile?: string
    readonly ownerPasswordFile?: string
    readonly maxGasPrice?: bigint
    readonly yes?: true
    readonly print?: true
    readonly json?: true
  }

const printNotes = (lines: readonly string[]): void => showSummary(lines.map((line) => rewriteCommandName(line)))

/** @throws InvalidArgumentError unless exactly one step is named. */
function resolveStep(newOwner: Address | undefined, { accept, cancel }: Flags): Step {
  if ([newOwner, accept, cancel].filter(Boolean).length !== 1)
    throw new InvalidArgumentError('pass exactly one of the new owner’s address, --accept and --cancel')
  if (newOwner !== undefined) return { kind: 'propose', newOwner }
  return { kind: accept ? 'accept' : 'cancel' }
}

/** @throws InvalidArgumentError if the flags name no key for the step. */
function resolveKeyFiles(flags: Flags, invoked: Command): KeyFiles {
  const { accept, ownerKeyFile: keyFile, ownerPasswordFile: passwordFile } = flags
  if (flags.owner !== undefined)
    throw new InvalidArgumentError('--owner names an external wallet: add --print, or pass only --owner-key-file')

  if (!accept) {
    if (keyFile !== undefined) return { keyFile, passwordFile }
    throw new InvalidArgumentError(
      'the owner’s key is needed: pass --owner-key-file and --owner-password-file, or --print for an external wallet',
    )
  }

  // The settings and the environment have the old owner's key, and the settings have its password.
  if (keyFile !== undefined && invoked.getOptionValueSource('ownerKeyFile') === 'cli')
    return { keyFile, passwordFile: isSetExplicitly(invoked, 'ownerPasswordFile') ? passwordFile : undefined }
  throw new InvalidArgumentError(
    '--accept needs the new owner on the command line: pass --owner-key-file, or --print and --owner for an external wallet',
  )
}

/** The command races a thief, so this comes after all else. */
async function warnOfKeptProducers(request: ChangeOwnerRequest, handover: Handover): Promise<void> {
  const { searchKeptProducers } = await import('./kept.ts')
  printNotes(await searchKeptProducers(request, handover))
}

async function printTransactions(request: ChangeOwnerRequest, flags: Flags): Promise<void> {
  const { accept, owner } = flags
  if (accept && owner === undefined)
    throw new InvalidArgumentError('--accept with --print needs the new owner’s address: pass --owner')

  const { planForExternalWallet } = await import('./change-owner.ts')
  const { formatAfterAcceptance } = await import('./text.ts')
  const { printUnsent } = await import('../shared/unsent.ts')
  const { calls, warnings, failure, handover } = await planForExternalWallet(request, owner, showSummary)
  if (calls.length === 0 && failure === undefined) printNote('There is nothing to send: this step is already done.')
  printNotes(warnings)
  if (accept && owner !== undefined && failure === undefined)
    printNotes(formatAfterAcceptance(request, { address: owner }))

  await printUnsent(
    flags,
    calls.map(({ from, call }) => ({ ...call, sender: from })),
  )
  await warnOfKeptProducers(request, handover)
  if (failure !== undefined) throw failure
}

async function sendTransactions(request: ChangeOwnerRequest, files: KeyFiles, flags: Flags): Promise<void> {
  const { changeOwner } = await import('./change-owner.ts')
  const { formatOutcome } = await import('./text.ts')
  const report = flags.json ? printNote : printLine
  const { sender, producers, warnings, failure, handover } = await changeOwner(request, await withPassword(files), {
    approve: (summary) => confirm(summary, flags),
    onSent: (producerId, transaction) => report(`Producer ${producerId}: done (transaction ${transaction})`),
  })

  printNotes(warnings)

  const text = formatOutcome(request, { ...files, address: sender }, producers)
  printResult('change-owner', flags, { text, data: { step: request.step.kind, sender, producers } })
  await warnOfKeptProducers(request, handover)
  if (failure !== undefined) throw failure
}

export function changeOwnerCommand(): Command {
  return command('change-owner', {
    summary: 'move the bond to a new owner',
    description: [
      'Moves the bonds of all producers in the data directory, or of each --producer, to a new owner.',
      '',
      'It takes two steps. The owner proposes an address, and that address completes the change with --accept.',
      'Until then, the owner can replace the proposal, or withdraw it with --cancel.',
      '',
      'The new owner gets the bond, any pay that is unclaimed at acceptance, and all later pay. The operator keeps running.',
      'Afterwards, save the new owner with "openpools init". The command names any other producers that the old owner keeps.',
      '',
      'It is safe to run the command again: completed steps are skipped. If the wallet cannot change some producers, it changes the others and exits with status 1.',
    ],
    flags: [
      new Option('--accept', 'complete the change; needs the new owner’s --owner-key-file, or --print and --owner'),
      new Option('--cancel', 'withdraw the proposal'),
      ...producerFlags(),
      testChain(),
      ...ownerWallet(),
      printOnly(),
      safeBatch(),
      // Unlike in other commands it is no setting, because the saved owner is the old one.
      new Option('--owner <address>', 'with --print: the wallet that will send it').argParser(parseAddress),
      maxGasPrice(),
      yes(),
      json(),
    ],
    example: [
      'openpools change-owner 0x…',
      'openpools change-owner --accept --owner-key-file new-owner.json',
      'openpools change-owner --accept --print --owner 0x…',
    ],
  })
    .addArgument(new Argument('[address]', 'the new owner; copy it from the wallet itself').argParser(parseAddress))
    .action(lazyAction(async () => run))
}

async function run(newOwner: Address | undefined, flags: Flags, invoked: Command): Promise<void> {
  const request = { ...flags, step: resolveStep(newOwner, flags), producer: resolveProducer(flags, invoked) }
  if (flags.print) await printTransactions(request, flags)
  else await sendTransactions(request, resolveKeyFiles(flags, invoked), flags)
}
