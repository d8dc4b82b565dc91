// How a command of root reaches the keys of an installation. The signer could have put any link or content into their
// directory, so root never opens it: only a process of the signer's user does.
import { fork } from 'node:child_process'
import { OpenPoolsError } from '#common/errors.ts'
import { isInstalledDataDir, isRoot, SIGNER_USER } from '#operator/app/layout.ts'

/** An error in the process of the signer's user. It has the code of the original error, if that had one. */
class SignerUserError extends OpenPoolsError {}

export type Call = { readonly module: string; readonly name: string; readonly input: unknown }
export type Reply = { readonly result: unknown } | { readonly code: string; readonly message: string }

/** Makes this process of root one of the signer's user, for good. The services cannot trace it afterwards. */
export function becomeSignerUser(): void {
  process.setgroups?.([])
  process.setgid?.(SIGNER_USER)
  process.setuid?.(SIGNER_USER)
  process.umask(0o077)
}

/**
 * Calls a function that opens a data directory. If root calls it for the installation's, it runs in a new process of
 * the signer's user, which gets nothing but `input`. So the caller can hold the owner's key.
 * @param module the URL of the module that exports `task` under its own name. Tag that export as a dynamic import
 *   (see knip.jsonc), or lint calls it unused
 * @param input plain data, like the result
 * @throws The error of `task`, or SignerUserError with its message.
 */
export async function callAsKeysOwner<Input extends { readonly dataDir: string }, Result>(
  module: string,
  task: (input: Input) => Result | Promise<Result>,
  input: Input,
): Promise<Result> {
  if (!isRoot() || !isInstalledDataDir(input.dataDir)) return task(input)
  const child = fork(new URL('signer-user-main.ts', import.meta.url), {
    cwd: '/',
    env: {},
    execArgv: ['--disable-warning=ExperimentalWarning'],
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  const reply = await new Promise<Reply>((resolve, reject) => {
    child.once('message', resolve).once('error', reject)
    child.once('close', (status, signal) =>
      reject(
        new SignerUserError('FAILED', `the process that opens the keys has ended (${signal ?? status}): try again`),
      ),
    )
    child.send({ module, name: task.name, input } satisfies Call)
  }).finally(() => child.connected && child.disconnect())
  if ('result' in reply) return reply.result as Result
  // The message may quote a file that the signer has written.
  throw new SignerUserError(reply.code, reply.message.replace(/[\p{Cc}\p{Cf}]/gu, ' '))
}
