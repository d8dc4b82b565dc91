import assert from 'node:assert/strict'
import { it } from 'node:test'
import { asTyped } from '../../../cli/support/invocation.ts'

const TEXT =
  'Usage: openpools keys [options]\n\nBack it up, then "openpools register --help".\n  stake balance --address 0x…\nno stake at all'

it('names commands as they can be typed: through npm where npm runs the program', () => {
  assert.equal(
    asTyped(TEXT, 'openpools'),
    'Usage: npm run openpools -- keys [options]\n\nBack it up, then "npm run openpools -- register --help".\n' +
      '  npm run stake -- balance --address 0x…\nno stake at all',
  )
  for (const other of [undefined, 'test', 'start']) assert.equal(asTyped(TEXT, other), TEXT)
})
