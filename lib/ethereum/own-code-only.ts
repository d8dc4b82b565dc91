// Keeps a release from loading code from outside its folder. Libraries try to load optional packages that a release
// lacks, such as "bufferutil". Node then searches every folder above the release, the home directory and NODE_PATH, and
// in /tmp any user can leave a file of that name.
//
// A hook holds for one thread, so the main module of every process and every worker thread imports this one first.
import { existsSync } from 'node:fs'
import { isBuiltin, registerHooks } from 'node:module'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
/** Matches the package's name in a specifier that is no path, no URL and no "#" alias. */
const PACKAGE_NAME = /^(?![./#]|\w+:)(@[^/]+\/)?[^/]+/

function isOwnCode(specifier: string, url: string): boolean {
  if (!url.startsWith('file:')) return isBuiltin(url)

  const path = fileURLToPath(url)
  const name = PACKAGE_NAME.exec(specifier)?.[0]
  // Without the second check, a stranger's link could choose which of our files runs in place of a missing package.
  return path.startsWith(ROOT) && (name === undefined || path.includes(`/node_modules/${name}/`, ROOT.length - 1))
}

// Only a release has this file. In a clone, node_modules may be a link, and tests load code from temporary folders.
if (existsSync(`${ROOT}sbom.cdx.json`)) {
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const resolved = nextResolve(specifier, context)
      if (isOwnCode(specifier, resolved.url)) return resolved

      // With Node's own code for a missing module, a library goes on without its optional package.
      const error = new Error(`Cannot find module '${specifier}' in ${ROOT}: unpack the whole archive again`)
      throw Object.assign(error, { code: 'MODULE_NOT_FOUND' })
    },
  })
}
