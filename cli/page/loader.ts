import { execFile } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { constants, setPriority } from 'node:os'
import { fileURLToPath } from 'node:url'
import type { PageFile } from '#dapp/server/files.ts'

const BUILD_SCRIPT = fileURLToPath(new URL('./build-process.ts', import.meta.url))
const PREBUILT_PAGE = fileURLToPath(new URL('./page.json', import.meta.url))
const MAX_BYTES = 10_000_000

/**
 * Builds the page in a child process with low priority, so that it cannot delay an operator's duties. A release ships
 * the page prebuilt.
 */
async function buildInChildProcess(): Promise<readonly PageFile[]> {
  if (existsSync(PREBUILT_PAGE)) return JSON.parse(readFileSync(PREBUILT_PAGE, 'utf8')) as readonly PageFile[]
  return new Promise((resolve, reject) => {
    const child = execFile(
      process.execPath,
      ['--disable-warning=ExperimentalWarning', BUILD_SCRIPT],
      { maxBuffer: MAX_BYTES },
      (error, output) => {
        if (error === null) resolve(JSON.parse(output) as readonly PageFile[])
        else
          reject(
            new Error('it cannot be built here. In a clone of the repository, "./openpools page" serves it', {
              cause: error,
            }),
          )
      },
    )

    try {
      if (child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_BELOW_NORMAL)
    } catch {
      // The child has exited already.
    }
  })
}

/**
 * Returns a function that builds the page at its first call, and caches it. A failed build is retried at the next call.
 */
export function createPageLoader(
  build: () => Promise<readonly PageFile[]> = buildInChildProcess,
): () => Promise<readonly PageFile[]> {
  let built: Promise<readonly PageFile[]> | undefined

  return () => {
    built ??= build().catch((error: unknown) => {
      built = undefined
      throw error
    })
    return built
  }
}
