import { execFileSync, spawnSync } from 'node:child_process'

/**
 * This environment variable holds the pid that has entered the namespaces. Child processes inherit it with another pid.
 */
const MOVED = 'MOVED_INTO_NAMESPACES'
const UNSHARE = ['unshare', '--user', '--map-root-user', '--net', '--mount'] as const
/** Debian keeps `ip` and `nft` in directories that are only on root's PATH. */
const PATH = `${process.env.PATH}:/usr/sbin:/sbin`
/** Tries each kernel feature and tool that a bridge between namespaces needs. */
const PROBE = `mount -t tmpfs tmpfs /dev/shm
  setpriv --pdeathsig KILL nsenter --net=/proc/self/ns/net true
  ip link add name hub type bridge
  ip link add name one type veth peer name other
  nft add table bridge links`

/**
 * Runs shell commands. Refuses to run outside the namespaces, to protect the host's network.
 * @throws Error if a command fails.
 */
export function runShell(commands: string): void {
  if (process.env[MOVED] !== String(process.pid))
    throw new Error('expected a process that has called moveIntoNamespaces')
  execFileSync('sh', ['-ec', commands], { stdio: 'pipe' })
}

/**
 * Re-executes this program under the same pid, in new user, network and mount namespaces. The kernel removes them with
 * their last process.
 * @param needs shell commands that test further features that the caller needs
 * @returns undefined if the program is in the namespaces already, or the reason why this machine does not allow them
 */
export function moveIntoNamespaces(needs = ''): string | undefined {
  if (process.env[MOVED] === String(process.pid)) return undefined

  const env = { ...process.env, PATH, [MOVED]: String(process.pid) }
  const { status, stderr } = spawnSync('env', [...UNSHARE, 'sh', '-ec', `${PROBE}\n${needs}`], {
    env,
    encoding: 'utf8',
  })
  if (status === 0)
    process.execve?.(
      '/usr/bin/env',
      ['env', ...UNSHARE, process.execPath, ...process.execArgv, ...process.argv.slice(1)],
      env,
    )
  return [
    `expected Linux with network namespaces, got "${stderr?.trim().split('\n')[0] ?? process.platform}".`,
    'Install the packages util-linux, iproute2 and nftables.',
    'Allow user namespaces: on Ubuntu by "sysctl kernel.apparmor_restrict_unprivileged_userns=0", in Docker by --privileged.',
  ].join(' ')
}
