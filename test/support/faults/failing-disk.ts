// Loaded into an operator or a signer with --import. Each write fails whose path has a part that is listed in the file
// `broken` of the folder FAULTS_DIR. Each such failure leaves a file `hit-<part>` there.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join, sep } from 'node:path'
import { DatabaseSync } from 'node:sqlite'

const folder = process.env.FAULTS_DIR ?? ''

function failIfBroken(path: unknown): void {
  if (typeof path !== 'string' || path.startsWith(folder)) return

  const broken = fs.readFileSync(join(folder, 'broken'), 'utf8').split('\n')
  // The backup has folders with the same names as the keys.
  const parts = path.includes(`${sep}backup${sep}`) ? ['backup'] : path.split(sep)
  const part = parts.find((name) => name !== '' && broken.includes(name))
  if (part === undefined) return
  fs.writeFileSync(join(folder, `hit-${part}`), '')
  throw Object.assign(new Error(`EIO: i/o error, write '${path}'`), { code: 'EIO', syscall: 'write', path })
}

const isWriting = (flags: unknown): boolean => typeof flags === 'string' && /[wa+]/.test(flags)
const { openSync, writeFileSync } = fs
const { open, mkdir } = fs.promises

fs.openSync = (path, flags, mode) => {
  if (isWriting(flags)) failIfBroken(path)
  return openSync(path, flags, mode)
}

fs.writeFileSync = (path, data, options) => {
  failIfBroken(path)
  writeFileSync(path, data, options)
}

fs.promises.open = async (path, flags, mode) => {
  if (isWriting(flags)) failIfBroken(path)
  return open(path, flags, mode)
}

fs.promises.mkdir = (async (...args: Parameters<typeof mkdir>) => {
  failIfBroken(args[0])
  return mkdir(...args)
}) as typeof mkdir
syncBuiltinESMExports()

const { prepare } = DatabaseSync.prototype

DatabaseSync.prototype.prepare = function (sql) {
  const statement = prepare.call(this, sql)
  const run = statement.run.bind(statement)

  statement.run = (...args: unknown[]) => {
    failIfBroken(this.location())
    return run(...(args as []))
  }

  return statement
}
