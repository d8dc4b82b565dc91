// How a command of root reaches the keys of an installation. The signer could have put any link or content into their
// directory, so root never opens it: only a process of the signer's user does. A compromised signer may be able to take
// that process over, so the process gets nothing of root's. With root's terminal it could type into root's shell.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { OpenPoolsError } from '#common/errors.ts'
import { isInstalledDataDir, isRoot, SIGNER_USER } from '#operator/app/layout.ts'
import { hasTerminal } from '#operator/app/unix-process.ts'
import { CommandError } from './failure.ts'

/** An error in the process of the signer's user. It has the code of the original error, if that had one. */
class SignerUserError extends OpenPoolsError {}

/** Creates the error for a process of the signer's user that has ended without saying why. */
export const createExitError = (signalOrStatus: string | number | null): CommandError =>
  new CommandError('KEYS_PROCESS_FAILED', `the process that opens the keys exited (${signalOrStatus}): try again`)

export type Call = { readonly module: string; readonly name: string; readonly input: unknown }
export type Reply = { readonly result: unknown } | { readonly code: string; readonly message: string }

/** Set in the environment of each process that `startSignerUserProcess` starts. */
const MARKER = 'OPENPOOLS_DETACHED_FROM_ROOT'
/** O_CLOEXEC, as /proc/self/fdinfo shows it. */
const CLOSE_ON_EXEC = 0o2000000
/** A child has no input, two pipes for its output, and a channel for messages. */
const CHILD_STDIO = ['ignore', 'pipe', 'pipe', 'ipc'] as const

/** Whether `startSignerUserProcess` has started this process. */
export const isDetachedFromRoot = (): boolean => process.env[MARKER] !== undefined && process.send !== undefined

/** Replaces the characters with which a service's text could control root's terminal. */
export const toPlainText = (text: string): string => text.replace(/[\p{Cc}\p{Cf}]/gu, ' ')

/** Lists the descriptors that a child would inherit. Node closes only the low ones that its own parent has left open. */
function listInheritableDescriptors(): readonly number[] {
  const isInheritable = (descriptor: number): boolean => {
    try {
      const flags = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))?.[1] ?? '0'
      return (Number.parseInt(flags, 8) & CLOSE_ON_EXEC) === 0
    } catch {
      // The listing has the descriptor of the directory itself, which is closed by now.
      return false
    }
  }

  return readdirSync('/proc/self/fdinfo').map(Number).filter(isInheritable)
}

/**
 * Starts a Node process that is to become the signer's user by `becomeSignerUser`. Every such process starts here.
 * - It has a session of its own, and so no controlling terminal.
 * - It inherits no descriptor. Its output goes through this process, which removes control characters.
 * - No signal opens its debugger.
 * - It ends when this process ends.
 * @param args the module to run, and its arguments
 */
export function startSignerUserProcess(args: readonly string[], env: NodeJS.ProcessEnv = {}): ChildProcess {
  const inherited = listInheritableDescriptors()
  const devNull = openSync('/dev/null', 'r')
  const stdio = Array.from(
    { length: Math.max(CHILD_STDIO.length, ...inherited.map((descriptor) => descriptor + 1)) },
    (_, descriptor) => CHILD_STDIO[descriptor] ?? (inherited.includes(descriptor) ? devNull : 'ignore'),
  )
  const child = spawn(process.execPath, ['--disable-sigusr1', '--disable-warning=ExperimentalWarning', ...args], {
    detached: true,
    // NODE_OPTIONS could open the debugger.
    env: { ...env, NODE_OPTIONS: undefined, [MARKER]: '1' },
    serialization: 'advanced',
    stdio,
  })
  closeSync(devNull)

  for (const stream of ['stdout', 'stderr'] as const) {
    child[stream]?.setEncoding('utf8').on('data', (text: string) => {
      process[stream].write(text.split('\n').map(toPlainText).join('\n'))
    })
  }

  endWithThisProcess(child)
  return child
}

/**
 * Kills a child when this process ends. The terminal's signals do not reach the child's session. The child also ends
 * when its channel closes, but not while it waits for a file that the signer has replaced by a named pipe.
 */
function endWithThisProcess(child: ChildProcess): void {
  const signals: readonly NodeJS.Signals[] = [
    'SIGINT',
    'SIGQUIT',
    'SIGTERM',
    ...(hasTerminal ? ['SIGHUP' as const] : []),
  ]
  const kill = (): void => void child.kill('SIGKILL')

  const stopListening = (): void => {
    process.off('exit', kill)
    for (const signal of signals) process.off(signal, endBoth)
  }

  function endBoth(signal: NodeJS.Signals): void {
    kill()
    stopListening()
    process.kill(process.pid, signal)
  }

  process.on('exit', kill)
  for (const signal of signals) process.on(signal, endBoth)
  child.once('close', stopListening)
}

/**
 * Makes this process one of the signer's user, for good. The services cannot trace it afterwards.
 * @throws Error unless `startSignerUserProcess` has started this process.
 */
export function becomeSignerUser(): void {
  if (!isDetachedFromRoot()) throw new Error('a process with root’s terminal must not become the signer’s user')
  process.once('disconnect', () => process.exit(1))
  process.chdir('/')
  process.setgroups?.([])
  process.setgid?.(SIGNER_USER)
  process.setuid?.(SIGNER_USER)
  process.umask(0o077)
}

/**
 * Calls a function in a new process of the signer's user, which gets nothing but `input`. So the caller can hold the
 * owner's key. Only root can call this.
 * @param module the URL of the module that exports `task` under its own name. Tag that export as a dynamic import
 *   (see knip.jsonc), or lint calls it unused
 * @param input plain data, like the result
 * @throws SignerUserError with the code and the message of the error of `task`.
 */
export async function callAsSignerUser<Input, Result>(
  module: string,
  task: (input: Input) => Result | Promise<Result>,
  input: Input,
): Promise<Result> {
  const child = startSignerUserProcess([fileURLToPath(new URL('signer-user-main.ts', import.meta.url))])
  const reply = await new Promise<Reply>((resolve, reject) => {
    child.once('message', resolve).once('error', reject)
    child.once('close', (status, signal) => reject(createExitError(signal ?? status)))
    child.send({ module, name: task.name, input } satisfies Call)
  }).finally(() => child.kill('SIGKILL'))
  if ('result' in reply) return reply.result as Result
  // The message may quote a file that the signer has written.
  throw new SignerUserError(reply.code, toPlainText(reply.message))
}

/**
 * Calls a function that opens a data directory: by `callAsSignerUser` if root calls it for the installation's
 * directory, and otherwise in this process.
 * @throws The error of `task`, or SignerUserError with its message.
 */
export async function callAsKeysOwner<Input extends { readonly dataDir: string }, Result>(
  module: string,
  task: (input: Input) => Result | Promise<Result>,
  input: Input,
): Promise<Result> {
  return isRoot() && isInstalledDataDir(input.dataDir) ? callAsSignerUser(module, task, input) : task(input)
}

/** Has root's process show a summary and ask the user. Returns only after a yes: otherwise root ends this process. */
export async function confirmThroughRoot(summary: readonly string[]): Promise<void> {
  process.channel?.ref()
  process.send?.(summary)
  await once(process, 'message')
  process.channel?.unref()
}
