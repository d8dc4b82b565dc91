import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import { Signature, solidityPackedKeccak256, TypedDataEncoder } from 'ethers'
import type { EcdsaSignature, Epoch, Hex, MemberIndex, PoolId, ProducerId, Root } from '../../../../../client/ids.ts'
import { CodecError } from '../../../../../operator/protocol/messages/bytes.ts'
import { signEcdsa } from '../../../../../operator/protocol/messages/ecdsa.ts'
import { domainSeparatorOf } from '../../../../../operator/protocol/messages/eip712.ts'
import {
  compactSignature,
  decodePayMessage,
  encodePayMessage,
  type PayMessage,
  payDigest,
} from '../../../../../operator/protocol/messages/pay.ts'

const period = { poolId: 7 as PoolId, since: 100 as Epoch, until: 6_400 as Epoch }
const signature = `0x${'ab'.repeat(64)}1b` as EcdsaSignature
const attendance = [10_000, 0, 9_999, 5_000]
const seen = [1, 4].map((place) => ({ place: place as MemberIndex, attendance, signature }))
const messages: readonly PayMessage[] = [
  { period, kind: 'seen', seen },
  { period, kind: 'proposal', seen: [] },
  { period, kind: 'signed', attendance, signature },
]

describe('messages about pay sheets', () => {
  it('are read as they were written', () => {
    for (const message of messages) assert.deepEqual(decodePayMessage(encodePayMessage(message)), message)
  })

  it('are refused when they are cut, longer, of another kind, or say what cannot be', () => {
    const [first] = messages
    const bytes = encodePayMessage(first as PayMessage)
    const cases = [bytes.subarray(0, -1), Uint8Array.from([...bytes, 0]), Uint8Array.from([4, ...bytes.subarray(1)])]
    for (const wrong of cases) assert.throws(() => decodePayMessage(wrong), CodecError)
    const twice = encodePayMessage({ period, kind: 'seen', seen: [...seen, ...seen] })
    assert.throws(() => decodePayMessage(twice), /expected places in ascending order/)
    const over = encodePayMessage({ period, kind: 'signed', attendance: [10_001], signature })
    assert.throws(() => decodePayMessage(over), /expected a number from 0 to 10000, got 10001/)
    for (let i = 0; i < 500; i++) assert.throws(() => decodePayMessage(randomBytes(i)), CodecError)
  })

  it('are signed as the contract hashes a sheet', () => {
    const members = [4, 2, 9, 11] as readonly number[] as readonly ProducerId[]
    const verifyingContract = `0x${'99'.repeat(20)}` as Hex
    const types = {
      PaySheet: [
        { name: 'poolId', type: 'uint32' },
        { name: 'cluster', type: 'bytes32' },
        { name: 'since', type: 'uint32' },
        { name: 'until', type: 'uint32' },
        { name: 'attendance', type: 'uint16[]' },
      ],
    }
    const cluster = solidityPackedKeccak256(['uint256[]'], [members])
    const expected = TypedDataEncoder.hash({ name: 'Open Pools', version: '1', chainId: 5n, verifyingContract }, types, {
      ...period,
      cluster,
      attendance,
    })
    const domain = domainSeparatorOf({ chainId: 5n, contract: verifyingContract })
    assert.equal(payDigest('sheet', domain, { period, members, attendance }), expected)
    assert.notEqual(payDigest('seen', domain, { period, members, attendance }), expected)
  })

  it('have signatures that EIP-2098 shortens', () => {
    const parities = new Set<number>()
    for (let i = 1; i <= 20; i++) {
      const signed = signEcdsa(`0x${'00'.repeat(31)}${i.toString(16).padStart(2, '0')}` as Root, Buffer.alloc(32, 7))
      const { r, yParityAndS, yParity } = Signature.from(signed)
      assert.deepEqual(compactSignature(signed), { r, vs: yParityAndS })
      parities.add(yParity)
    }
    assert.equal(parities.size, 2)
  })
})
