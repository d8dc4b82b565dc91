import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import { type Browser, chromium } from 'playwright-core'
import { buildPage } from '../../../cli/page/build.ts'
import { pageOnDemand } from '../../../cli/page/on-demand.ts'

/** Builds the page once for all tests of a process. */
export const builtPage = pageOnDemand(buildPage)

const NAMES = ['chromium', 'chromium-browser', 'google-chrome']

/** The path of a Chromium on this machine, if there is one. */
export const CHROMIUM = (process.env.PATH ?? '')
  .split(delimiter)
  .flatMap((folder) => NAMES.map((name) => join(folder, name)))
  .find((path) => {
    try {
      accessSync(path, constants.X_OK)
      return true
    } catch {
      return false
    }
  })

export function openBrowser(): Promise<Browser> {
  // Without its sandbox it also runs as root, as in containers. It opens this project's page only.
  return chromium.launch({ ...(CHROMIUM === undefined ? {} : { executablePath: CHROMIUM }), args: ['--no-sandbox'] })
}
