import assert from 'node:assert/strict'
import { it } from 'node:test'
import { bitsOf } from '../../../../client/cluster.ts'
import type { Address, Epoch, MemberIndex, ProducerId, Root } from '../../../../client/ids.ts'
import { rotationFailureDigest } from '../../../../operator/protocol/messages/failure.ts'
import { rotationRoll } from '../../../../operator/rotation/roll.ts'
import { INTERFACES } from '../../../../upkeep/contracts/interfaces.ts'
import { keysOf } from '../../simulation/keygen/keys.ts'
import { rotationFrom } from '../protocol/resharing/support.ts'

const members = (...places: readonly number[]): bigint => bitsOf(places as readonly number[] as readonly MemberIndex[])

it('the roll of a rotation names members of each cluster by their places there, under the domain of Rotations', () => {
  const { rotation } = rotationFrom(33n, { presentSize: 4, size: 4 })
  const rotations = `0x${'99'.repeat(20)}` as Address
  const setup = { view: { ...rotation, presentRound: 0 }, members: [], publicSharesHash: '0x' as Root, rotations, deadline: 7 as Epoch }
  const roll = rotationRoll(setup, () => true)
  // The second next member, and the fourth present one.
  const absent = members(2, 8)
  const expected = rotationFailureDigest({ ...rotation, contract: rotations }, { absentPresent: 0b1000n, absentNext: 0b0010n })
  assert.equal(roll.digest(absent), expected)
  const signature = keysOf(1 as ProducerId).signing.sign(expected)
  const { contract, method, args } = roll.call({ absent, signers: members(1, 3, 4, 5, 6, 7), signature })
  const decoded = INTERFACES[contract].decodeFunctionData(method, INTERFACES[contract].encodeFunctionData(method, args))
  assert.deepEqual([method, ...decoded.slice(0, 3)], ['nameAbsent', BigInt(rotation.poolId), 0b1000n, 0b0010n])
  assert.deepEqual(decoded[3].toArray().slice(0, 2), [0b0111n, 0b1101n])
})
