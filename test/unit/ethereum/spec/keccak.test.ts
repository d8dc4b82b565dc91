import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import { keccak_256 } from '@noble/hashes/sha3.js'
import { hexlify, keccak256 as ofEthers } from 'ethers'
import { keccak256 } from '#ethereum/spec/keccak.ts'

describe('keccak256', () => {
  it('agrees with noble’s at all lengths around its blocks, and on a megabyte', () => {
    const inputs = [...Array.from({ length: 420 }, (_, length) => randomBytes(length)), randomBytes(1 << 20)]
    // All first, then all compared: no digest may share its memory with the next.
    const digests = inputs.map((input) => keccak256(input))
    assert.deepEqual(
      digests,
      inputs.map((input) => hexlify(keccak_256(input))),
    )
  })

  it('takes hex as ethers does', () => {
    assert.equal(ofEthers('0x01'), keccak256('0x01'))
    assert.equal(ofEthers('0x'), '0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470')
  })
})
