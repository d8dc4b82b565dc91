import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { MemberIndex, Root } from '#common/ids.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { computeQbftDigest } from '#operator/protocol/messages/qbft.ts'
import { createQbftIdentity, type QbftIdentityOptions } from '#operator/protocol/qbft/identity.ts'
import { type QbftInstance, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { partialMock } from '#test/support/mock.ts'
import { sha } from '#test/support/simulation/crypto.ts'

const instance = partialMock<QbftInstance>({ poolId: 1, height: 1, duty: 1 })

describe('QbftIdentity.verify', () => {
  const key = new Uint8Array(32).fill(1)
  const members = [key, new Uint8Array(32).fill(2)].map(privateKeyToAddress)
  const domainSeparator = sha('domain') as Root
  const statement = {
    type: 'round-change',
    round: 3,
    value: ZERO_ROOT,
    preparedRound: 1,
    preparedValue: sha('value') as Root,
  } as const
  const signature = signEcdsa(computeQbftDigest(domainSeparator, instance, statement), key)
  const signed = { ...statement, sender: 1 as MemberIndex, signature }

  for (const [name, change] of [
    ['another type', { type: 'commit' }],
    ['another round', { round: 4 }],
    ['another value', { value: sha('other') as Root }],
    ['another prepared round', { preparedRound: 2 }],
    ['another prepared value', { preparedValue: sha('other') as Root }],
    ['another member as its sender', { sender: 2 as MemberIndex }],
    ['a sender that is no member', { sender: 3 as MemberIndex }],
  ] as const) {
    it(`rejects a known signature on a statement with ${name}`, () => {
      const { verify } = createQbftIdentity(
        partialMock<QbftIdentityOptions>({ instance, domainSeparator, members, verifyEcdsa }),
      )
      assert.ok(verify(signed))

      const isAccepted = verify({ ...signed, ...change })

      assert.equal(isAccepted, false)
    })
  }
})

describe('QbftIdentity with a signer that fails', () => {
  function setUp() {
    const reasons: unknown[] = []
    const identity = createQbftIdentity(
      partialMock<QbftIdentityOptions>({
        instance,
        key: { listSigned: () => Promise.reject('no records'), sign: () => Promise.reject('refused') },
        onRefused: (reason: unknown) => reasons.push(reason),
      }),
    )
    return { identity, reasons }
  }

  it('reports the reason instead of resuming', async () => {
    const { identity, reasons } = setUp()

    const resumed = await identity.resume()

    assert.equal(resumed, undefined)
    assert.deepEqual(reasons, ['no records'])
  })

  it('reports the reason instead of signing', async () => {
    const { identity, reasons } = setUp()
    const prepare = { type: 'prepare', round: 1, value: ZERO_ROOT, preparedRound: 0, preparedValue: ZERO_ROOT } as const

    const signature = await identity.sign(prepare)

    assert.equal(signature, undefined)
    assert.deepEqual(reasons, ['refused'])
  })
})
