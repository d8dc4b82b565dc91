import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { describe, it } from 'node:test'

const EXTERNAL = [
  { name: 'an external execution client', flags: ['9', '--rpc-url', 'http://x'], message: /cannot be used with/ },
  { name: 'an external beacon node', flags: ['9', '--beacon-url', 'http://x'], message: /cannot be used with/ },
]
const REFUSALS = {
  '--gloas-epoch': [
    { name: 'an epoch that is not after Fulu', flags: ['1'], message: /the chain reaches Fulu in epoch 1/ },
    { name: 'an epoch that is not a number', flags: ['soon'], message: /give a whole number from 2/ },
    { name: 'the epoch of Heze', flags: ['9', '--heze-epoch', '9'], message: /the chain reaches Gloas in epoch 9/ },
    ...EXTERNAL,
  ],
  '--heze-epoch': [
    { name: 'an epoch that is not after Gloas', flags: ['2'], message: /the chain reaches Gloas in epoch 2/ },
    { name: 'an epoch that is not a number', flags: ['soon'], message: /give a whole number from 3/ },
    ...EXTERNAL,
  ],
}

for (const [option, refusals] of Object.entries(REFUSALS)) {
  describe(`npm start -- ${option}`, () => {
    for (const { name, flags, message } of refusals) {
      it(`refuses ${name}`, () => {
        const args = ['devnet/scenario/main.ts', '--once', option, ...flags]
        const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })

        assert.equal(status, 1)
        assert.match(stderr, message)
      })
    }
  })
}
