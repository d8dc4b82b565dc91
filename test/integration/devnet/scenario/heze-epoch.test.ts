import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { describe, it } from 'node:test'

const REFUSALS = [
  { name: 'an epoch that is not after Gloas', flags: ['2'], message: /the chain reaches Gloas in epoch 2/ },
  { name: 'an epoch that is not a number', flags: ['soon'], message: /give a whole number from 3/ },
  { name: 'an external execution client', flags: ['9', '--rpc-url', 'http://x'], message: /cannot be used with/ },
  { name: 'an external beacon node', flags: ['9', '--beacon-url', 'http://x'], message: /cannot be used with/ },
]

describe('npm start -- --heze-epoch', () => {
  for (const { name, flags, message } of REFUSALS) {
    it(`refuses ${name}`, () => {
      const args = ['devnet/scenario/main.ts', '--once', '--heze-epoch', ...flags]
      const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })

      assert.equal(status, 1)
      assert.match(stderr, message)
    })
  }
})
