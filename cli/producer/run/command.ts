import { type Command, InvalidArgumentError, Option } from 'commander'
import { parseHost, parsePath } from '#cli/support/arguments.ts'
import { command } from '#cli/support/command.ts'
import {
  beaconUrls,
  configDir,
  dataDir,
  httpPort,
  logFormat,
  logLevel,
  type NodeFlags,
  parseAmount,
  parseEndpoint,
  parseFactor,
  parseGwei,
  parseMultiaddr,
  parsePeerAddress,
  parseRedisUrl,
  passwordFile,
  registry,
  rpcUrls,
  setting,
  testChain,
} from '#cli/support/flags.ts'
import { formatExactEth, formatGwei } from '#common/amounts.ts'
import { DEADLINE_URGENCY } from '#contracts/ports.ts'
import { DEFAULT_GAS_LIMITS, type OperatorConfig, type RemoteSignerConfig } from '#operator/app/config.ts'
import { keepHeapSmall } from '#operator/app/small-heap.ts'

/** Wei. The EIP-7002 fee is 1 wei while there are few withdrawal requests. */
const DEFAULT_MAX_EXIT_FEE = 10n ** 16n

type KeyFlags = {
  readonly passwordFile: string | undefined
  readonly signer: Pick<RemoteSignerConfig, 'host' | 'port'> | undefined
  readonly signerKeyFile: string | undefined
  readonly redisUrl: string | undefined
}
type Flags = Omit<OperatorConfig, 'rpcUrls' | 'beaconUrls' | 'keys'> & NodeFlags & KeyFlags

/**
 * Returns where the keys are.
 * @throws InvalidArgumentError if the flags do not say it.
 */
function resolveKeys({
  passwordFile: own,
  signer,
  signerKeyFile: accessKeyFile,
  redisUrl,
}: KeyFlags): OperatorConfig['keys'] {
  if (signer === undefined) {
    if (own === undefined)
      throw new InvalidArgumentError('where are the keys? Give --password-file, or --signer for a signer process')
    if (redisUrl !== undefined)
      throw new InvalidArgumentError('--redis-url is for several processes with one signer: give --signer too')
    return { passwordFile: own }
  }

  if (accessKeyFile === undefined)
    throw new InvalidArgumentError('which key opens the signer process? Give --signer-key-file')
  return { ...signer, accessKeyFile, ...(redisUrl !== undefined && { redisUrl }) }
}

async function startNode(config: OperatorConfig): Promise<void> {
  keepHeapSmall()

  const { run } = await import('./start.ts')
  await run(config)
}

/** @param start starts a node. Tests pass another function. */
export function runCommand(start: (config: OperatorConfig) => Promise<void> = startNode): Command {
  return command('run', {
    summary: 'run the operator',
    description: [
      'Runs the operator until SIGTERM or SIGINT. Logs to stdout, and drops lines that cannot be written.',
      'The keys are in a second process, the signer. This command starts it, and exits when it does. On a public network, use "openpools install".',
      'Give several beacon nodes and execution clients, the preferred one first: duties go on while one beacon node answers.',
      'It waits for endpoints that are down, and reports them under /status on the HTTP port.',
      'The signal SIGUSR2 turns the log level "debug" on, and off again, without a restart. SIGUSR1 does nothing, nor does SIGHUP outside a terminal.',
      'It exits with status 1 when waiting would not help: a wrong password of the keys, keys in use, not registered, nodes of the wrong chain, a deployment that is not verified.',
    ],
    flags: [
      dataDir(),
      configDir('"settings.env"'),
      passwordFile().makeOptionMandatory(false),
      setting(
        '--signer <host:port>',
        'where "openpools signer" has the keys; without it, a signer is started on the data directory',
      ).argParser(parseEndpoint),
      setting(
        '--signer-key-file <file>',
        'copy of "signer-access.key" from the data directory of the signer process',
      ).argParser(parsePath),
      setting(
        '--redis-url <url>',
        'Redis that several processes with one signer share for their jobs: one works, the others stand by',
      ).argParser(parseRedisUrl),
      new Option(
        '--single-user',
        'on a public network: allow that the operator has the signer’s user, and so could read the keys',
      ),
      rpcUrls(),
      beaconUrls(),
      registry(),
      testChain(),
      setting(
        '--listen <multiaddr>',
        'where to listen for other operators; otherwise at the registered port, if there is one',
      ).argParser(parseMultiaddr),
      setting(
        '--address <host>',
        'where others reach it from now on, if that is not what was registered; "none": through relays',
      ).argParser(parsePeerAddress),
      setting('--http-host <address>', 'address of the HTTP server').argParser(parseHost).default('127.0.0.1'),
      httpPort(),
      setting(
        '--max-exit-fee <eth>',
        'maximum fee for one withdrawal request to a validator (EIP-7002); above it the operator waits',
      )
        .argParser(parseAmount)
        .default(DEFAULT_MAX_EXIT_FEE, formatExactEth(DEFAULT_MAX_EXIT_FEE)),
      setting('--max-gas-price <gwei>', 'maximum gas price; above it the operator holds its transactions back')
        .argParser(parseGwei)
        .default(DEFAULT_GAS_LIMITS.maxGasPrice, formatGwei(DEFAULT_GAS_LIMITS.maxGasPrice)),
      setting('--daily-gas-budget <eth>', 'maximum ETH to spend on gas in any 24 hours')
        .argParser(parseAmount)
        .default(DEFAULT_GAS_LIMITS.dailyGasBudget, formatExactEth(DEFAULT_GAS_LIMITS.dailyGasBudget)),
      setting(
        '--max-urgency <factor>',
        `a call with a deadline may take ${DEADLINE_URGENCY} times these two limits, an overdue balance proof up to this factor; 1 allows no more`,
      )
        .argParser(parseFactor)
        .default(DEFAULT_GAS_LIMITS.maxUrgency),
      logLevel(),
      logFormat(),
    ],
    example: [
      'openpools run',
      'openpools run --data-dir ~/.openpools --password-file ~/.openpools-password --registry 0x… \\',
      '  --rpc-url http://127.0.0.1:8545 --beacon-url http://127.0.0.1:5052',
    ],
  }).action(async ({ rpcUrl, beaconUrl, passwordFile: own, signer, signerKeyFile, redisUrl, ...flags }: Flags) => {
    const keys = resolveKeys({ passwordFile: own, signer, signerKeyFile, redisUrl })
    await start({ ...flags, keys, rpcUrls: rpcUrl, beaconUrls: beaconUrl })
  })
}
