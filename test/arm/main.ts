import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { getErrorMessage } from '#common/errors.ts'
import { assertNoUnhandledError, startOperator } from '#devnet/scenario/operators.ts'
import { integer, ToolCommand } from '#tools/support/flags.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'

const QEMU = '/usr/bin/qemu-aarch64'
const ARM_LIBRARIES = '/usr/aarch64-linux-gnu'
/** Unlike the Cortex-A72 of a Raspberry Pi 4, qemu's has AES and SHA instructions. */
const QEMU_ENV = { QEMU_LD_PREFIX: ARM_LIBRARIES, QEMU_CPU: 'cortex-a72' }
const MAX_SLOTS = 1_000

/**
 * A command prefix under which the kernel runs ARM programs with qemu, so that the operator can start its signer. The
 * rule holds only in a new namespace. It matches the machine type in an ELF header, which is 0xb7 at offset 18.
 */
const WITH_QEMU = [
  ...['unshare', '--map-root-user', '--mount', 'sh', '-ec'],
  String.raw`mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    printf %s ':arm64:M:18:\xb7\x00::${QEMU}:' > /proc/sys/fs/binfmt_misc/register
    exec setpriv --pdeathsig TERM "$@"`,
  'sh',
]
/** Followed by a release's launcher, this replaces the Node and the script with which `startOperator` calls "run". */
const FROM_RELEASE = ['sh', '-ec', 'until [ "$1" = run ]; do shift; done; exec "$0" "$@"']

const program = new ToolCommand('test:arm')
  .description(
    'Lets an operator from the archive for linux-arm64 take part in a key generation and attest, in an emulator.\n\n' +
      'It needs Linux 6.7 or newer on x64, with Debian’s qemu-user and libstdc++6-arm64-cross.',
  )
  .option('--archive <file>', 'test this archive instead of building one')
  .option('--slot-seconds <n>', 'length of a slot; a busy machine needs more', integer(1, 12), 6)
  .parse()
const { archive, slotSeconds } = program.opts<{ archive?: string; slotSeconds: number }>()
if (![QEMU, join(ARM_LIBRARIES, 'lib/libstdc++.so.6')].every(existsSync))
  program.error('the emulator is missing. Install it: "apt install qemu-user libstdc++6-arm64-cross"')
if (spawnSync('env', [...WITH_QEMU, 'true'], { stdio: 'inherit' }).status !== 0)
  program.error('cannot register the emulator in a user namespace. Run this as root, on Linux 6.7 or newer')

const cluster = new RunningCluster()
const report = (event: string): void => console.log(`${Math.round(process.uptime())} s: ${event}`)

function buildArchive(): string {
  const flags = ['--platform', 'linux-arm64', '--to', cluster.folder]
  execFileSync(process.execPath, ['tools/release.ts', ...flags], { stdio: 'inherit' })

  const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
  return join(cluster.folder, `open-pools-${version}-linux-arm64.tar.gz`)
}

/**
 * Unpacks an archive, and returns the path of its launcher.
 * @throws Error if the archive is not for ARM.
 */
function unpack(file: string): string {
  const release = join(cluster.folder, 'release')
  mkdirSync(release)
  execFileSync('tar', ['-xzf', file, '-C', release, '--strip-components=1'])
  execFileSync(QEMU, [join(release, 'runtime/node'), '--version'], { env: QEMU_ENV })
  return join(release, 'openpools')
}

async function runCluster(launcher: string): Promise<void> {
  const onArm = { env: QEMU_ENV, launcher: [...WITH_QEMU, ...FROM_RELEASE, launcher] }
  await cluster.start({
    // A key and a signature take three of the four members, so neither operator can do anything without the other.
    producers: [2, 2],
    slotSeconds,
    async start(operator, network) {
      const isOnArm = operator.producerIds.includes(1)
      startOperator(operator, network, cluster.watchers, isOnArm ? onArm : {})
      await cluster.eventually(() => cluster.readStatus(operator))
      report(`${operator.name} runs on ${isOnArm ? 'arm64' : process.arch}`)
    },
  })
  report('the two operators have generated a key, and its validator is active')

  await cluster.attestOn()
  assertNoUnhandledError(cluster.parts.operators)
  report('blocks include the validator’s attestations')
}

for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => cluster.end(new Error('interrupted')))

try {
  report(`logs are in ${cluster.folder}`)

  const launcher = unpack(archive ?? buildArchive())
  setTimeout(() => cluster.end(new Error(`not done after ${MAX_SLOTS} slots`)), MAX_SLOTS * slotSeconds * 1_000).unref()
  await runCluster(launcher)
} catch (error) {
  // An aborted wait does not say why.
  console.error(`test:arm: ${getErrorMessage(cluster.signal.reason ?? error)}`)
  process.exitCode = 1
}

await cluster.stop({ keep: process.exitCode === 1 })
