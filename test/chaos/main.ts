import { globSync } from 'node:fs'
import { moveIntoNamespaces } from '#devnet/scenario/network/namespaces.ts'
import { Random } from '#test/support/simulation/random.ts'
import { decimal, integer, ToolCommand } from '#tools/support/flags.ts'
import { ALL_KINDS, planFaults } from './plan.ts'
import { runChaos } from './run.ts'

const MINUTES = 30
const SOAK_MINUTES = 120

const program = new ToolCommand('chaos')
  .description(
    'Runs a cluster of real operators on a local Ethereum, and breaks what can break: processes are killed, stopped ' +
      'and paused, they get the signals of logrotate, their disks fill up, links are cut and slowed, beacon nodes ' +
      'and execution clients restart, clocks move, strangers flood a port.\n\n' +
      'It ends with a table, and with status 1 unless all of this holds: no signature is slashable, 99 % of the ' +
      'duties that a quorum could do are on the chain, and the memory stays flat.',
  )
  .option('--soak', 'break nothing, and check that memory and file descriptors stop growing')
  .option('--minutes <n>', `length of the run (default: ${MINUTES}, or ${SOAK_MINUTES} with --soak)`, decimal(1))
  .option('--seed <n>', 'decides the faults (default: taken from the clock)', integer(0))
  .option('--slot-seconds <n>', 'length of a slot; a slow machine needs more', integer(1, 12), 2)
  .addHelpText(
    'after',
    `
Run it on a machine with nothing else to do. It runs in real time, so the same seed may end in another way.
In a soak run of 16 hours or more, the databases have to stop growing too: the signer prunes only after 7,200 slots.
Each operator runs in a network namespace of its own, and the kernel drops the packets of a cut link.
This needs Linux with user namespaces, and the packages util-linux, iproute2 and nftables. It needs no root.
Clocks move only where the package faketime is installed.`,
  )
  .parse()
const flags = program.opts<{ soak?: true; minutes?: number; seed?: number; slotSeconds: number }>()
const { minutes = flags.soak ? SOAK_MINUTES : MINUTES, seed = Date.now() % 1_000_000, slotSeconds } = flags
const lengthMs = minutes * 60_000

const obstacle = moveIntoNamespaces()
if (obstacle !== undefined) program.error(obstacle)

const [faketime] = globSync('/usr/lib/*/faketime/libfaketimeMT.so.1')
if (faketime === undefined) console.log('The package faketime is missing: no clock moves.')

const random = new Random(seed)
const kinds = ALL_KINDS.filter((kind) => kind !== 'clock moved' || faketime !== undefined)
console.log(`seed ${seed}, ${lengthMs / 60_000} minutes after the cluster has started`)

const faults = flags.soak ? [] : planFaults({ random: random.fork(), kinds, lengthMs })
const isGood = await runChaos({ faults, random, lengthMs, slotSeconds, faketime })
if (!isGood && !flags.soak)
  console.log(`Repeat it: npm run tool -- chaos --minutes ${minutes} --seed ${seed} --slot-seconds ${slotSeconds}`)
process.exit(isGood ? 0 : 1)
