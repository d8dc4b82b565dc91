import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NodePin } from './node.ts'

type Component = { readonly 'bom-ref': string; readonly [field: string]: unknown }
type Sbom = {
  readonly specVersion: string
  readonly metadata: { readonly component: Component }
  readonly components: readonly Component[]
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[]
}
type Locked = { readonly name?: string; readonly version: string; readonly integrity?: string }

/** Returns the SHA-512 of each package's archive, which npm has checked. Keys are name@version. */
function lockedHashes(folder: string): ReadonlyMap<string, string> {
  const packages: Record<string, Locked> = JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8')).packages
  return new Map(
    Object.entries(packages).flatMap(([path, { name = path.split('node_modules/').at(-1), version, integrity }]) =>
      integrity?.startsWith('sha512-')
        ? [[`${name}@${version}`, Buffer.from(integrity.slice('sha512-'.length), 'base64').toString('hex')]]
        : [],
    ),
  )
}

const byText = (a: string, b: string): number => Number(a > b) - Number(a < b)

/**
 * Returns the list of the packages that are installed in a folder, and its Node, as CycloneDX. Leaves out what
 * `npm sbom` says about the build: its time, folder, registry, npm and a random serial number.
 * @throws Error if the lock file has no SHA-512 for a package.
 */
export function createSbom(folder: string, node: NodePin): string {
  const flags = ['--sbom-format=cyclonedx', '--sbom-type=application']
  const sbom: Sbom = JSON.parse(
    execFileSync('npm', ['sbom', ...flags], { cwd: folder, encoding: 'utf8', maxBuffer: 64 << 20 }),
  )
  const hashes = lockedHashes(folder)

  const pickFields = ({ 'bom-ref': ref, type, version, purl, licenses }: Component) => {
    return { 'bom-ref': ref, type, name: ref.slice(0, ref.lastIndexOf('@')), version, purl, licenses }
  }

  const withHash = (component: Component) => {
    const content = hashes.get(component['bom-ref'])
    if (content === undefined) throw new Error(`expected a SHA-512 of ${component['bom-ref']} in package-lock.json`)
    return { ...pickFields(component), hashes: [{ alg: 'SHA-512', content }] }
  }

  const runtime = {
    'bom-ref': `node@${node.version}`,
    type: 'platform',
    name: 'node',
    version: node.version,
    hashes: [{ alg: 'SHA-256', content: node.sha256 }],
  }
  const list = {
    bomFormat: 'CycloneDX',
    specVersion: sbom.specVersion,
    version: 1,
    metadata: { component: pickFields(sbom.metadata.component) },
    components: [...sbom.components.map(withHash), runtime].sort((a, b) => byText(a['bom-ref'], b['bom-ref'])),
    dependencies: sbom.dependencies
      .map(({ ref, dependsOn }) => ({ ref, dependsOn: dependsOn.toSorted() }))
      .sort((a, b) => byText(a.ref, b.ref)),
  }
  return `${JSON.stringify(list, null, 2)}\n`
}
