import assert from 'node:assert/strict'
import { it } from 'node:test'
import { decodeOffer, encodeOffer, MAX_OFFER_BYTES } from '#operator/protocol/messages/block.ts'
import { encode, hex, uint } from '#operator/protocol/messages/ssz.ts'

it('decodeOffer refuses an offer that is too long, or whose fork is no name', () => {
  const offer = { kind: 'block', round: 1, value: 0n, fork: 'gloas', blinded: false, ssz: new Uint8Array(1) } as const
  assert.throws(() => decodeOffer(encodeOffer({ ...offer, ssz: new Uint8Array(MAX_OFFER_BYTES) })), {
    code: 'TOO_LONG',
  })
  assert.throws(() => decodeOffer(encodeOffer({ ...offer, fork: 'gloas\n' })), { code: 'MALFORMED' })
})

it('encode refuses a value that does not fit its field', () => {
  for (const value of [-1, 0.5, 256]) assert.throws(() => encode(uint(1), value), /a number of 1 bytes/)
  for (const value of ['0x01', '0x010203'] as const) assert.throws(() => encode(hex(2), value), /expected 2 bytes/)
})
