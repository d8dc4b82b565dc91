import { fileURLToPath } from 'node:url'
import { build, type InlineConfig, type Plugin } from 'vite'
import type { PageFile } from '#dapp/server/files.ts'
import { buildDocuments } from './documents.ts'
import { buildSourceManifest } from './source-manifest.ts'

const PAGE = fileURLToPath(new URL('../../dapp', import.meta.url))

/** ethers never reads `internalType`, the name that a parameter's type has in Solidity. */
const trimAbis: Plugin = {
  name: 'trim-abis',
  enforce: 'pre',
  transform: (code, id) => (id.endsWith('__factory.ts') ? code.replace(/"internalType": "[^"]*",/g, '') : null),
}

const config: InlineConfig = {
  plugins: [trimAbis],
  root: PAGE,
  configFile: false,
  logLevel: 'warn',
  // Relative URLs let the page work in any directory of any web host.
  base: './',
  build: {
    write: false,
    target: 'es2022',
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    // The bundled libraries require their notices in every copy, and minifying removes them.
    license: { fileName: 'licenses.json' },
  },
}

/** Builds the page, its guides and the contracts' source into static files. */
export async function buildPage(): Promise<readonly PageFile[]> {
  const built = await build({ ...config, define: { SOURCE: JSON.stringify(buildSourceManifest()) } })
  if (!('output' in built)) throw new Error('expected one build, got several')

  const files = built.output.map((file) => ({
    name: file.fileName,
    content: file.type === 'chunk' ? file.code : Buffer.from(file.source).toString(),
  }))
  const findAsset = (extension: string): string => files.find(({ name }) => name.endsWith(extension))?.name ?? ''
  const iconPath = findAsset('.svg')
  const documents = buildDocuments({ stylesheet: findAsset('.css'), icon: iconPath })
  // Safe lists a page as an app only if it has this manifest.
  const manifest = { name: 'Open Pools', description: 'Liquid staking on distributed validators.', iconPath }
  return [...files, ...documents, { name: 'manifest.json', content: JSON.stringify(manifest) }]
}
