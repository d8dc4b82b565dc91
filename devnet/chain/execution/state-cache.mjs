// Caches the execution client's state reads. For each call and each block, the client reads trie nodes from disk again,
// and repeats the jump destination analysis of contract code. That was half of its work. Trie nodes and code are
// content-addressed, so a cached value never becomes stale.
const client = import.meta.resolve('@ethereumjs/client')
const { LevelDB } = await import(new URL('../src/execution/level.js', client).href)
const evm = import.meta.resolve('@ethereumjs/evm')
const { Interpreter } = await import(new URL('interpreter.js', evm).href)

/** Some 300 bytes each. */
const MAX_CACHED_VALUES = 100_000
/**
 * Matches the database keys of account trie nodes, storage trie nodes (prefixed with the start of the account's
 * address) and code.
 */
const HASH = /^([0-9a-f]{14}|63)?[0-9a-f]{64}$/
/** The cached values of each database, oldest first. */
const caches = new WeakMap()

const originalGet = LevelDB.prototype.get

LevelDB.prototype.get = async function get(key, options) {
  if (typeof key !== 'string' || !HASH.test(key)) return originalGet.call(this, key, options)

  let values = caches.get(this._leveldb)

  if (values === undefined) {
    values = new Map()
    caches.set(this._leveldb, values)
  }

  const cached = values.get(key)
  if (cached !== undefined) return cached

  const value = await originalGet.call(this, key, options)
  if (value === undefined) return undefined
  values.set(key, value)
  if (values.size > MAX_CACHED_VALUES) values.delete(values.keys().next().value)
  return value
}

const jumpDestinationsByCode = new WeakMap()
const originalGetJumpDestinations = Interpreter.prototype._getValidJumpDestinations

Interpreter.prototype._getValidJumpDestinations = function _getValidJumpDestinations(code) {
  let destinations = jumpDestinationsByCode.get(code)

  if (destinations === undefined) {
    destinations = originalGetJumpDestinations.call(this, code)
    jumpDestinationsByCode.set(code, destinations)
  }

  return destinations
}
