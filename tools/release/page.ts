// The web page is the only part of a release that development packages produce.
import { execFileSync } from 'node:child_process'
import type { PageFile } from '#dapp/server/files.ts'

const MAX_PAGE_BYTES = 2 ** 26
/** A relative path in which no name starts with a dot. */
const PLAIN_PATH = /^[\w-][\w.-]*(\/[\w-][\w.-]*)*$/

/**
 * Installs the development packages if they are missing, and builds the page with them in another process.
 * @returns the page's files, as JSON
 * @throws Error if the build fails.
 */
export function buildPageJson(root: string): string {
  return execFileSync(process.execPath, ['tools/bootstrap.mjs', 'cli/page/build-process.ts'], {
    cwd: root,
    // Vite would build another page for another NODE_ENV.
    env: { ...process.env, NODE_ENV: 'production' },
    encoding: 'utf8',
    maxBuffer: MAX_PAGE_BYTES,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
}

/**
 * Parses a built page. `openpools page` can write these files to disk, so a name with ".." could replace the program.
 * @throws Error unless the JSON is a list of files that stay within the page's folder.
 */
export function parsePage(json: string): readonly PageFile[] {
  const files: unknown = JSON.parse(json)
  if (!Array.isArray(files)) throw new Error('the built page is not a list of files: build it again')

  return files.map((file: Partial<Record<keyof PageFile, unknown>> | null) => {
    const { name, content } = file ?? {}
    if (typeof name === 'string' && PLAIN_PATH.test(name) && typeof content === 'string') return { name, content }
    throw new Error(`the built page has the invalid file ${JSON.stringify(name)}. Release nothing until you know why`)
  })
}
