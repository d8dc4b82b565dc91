import { execFileSync, spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildPage } from '#cli/page/build.ts'
import { findTar, pack } from './release/archive.ts'
import { createSbom } from './release/sbom.ts'
import { ToolCommand } from './support/flags.ts'
import { BUILD_ONLY, PARTS } from './support/release-parts.ts'

const ROOT = fileURLToPath(new URL('..', import.meta.url))
/** The documents that ship with a release. */
const DOCUMENTS = ['docs', 'CHANGELOG.md', 'LICENSE']

const program = new ToolCommand('release')
  .description(
    'Makes a release of the program "openpools", with all packages that it needs and no others.\n\n' +
      'It runs on machines with this system and processor. It lies beside the release that runs, and shares nothing ' +
      'with it. No package runs a script. sbom.cdx.json lists the packages. Two builds of one commit have the same ' +
      'SHA-256.',
  )
  .option('--to <folder>', 'where to make the release and its archive', 'cache/release')
  .parse()

const tar = findTar() ?? program.error('GNU tar is missing. Install it: "apt install tar", or "brew install gnu-tar"')
// Vite would build another page for another NODE_ENV.
process.env.NODE_ENV = 'production'

const {
  scripts: _,
  devDependencies: __,
  bin: ___,
  ...manifest
} = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
const to = resolve(program.opts<{ to: string }>().to)
const name = `open-pools-${manifest.version}`
const release = join(to, name)
const unfinished = `${release}.tmp`
rmSync(unfinished, { recursive: true, force: true })
mkdirSync(unfinished, { recursive: true })

// npm compares the two files, so the packages come before the shorter package.json.
for (const part of [...PARTS, ...DOCUMENTS, 'package.json', 'package-lock.json'])
  cpSync(join(ROOT, part), join(unfinished, part), { recursive: true })
// Native code comes built, in optional packages. So no package needs a script.
const packages = ['--omit=dev', '--include=optional', '--ignore-scripts', '--no-bin-links']
execFileSync('npm', ['ci', ...packages, '--no-audit', '--no-fund', '--loglevel=error'], {
  cwd: unfinished,
  stdio: 'inherit',
})
writeFileSync(join(unfinished, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
writeFileSync(join(unfinished, 'sbom.cdx.json'), createSbom(unfinished))
// npm's own notes differ with its version and its registry.
for (const file of ['package-lock.json', 'node_modules/.package-lock.json', ...BUILD_ONLY])
  rmSync(join(unfinished, file), { recursive: true })
warnOfSlowSignatures(unfinished)

writeFileSync(join(unfinished, 'cli/page/page.json'), JSON.stringify(await buildPage()))
for (const file of ['openpools', 'openpools.service', 'openpools-signer.service'])
  cpSync(join(ROOT, 'operator/packaging', file), join(unfinished, file))

rmSync(release, { recursive: true, force: true })
renameSync(unfinished, release)
const archive = join(to, `${name}-${process.platform}-${process.arch}.tar.gz`)
pack(tar, { folder: release, archive })
console.log(`${hash('sha256', readFileSync(archive))}  ${archive}`)

/** Warns if secp256k1 comes without native code for this machine. It then uses JavaScript. */
function warnOfSlowSignatures(folder: string): void {
  if (
    spawnSync(process.execPath, ['--eval', 'require("secp256k1/bindings")', '--input-type=commonjs'], { cwd: folder })
      .status === 0
  )
    return
  console.warn(
    `release: secp256k1 has no native code for ${process.platform}-${process.arch}, so messages of members take more time`,
  )
}
