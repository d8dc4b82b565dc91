import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { decodeOffer, encodeOffer, MAX_OFFER_BYTES } from '#operator/protocol/messages/block.ts'
import { encode, hex, uint } from '#operator/protocol/messages/ssz.ts'

describe('decodeOffer', () => {
  const offer = { kind: 'block', round: 1, value: 0n, fork: 'gloas', blinded: false, ssz: new Uint8Array(1) } as const

  it('refuses an offer whose block makes it longer than the limit', () => {
    const bytes = encodeOffer({ ...offer, ssz: new Uint8Array(MAX_OFFER_BYTES) })

    assert.throws(() => decodeOffer(bytes), { code: 'TOO_LONG' })
  })

  it('refuses an offer with a line break in its fork name', () => {
    const bytes = encodeOffer({ ...offer, fork: 'gloas\n' })

    assert.throws(() => decodeOffer(bytes), { code: 'MALFORMED' })
  })
})

describe('encode', () => {
  for (const value of [-1, 0.5, 256]) {
    it(`refuses ${value} for an unsigned integer of one byte`, () => {
      assert.throws(() => encode(uint(1), value), /a number of 1 bytes/)
    })
  }

  for (const value of ['0x01', '0x010203'] as const) {
    it(`refuses ${value} for a field of exactly two bytes`, () => {
      assert.throws(() => encode(hex(2), value), /expected 2 bytes/)
    })
  }
})
