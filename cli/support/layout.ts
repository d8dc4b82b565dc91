// Decides whether a command is about the installed operator, and as which user it then runs.
import { accessSync, existsSync, lstatSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { findHomeDir } from '#ethereum/keys/home-dir.ts'
import { findDescriptor } from '#ethereum/keys/input-file.ts'
import { hasInstallation, INSTALLED_DATA_DIR, isInstalledDataDir, isRoot } from '#operator/app/layout.ts'
import { SETTINGS_FILE } from '#operator/app/settings-file.ts'
import { parsePath } from './arguments.ts'
import { confirm } from './confirm.ts'
import { assertSafeForRoot, LayoutError } from './service-paths.ts'
import {
  becomeSignerUser,
  createExitError,
  isDetachedFromRoot,
  startSignerUserProcess,
  toPlainText,
} from './signer-user.ts'

/**
 * Commands that need nothing of root's, and run as the signer's user from their start. `restore` does so a little
 * later. All others stay with root, for the owner's key or the user's files, and reach the keys by `callAsKeysOwner`.
 */
const SIGNER_USER_COMMANDS = ['status', 'doctor', 'collect', 'replace-peer-key']
/** Commands that are useless without the installation's keys or settings. */
const SUDO_COMMANDS = [
  'init',
  'register',
  'run',
  'doctor',
  'collect',
  'restore',
  'replace-peer-key',
  'slashing-protection',
]
/** Commands that need them to find the producer, unless --producer names it. */
const PRODUCER_COMMANDS = ['leave', 'add-bond', 'change-owner']
/** Paths of the installation that root only passes on to the signer's user. */
const SIGNER_PATHS = ['dataDir', 'passwordFile', 'backupDir']
/** Commands that check their paths themselves, because they also repair them or hand them over. */
const SELF_CHECKING_COMMANDS = ['init', 'install', 'restore']

export type Invocation = {
  readonly command: string
  /** The data directory that a flag or the environment names. */
  readonly dataDir: string | undefined
  readonly namesProducer: boolean
}

function hasOwnSettings(): boolean {
  const home = findHomeDir()
  return home !== undefined && existsSync(join(home, '.openpools', SETTINGS_FILE))
}

const isSignerUser = (): boolean =>
  !isRoot() && lstatSync(INSTALLED_DATA_DIR, { throwIfNoEntry: false })?.uid === process.getuid?.()

/**
 * Returns whether the command is to use the installation's settings. That is so if there is one, unless the user names
 * another data directory, or is not root and has one of their own.
 * @throws LayoutError
 */
export function enterLayout({ command, dataDir, namesProducer }: Invocation): boolean {
  const isInstalled =
    dataDir === undefined ? hasInstallation() && (isRoot() || !hasOwnSettings()) : isInstalledDataDir(dataDir)

  if (!isInstalled) {
    if (dataDir !== undefined) assertSafeForRoot(join(dataDir, SETTINGS_FILE))
    return false
  }

  const needsSudo =
    SUDO_COMMANDS.includes(command) ||
    (PRODUCER_COMMANDS.includes(command) && !namesProducer) ||
    dataDir !== undefined ||
    isSignerUser()
  // A staker's command without sudo has nothing to do with the installation.
  if (isRoot() || needsSudo || SIGNER_USER_COMMANDS.includes(command)) process.env.OPENPOOLS_LAYOUT = 'systemd'

  if (command === 'run') {
    const message = 'systemd manages the operator on this machine: "openpools install" starts or restarts it'
    throw new LayoutError('RUNS_AS_SERVICE', message)
  }

  if (isRoot() || !needsSudo) return isRoot()

  const message = `the operator on this machine is installed as a service, so this command needs sudo: "openpools ${command}"`
  throw new LayoutError('NEEDS_SUDO', message)
}

/**
 * Runs the rest of a command as the signer's user. Root's process starts the same command again without a terminal, asks
 * that child's questions, and exits with its status. So this function returns only in the child.
 * @param prepare what root has to do first
 * @throws LayoutError NEEDS_SUDO if the signer's user cannot read the program.
 * @throws ConfirmError
 */
export async function continueAsSignerUser(flags: { readonly yes?: true }, prepare = async () => {}): Promise<void> {
  if (!isDetachedFromRoot()) {
    await prepare()

    const status = await relayCommand(flags)
    // Pipes are written asynchronously on some systems.
    await new Promise((resolve) => process.stdout.write('', resolve))
    process.exit(status)
  }

  becomeSignerUser()
  // The command ends when its work is done, although the channel to root is still open.
  process.channel?.unref()

  try {
    accessSync(import.meta.filename)
  } catch {
    throw new LayoutError('NEEDS_SUDO', 'the signer’s user cannot read this copy of the program: use the installed one')
  }
}

/** Runs this process's command in a child for the signer's user, and returns its exit status. */
function relayCommand(flags: { readonly yes?: true }): Promise<number> {
  const child = startSignerUserProcess(process.argv.slice(1), process.env)
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (status, signal) => (status === null ? reject(createExitError(signal)) : resolve(status)))
    child.on('message', (summary) => {
      const lines = [summary].flat().map((line) => toPlainText(String(line)))
      confirm(lines, flags).then(() => child.send('yes'), reject)
    })
  })
}

/** @throws LayoutError PIPED_PASSWORD, because a process of the signer's user inherits no descriptor of root's. */
function assertSignerUserCanOpen(passwordFile: string | undefined): void {
  if (passwordFile === undefined || findDescriptor(passwordFile) === undefined) return

  const message = `the signer’s user cannot read ${passwordFile}, because it gets neither your standard input nor your pipes: omit --password-file, or pass a file that this user can read`
  throw new LayoutError('PIPED_PASSWORD', message, { path: passwordFile })
}

/**
 * Runs before a command's action: switches the user, or else checks each path that root is going to open.
 * @param name the command's name below the program
 * @throws LayoutError
 */
export async function prepareAction(name: string, action: Command, isInstalled: boolean): Promise<void> {
  if (isInstalled) assertSignerUserCanOpen(action.getOptionValue('passwordFile'))
  if (isInstalled && SIGNER_USER_COMMANDS.includes(name)) await continueAsSignerUser(action.opts())
  if (isInstalled && SELF_CHECKING_COMMANDS.includes(name)) return

  for (const option of action.options.filter(({ parseArg }) => parseArg === parsePath)) {
    const path: unknown = action.getOptionValue(option.attributeName())
    const isPassedOn = (isInstalled || name === 'install') && SIGNER_PATHS.includes(option.attributeName())
    if (typeof path === 'string' && !isPassedOn) assertSafeForRoot(path)
  }
}
