// With --import, this writes each module that the process loads to file descriptor 3.
import { writeSync } from 'node:fs'
import { registerHooks } from 'node:module'

const note = (name) => writeSync(3, `${name}\n`)
registerHooks({
  resolve(specifier, context, next) {
    const resolved = next(specifier, context)
    note(resolved.url)
    return resolved
  },
})

const { dlopen } = process

process.dlopen = (module, path, ...flags) => {
  note(path)
  return dlopen(module, path, ...flags)
}
