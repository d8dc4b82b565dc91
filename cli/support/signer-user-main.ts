// The process that `callAsSignerUser` starts. It answers one call, and its parent then ends it.
import '#operator/app/unix-process.ts'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import { describeFileError } from '#ethereum/keys/file-errors.ts'
import { getFileErrorCode } from './failure.ts'
import { becomeSignerUser, type Call, type Reply } from './signer-user.ts'

async function answer({ module, name, input }: Call): Promise<Reply> {
  try {
    const { [name]: task } = await import(module)
    becomeSignerUser()
    return { result: await task(input) }
  } catch (error) {
    const code = error instanceof OpenPoolsError ? error.code : (getFileErrorCode(error) ?? 'UNKNOWN')
    return { code, message: describeFileError(error) ?? getErrorMessage(error) }
  }
}

process.once('message', (call: Call) => {
  answer(call)
    .then((reply) => process.send?.(reply))
    .catch(() => process.exit(1))
})
