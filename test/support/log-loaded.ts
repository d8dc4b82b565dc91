// With --import, this writes each module that a process loads into the file LOADED_LOG.
import { appendFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

registerHooks({
  resolve(specifier, context, next) {
    const resolved = next(specifier, context)
    appendFileSync(String(process.env.LOADED_LOG), `${resolved.url}\n`)
    return resolved
  },
})
