import assert from 'node:assert/strict'
import { it } from 'node:test'
import { PublicKey } from '@chainsafe/blst'
import { hexToBytes } from '../../../../ethereum/core/parse.ts'
import { relaysOf } from '../../../../operator/app/relays.ts'

const KEY = `0x${'ab'.repeat(48)}`

it('knows the relays of mainnet, whatever the own one is, and elsewhere the own one alone', () => {
  const known = relaysOf(1n, undefined)
  assert.equal(known.size, 7)
  for (const key of known) PublicKey.fromBytes(hexToBytes(key), true)
  assert.deepEqual(relaysOf(1n, `https://${KEY}@relay.example`), known)
  assert.deepEqual([...relaysOf(2n, `https://${KEY}@relay.example`)], [KEY])
  assert.equal(relaysOf(2n, 'http://127.0.0.1:18550').size, 0)
})
