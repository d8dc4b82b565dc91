import assert from 'node:assert/strict'
import { it } from 'node:test'
import { N, toBeHex } from 'ethers'
import type { EcdsaSignature, Root } from '#common/ids.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'

it('verifyEcdsa refuses the forms of a signature that the contracts refuse', () => {
  const key = new Uint8Array(32).fill(1)
  const digest = toBeHex(7, 32) as Root
  const verify = (signature: string): boolean =>
    verifyEcdsa({ digest, signature: signature as EcdsaSignature, address: privateKeyToAddress(key) })
  const signature = signEcdsa(digest, key)
  const r = signature.slice(0, 66)
  const s = signature.slice(66, 130)
  const isEven = signature.endsWith('1b')
  const highS = toBeHex(N - BigInt(`0x${s}`), 32).slice(2)
  assert.ok(verify(signature))
  assert.equal(verify(`${r}${highS}${isEven ? '1c' : '1b'}`), false)
  assert.equal(verify(`${r}${s}${isEven ? '00' : '01'}`), false)
  assert.equal(verify(`${signature}00`), false)
  assert.equal(verify(`${toBeHex(0, 32)}${s}1b`), false)
})
