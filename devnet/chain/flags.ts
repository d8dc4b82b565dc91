import { Command, InvalidArgumentError, type Option } from 'commander'
import { parseHost, parsePath } from '#cli/support/arguments.ts'
import { DEFAULT_OPTIONS, MAX_EPOCH, NO_GLOAS } from './options.ts'

function createIntegerParser(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN

    if (!Number.isInteger(value) || value < min || value > max) {
      throw new InvalidArgumentError(`expected a whole number from ${min} to ${max}`)
    }

    return value
  }
}

const parsePort = createIntegerParser(0, 65_535)

/** Gives each flag with a value a variable CHAIN_<NAME>. Boolean flags get none: commander treats even "false" as true. */
class ChainProgram extends Command {
  override createOption(flags: string, description?: string): Option {
    const option = super.createOption(flags, description)
    return option.isBoolean() ? option : option.env(`CHAIN_${option.name().replaceAll('-', '_').toUpperCase()}`)
  }
}

/** The command line of `npm run chain`. */
export const program = new ChainProgram('chain')
  .configureOutput({ outputError: (text, write) => write(text.replace(/^error: /, 'chain: ')) })
  .showHelpAfterError('See --help.')
  .description(
    [
      'A whole local Ethereum: EthereumJS executes by Prague’s rules, and a beacon chain in Gloas runs on Lodestar’s state transition.',
      'Its own validators propose, attest and finalize; validators that are deposited do their duties over the Beacon API.',
      'When it is ready it prints one line of JSON on stdout with its addresses; it logs JSON lines on stderr.',
      'It stops on SIGTERM or SIGINT; a later start begins a new chain. Each flag with a value can also be given as an environment variable.',
    ].join(' '),
  )
  .option('--data-dir <dir>', 'empty directory for the execution client (default: a temporary one)', parsePath)
  .option(
    '--host <address>',
    'address of the Beacon API and JSON-RPC; the Engine API stays on loopback',
    parseHost,
    DEFAULT_OPTIONS.host,
  )
  .option('--beacon-port <port>', 'Beacon API; 0 = any free port', parsePort, DEFAULT_OPTIONS.beaconPort)
  .option('--execution-port <port>', 'JSON-RPC; 0 = any free port', parsePort, DEFAULT_OPTIONS.executionPort)
  .option('--engine-port <port>', 'Engine API; 0 = any free port', parsePort, DEFAULT_OPTIONS.enginePort)
  .option('--slot-seconds <seconds>', 'seconds per slot', createIntegerParser(1, 12), DEFAULT_OPTIONS.slotSeconds)
  .option('--slot-schedule <changes>', 'later slot lengths as epoch:seconds, such as 8:10,16:8 (default: none)')
  .option(
    '--slotnum-epoch <epoch>',
    'epoch from which contracts have the opcode SLOTNUM (default: never)',
    createIntegerParser(0, MAX_EPOCH),
  )
  .option(
    '--genesis-delay <seconds>',
    'seconds from ready to genesis',
    createIntegerParser(1, 600),
    DEFAULT_OPTIONS.genesisDelay,
  )
  .option(
    '--validators <count>',
    'validators of the chain’s own, 32 ETH each',
    createIntegerParser(8, 512),
    DEFAULT_OPTIONS.validators,
  )
  .option(
    '--aggregators <count>',
    'aggregators of a committee on average; with 16 all members are',
    createIntegerParser(1, 16),
    DEFAULT_OPTIONS.aggregators,
  )
  .option(
    '--entry-queue-epochs <epochs>',
    'epochs that a deposit waits beyond finality',
    createIntegerParser(0, 1_000),
    DEFAULT_OPTIONS.entryQueueEpochs,
  )
  .option(
    '--gloas-epoch <epoch>',
    'epoch of the fork Gloas; before it the chain is in Fulu',
    createIntegerParser(2, NO_GLOAS),
    DEFAULT_OPTIONS.gloasEpoch,
  )
  .option(
    '--heze-epoch <epoch>',
    'epoch of the fork Heze, as in the draft of December 2026 (default: never)',
    createIntegerParser(0, MAX_EPOCH),
  )
  .option(
    '--orphan-late-blocks',
    'orphan a published block that misses the attestation deadline',
    DEFAULT_OPTIONS.orphanLateBlocks,
  )
  .option(
    '--state-history <blocks>',
    'recent blocks whose states the execution client serves; geth has 128 (default: all)',
    createIntegerParser(1, 1_000_000),
  )
  .option('--verbose', 'log every slot', DEFAULT_OPTIONS.verbose)
