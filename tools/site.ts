import { rmSync } from 'node:fs'
import { installGenerator } from './docs/generators.ts'
import { writeSiteInput } from './docs/site.ts'
import { integer, ToolCommand } from './support/flags.ts'
import { runAll, type Step } from './support/steps.ts'

const { buildOnly, port, base, sourceUrl } = new ToolCommand('site')
  .description('Builds the website of the documentation in cache/site, and serves it. A dead link fails the build.')
  .option('--build-only', 'do not serve the website')
  .option('--port <n>', 'where to serve it', integer(1, 65_535), 4173)
  .option('--base <path>', 'the path of the website on its host', '/')
  .option('--source-url <url>', 'where the repository’s files are online; without it, links to them show their paths')
  .parse()
  .opts<{ buildOnly?: true; port: number; base: string; sourceUrl?: string }>()

writeSiteInput('site/cache', sourceUrl)
rmSync('cache/site', { recursive: true, force: true })

const rspress = installGenerator('rspress')
const createStep = (name: string, ...args: readonly string[]): Step => ({
  name,
  command: [process.execPath, rspress, ...args, '--base', base],
  cwd: 'site',
})

await runAll([createStep('build of the website', 'build')])
if (!buildOnly) await runAll([createStep('server', 'preview', '--host', '127.0.0.1', '--port', String(port))])
