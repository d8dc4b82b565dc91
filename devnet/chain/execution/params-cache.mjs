// Rebuilds EthereumJS's cache of chain parameters only if they have changed. The client rebuilds it for each block,
// transaction and call, which was half of its work after a few thousand transactions.
import { Common } from '@ethereumjs/common'

const originalBuildParamsCache = Common.prototype._buildParamsCache
/** The version of each parameter set. Copies of a `Common` share their set. */
const versions = new WeakMap()
/** The version from which each cache was built. */
const cachedVersions = new WeakMap()

Common.prototype._mergeWithParamsCache = function _mergeWithParamsCache(params) {
  Object.assign(this._paramsCache, params)
}

Common.prototype._buildParamsCache = function _buildParamsCache() {
  originalBuildParamsCache.call(this)
  cachedVersions.set(this._paramsCache, versions.get(this._params) ?? 0)
}

Common.prototype.updateParams = function updateParams(params) {
  for (const [eip, values] of Object.entries(params)) {
    const known = this._params[eip]
    if (known !== undefined && Object.entries(values).every(([name, value]) => known[name] === value)) continue
    this._params[eip] = structuredClone({ ...known, ...values })
    versions.set(this._params, (versions.get(this._params) ?? 0) + 1)
  }

  if (cachedVersions.get(this._paramsCache) !== (versions.get(this._params) ?? 0)) this._buildParamsCache()
}
