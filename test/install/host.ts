// What the test needs of this machine, and how it keeps away from the rest of it.
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, globSync, mkdirSync, readFileSync, rmdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { until } from '../support/adapters/wait.ts'

/** Debian's package for each program. */
const PACKAGES = {
  'apt-get': 'apt',
  mmdebstrap: 'mmdebstrap',
  'systemd-nspawn': 'systemd-container',
  ip: 'iproute2',
  nsenter: 'util-linux',
  setpriv: 'util-linux',
  unshare: 'util-linux',
}
const UNSHARE = ['--net', '--mount', '--pid', '--mount-proc', '--kill-child']
const MAX_OUTPUT_BYTES = 2 ** 26

/**
 * Runs a program, and returns its stdout.
 * @throws Error with its stderr if it fails.
 */
export async function run(program: string, args: readonly string[], cwd = '.'): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args, { cwd, maxBuffer: MAX_OUTPUT_BYTES })
  return stdout.trim()
}

/** Removes files and folders. Unlike `rmSync`, it never enters a mount. */
export const remove = (...paths: readonly string[]): Promise<string> =>
  run('rm', ['-rf', '--one-file-system', ...paths])

/** Returns the mount points of the cgroup hierarchies that systemd uses: cgroup v2, and its own on a hybrid host. */
export function findCgroupMounts(): { readonly unified?: string; readonly all: readonly string[] } {
  const mounts = readFileSync('/proc/mounts', 'utf8')
  const [, unified] = /^\S+ (\/sys\/fs\/cgroup\S*) cgroup2 /m.exec(mounts) ?? []
  const [, named] = /^\S+ (\/sys\/fs\/cgroup\S*) cgroup \S*name=systemd/m.exec(mounts) ?? []
  return { ...(unified && { unified }), all: [unified, named].filter((mount) => mount !== undefined) }
}

/** Returns what this machine lacks, each as something that the user can provide. */
export function listMissingRequirements(): readonly string[] {
  if (process.platform !== 'linux') return ['a machine with Debian 12 or newer']

  const packages = Object.entries(PACKAGES)
    .filter(([program]) => spawnSync('sh', ['-c', `PATH=$PATH:/usr/sbin:/sbin command -v ${program}`]).status !== 0)
    .map(([, name]) => name)
  const missing = packages.length > 0 ? [`more packages: apt-get install ${[...new Set(packages)].join(' ')}`] : []
  if (findCgroupMounts().unified === undefined) missing.push('cgroup v2, mounted in /sys/fs/cgroup')
  if (process.getuid?.() !== 0) return ['root: sudo npm run test:install', ...missing]
  if (missing.length === 0 && spawnSync('unshare', [...UNSHARE, 'true']).status !== 0)
    return ['the right to create namespaces: in Docker, pass --privileged']
  return missing
}

/**
 * Runs Node with `args`, as the first process of new PID, mount and network namespaces. When it ends, the
 * kernel ends its processes and removes its mounts and links. Only cgroups outlive it, so they are removed here.
 * @param folder the run's folder, whose name its cgroups have too
 * @returns whether the program has succeeded
 */
export async function runIsolated(folder: string, args: readonly string[], signal: AbortSignal): Promise<boolean> {
  signal.throwIfAborted()

  const cgroups = findCgroupMounts().all.map((mount) => join(mount, basename(folder)))

  try {
    for (const cgroup of cgroups) mkdirSync(cgroup)

    const program = [process.execPath, ...process.execArgv, ...args]
    const child = spawn('setpriv', ['--pdeathsig=KILL', 'unshare', ...UNSHARE, ...program], { stdio: 'inherit' })
    signal.addEventListener('abort', () => child.kill('SIGKILL'))

    const [status] = await once(child, 'exit')
    return status === 0
  } finally {
    await until('the guest’s cgroups are empty', () => cgroups.every(removeCgroup))
  }
}

/** Removes a cgroup with its children. Returns false while one of them has a process. */
function removeCgroup(cgroup: string): boolean {
  if (!existsSync(cgroup)) return true

  const children = globSync('*/cgroup.procs', { cwd: cgroup }).map((file) => join(cgroup, file, '..'))
  if (!children.every(removeCgroup)) return false

  try {
    rmdirSync(cgroup)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EBUSY') return false
    throw error
  }
}
