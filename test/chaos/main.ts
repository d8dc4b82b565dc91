import { globSync } from 'node:fs'
import { moveIntoNamespaces } from '#devnet/scenario/network/namespaces.ts'
import { parseFlags, parseNumberFlag, refuse } from '#tools/support/flags.ts'
import { Random } from '../simulation/random.ts'
import { ALL_KINDS, planFaults } from './plan.ts'
import { runChaos } from './run.ts'

const HELP = `Runs a cluster of real operators on a local Ethereum, and breaks what can break: processes are killed, stopped and paused,
they get the signals of logrotate, their disks fill up, links are cut and slowed, beacon nodes and execution clients restart, clocks move, strangers flood a port.
It ends with a table, and with status 1 unless all of this holds:
  no signature is slashable, 99 % of the duties that a quorum could do are on the chain, and the memory stays flat.

  npm run tool -- chaos [--minutes 30] [--seed N] [--slot-seconds 2]
  npm run tool -- chaos --soak [--minutes 120]

With --soak nothing breaks. Memory and file descriptors have to stop growing. So do the databases in a run of 16 hours
or more: the signer begins to prune only after 7,200 slots.
Run it on a machine with nothing else to do. A slow machine needs longer slots.
The seed decides the faults. Real time decides the rest, so the same seed may end in another way.
Each operator runs in a network namespace of its own, and the kernel drops the packets of a cut link.
This needs Linux with user namespaces, and the packages util-linux, iproute2 and nftables. It needs no root.
Clocks move only where the package faketime is installed.`
const { values } = parseFlags({
  name: 'chaos',
  help: HELP,
  options: {
    soak: { type: 'boolean' },
    minutes: { type: 'string' },
    seed: { type: 'string' },
    'slot-seconds': { type: 'string', default: '2' },
  },
})
const minutes = values.minutes ?? (values.soak ? '120' : '30')
const lengthMs = parseNumberFlag('chaos', { minutes }, { min: 1, fraction: true }) * 60_000
const seed = parseNumberFlag('chaos', { seed: values.seed ?? String(Date.now() % 1_000_000) }, { min: 0 })
const slotSeconds = parseNumberFlag('chaos', { 'slot-seconds': values['slot-seconds'] }, { min: 1, max: 12 })

const obstacle = moveIntoNamespaces()
if (obstacle !== undefined) refuse('chaos', obstacle)

const [faketime] = globSync('/usr/lib/*/faketime/libfaketimeMT.so.1')
if (faketime === undefined) console.log('The package faketime is missing: no clock moves.')
const random = new Random(seed)
const kinds = ALL_KINDS.filter((kind) => kind !== 'clock moved' || faketime !== undefined)
console.log(`seed ${seed}, ${lengthMs / 60_000} minutes after the cluster has started`)
const faults = values.soak ? [] : planFaults({ random: random.fork(), kinds, lengthMs })
const isGood = await runChaos({ faults, random, lengthMs, slotSeconds, faketime })
if (!isGood && !values.soak)
  console.log(`Repeat it: npm run tool -- chaos --minutes ${minutes} --seed ${seed} --slot-seconds ${slotSeconds}`)
process.exit(isGood ? 0 : 1)
