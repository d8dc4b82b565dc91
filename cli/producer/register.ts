import { type Command, InvalidArgumentError } from 'commander'
import { ethText } from '../../client/amounts.ts'
import type { Address } from '../../client/ids.ts'
import type { Registered, RegisteredProducer, RegisterRequest } from '../../operator/app/account/register.ts'
import { quoted } from '../support/arguments.ts'
import { command } from '../support/command.ts'
import {
  dataDir,
  directory,
  flag,
  json,
  ownerWallet,
  parseAddress,
  parseAmountOrZero,
  parseDialable,
  passwordFile,
  printOnly,
  rpcUrl,
} from '../support/flags.ts'
import { print } from '../support/print.ts'

type Flags = Omit<RegisterRequest, 'ownerKeyFile'> & {
  readonly ownerKeyFile?: string
  readonly owner?: Address
  readonly print?: true
  readonly json?: true
}

/** Returns the address to listen on: all interfaces, at the port that others dial. */
const listenAddress = (address: string): string =>
  address.replace(/^.*(\/tcp\/\d+)$/, address.startsWith('/ip6/') ? '/ip6/::$1' : '/ip4/0.0.0.0$1')

/** An operator without ETH does its duties, but its transactions fail. */
function gasText(fundOperator: bigint, { payer, isPayerLow, fundingFailure }: Registered): readonly string[] {
  if (fundingFailure !== null) return [`Sending ETH for gas failed: ${fundingFailure}. Send some to ${payer}.`]
  if (fundOperator > 0n) return [`${payer} got ${ethText(fundOperator)} for gas.`]
  return isPayerLow ? [`Send some ETH to ${payer}: it pays for gas.`] : []
}

/** Says what comes after a registration, as lines for people. */
export function nextText(flags: Omit<RegisterRequest, 'ownerKeyFile'>, registered: Registered): readonly string[] {
  return [
    '',
    `The bond of each is ${ethText(registered.bond)}, and belongs to ${registered.owner}.`,
    ...gasText(flags.fundOperator, registered),
    'Start the operator, or restart it if it runs already. It needs a beacon node of the same chain:',
    `  openpools run --data-dir ${quoted(flags.dataDir)} --password-file ${quoted(flags.passwordFile)} \\`,
    `    --directory ${flags.directory} --rpc-url … --beacon-url … --listen ${listenAddress(flags.address)}`,
  ]
}

const producerText = ({ producerId, operator, signingKey, transaction }: RegisteredProducer): readonly string[] => [
  `Registered as producer ${producerId}.`,
  `operator     ${operator}`,
  `signing key  ${signingKey}`,
  `transaction  ${transaction}`,
]

export function registerCommand(): Command {
  return command('register', {
    summary: 'bond ETH and register the operator',
    description: [
      'Registers the producers whose keys are in the data folder. The owner’s wallet pays a bond for each: every producer bonds the same.',
      'Those that are registered already are left out. So after a failure, or after "keys --count" has added some, call it again.',
      'The owner can be a cold address. It gets the bond back, and is not needed again until you leave.',
      'With --print, those that are registered elsewhere get the new --address: their owner sends that transaction.',
      'The first operator key pays the gas of routine transactions; --fund-operator sends it some ETH on the way.',
    ],
    flags: [
      dataDir(),
      passwordFile(),
      rpcUrl(),
      directory(),
      ...ownerWallet(),
      flag('--fund-operator <eth>', 'ETH to send to the first operator key for gas').argParser(parseAmountOrZero).default(0n, '0'),
      flag('--address <multiaddr>', 'where other operators reach this one; the peer id is added')
        .argParser(parseDialable)
        .makeOptionMandatory(),
      printOnly().conflicts(['ownerKeyFile', 'fundOperator', 'json']),
      flag('--owner <address>', 'with --print: the address that gets the bond back').argParser(parseAddress),
      json(),
    ],
    example: [
      'openpools register --data-dir ~/.openpools --password-file ~/.openpools-password \\',
      '  --rpc-url http://127.0.0.1:8545 --directory 0x… --owner-key-file owner.json --owner-password-file owner.password \\',
      '  --fund-operator 0.5 --address /ip4/203.0.113.7/tcp/8640',
      'openpools register --print --owner 0x… --data-dir … --password-file … --rpc-url … --directory 0x… --address …',
    ],
  }).action(async (flags: Flags) => {
    const { register, registrations } = await import('../../operator/app/account/register.ts')
    const { owner, ownerKeyFile: keyFile } = flags
    if (flags.print) {
      if (owner === undefined) throw new InvalidArgumentError('whose is the bond? Give --owner with --print')
      for (const data of await registrations({ ...flags, owner })) print({ json: true, text: [], data })
      return
    }
    if (keyFile === undefined || owner !== undefined) {
      throw new InvalidArgumentError('who pays the bond? Give --owner-key-file, or --print and --owner to send the transaction elsewhere')
    }
    const asJson = flags.json === true
    const registered = await register({ ...flags, ownerKeyFile: keyFile }, (producer) => {
      if (!asJson) print({ json: false, text: producerText(producer), data: {} })
    })
    print({ json: asJson, text: nextText(flags, registered), data: registered })
    if (registered.fundingFailure !== null) process.exitCode = 1
  })
}
