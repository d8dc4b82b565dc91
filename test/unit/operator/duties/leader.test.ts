import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeThreshold } from '#client/rules/cluster.ts'
import { OpenPoolsError } from '#common/errors.ts'
import type { PartialSignature } from '#common/ids.ts'
import { EPOCH_MS, propose, type Signer } from './one-proposal.ts'

class Refusal extends OpenPoolsError<string> {}

const refuseWith =
  (code: string): Signer =>
  () =>
    Promise.reject(new Refusal(code, code))
const delay =
  (ms: number, signer: Signer): Signer =>
  (request) =>
    request.sleep(ms).then(() => signer(request))
const repeat = (count: number, signer: Signer): Signer[] => Array.from({ length: count }, () => signer)

const healthy: Signer = ({ sign }) => sign()
const failing = refuseWith('CANNOT_WRITE')
const slow = delay(8_000, healthy)
const frozen: Signer = () => new Promise(() => {})
const forging: Signer = async () => `0x${'13'.repeat(192)}` as PartialSignature

const BOTH = ['block', 'payload']
/** A rejected payload only counts as missed when the chain has lacked it for two epochs. */
const UNTIL_VERDICT_MS = 3 * EPOCH_MS

for (const size of [4, 16]) {
  const tolerated = size - computeThreshold(size)

  for (const fork of ['fulu', 'gloas'] as const) {
    const expected = fork === 'gloas' ? BOTH : ['block']

    describe(`the leader of ${size} members on ${fork}`, () => {
      for (const [name, signer] of Object.entries({ failing, slow, frozen })) {
        it(`publishes with exactly t signatures of others, without waiting for its ${name} signer`, async () => {
          const { events } = await propose({ size, fork, signers: [signer, ...repeat(tolerated - 1, frozen)] })

          assert.deepEqual(
            events.slice(0, expected.length),
            expected.map((what) => `published ${what}`),
          )
        })
      }

      it('publishes nothing if one of only t signatures is forged', async () => {
        const { published } = await propose({ size, fork, signers: [...repeat(tolerated, failing), forging] })

        assert.deepEqual(published, [])
      })
    })
  }
}

describe('a leader with a faulty signer', () => {
  for (const [name, signer] of Object.entries({ failing, frozen })) {
    it(`reports its ${name} signer for both duties`, async () => {
      const { outcomes } = await propose({ signers: [signer] })

      assert.partialDeepStrictEqual(outcomes, { proposal: 'SIGNER_REFUSED', payload: 'SIGNER_REFUSED' })
    })

    it(`counts only the other members for pay if its signer is ${name}`, async () => {
      const { paidTurns } = await propose({ signers: [signer] })

      assert.deepEqual(paidTurns, [2, 3, 4])
    })
  }

  it('counts itself for pay if it signs after publishing', async () => {
    const { paidTurns } = await propose({ signers: [slow] })

    assert.deepEqual(paidTurns, [1, 2, 3, 4])
  })

  it('completes both duties if it signs after publishing', async () => {
    const { outcomes } = await propose({ signers: [slow] })

    assert.partialDeepStrictEqual(outcomes, { proposal: 'done', payload: 'done' })
  })

  it('publishes the payload if its signer freezes after signing the block', async () => {
    const { published } = await propose({ signers: [frozen], affects: ['payload'] })

    assert.deepEqual(published, BOTH)
  })

  it('leaves the block to the next leader if its signer froze before the RANDAO reveal', async () => {
    const { published, onChain } = await propose({ signers: [frozen], affects: ['randao', 'block', 'payload'] })

    assert.deepEqual(published, [])
    assert.deepEqual(onChain, BOTH)
  })

  for (const [when, ms] of Object.entries({
    immediately: 0,
    'after the others': 1_000,
    'epochs later': 3 * EPOCH_MS,
  })) {
    it(`starts the payload duty once if its signer answers ${when}`, async () => {
      const { payloadStarts } = await propose({ signers: [delay(ms, healthy)], runMs: ms + EPOCH_MS })

      assert.equal(payloadStarts, 1)
    })
  }
})

describe('a leader whose signer refuses for good', () => {
  for (const code of ['DOUBLE_BLOCK', 'FENCED']) {
    it(`ends the duty and starts no payload if ${code} comes before the quorum`, async () => {
      const { published, payloadStarts, outcomes } = await propose({ signers: [refuseWith(code)] })

      assert.deepEqual(published, [])
      assert.equal(payloadStarts, 0)
      assert.equal(outcomes.proposal, 'SIGNER_REFUSED')
    })
  }

  it('still reports a refusal that comes after it has published', async () => {
    const { published, outcomes } = await propose({ signers: [delay(1_000, refuseWith('FENCED'))] })

    assert.deepEqual(published, BOTH)
    assert.equal(outcomes.proposal, 'SIGNER_REFUSED')
  })
})

describe('a leader with a faulty signer and a second problem', () => {
  const slowThenFrozen: Signer = (request) => (request.type === 'block' ? slow : frozen)(request)

  for (const [name, signer] of Object.entries({ failing, frozen, 'slow and then frozen': slowThenFrozen })) {
    it(`reports that its node rejected the block, although its signer is ${name}`, async () => {
      const { outcomes } = await propose({ signers: [signer], rejects: 'block' })

      assert.equal(outcomes.proposal, 'BROADCAST_REFUSED')
    })

    it(`reports that its node rejected the payload, although its signer is ${name}`, async () => {
      const { outcomes } = await propose({ signers: [signer], rejects: 'payload', runMs: UNTIL_VERDICT_MS })

      assert.equal(outcomes.payload, 'BROADCAST_REFUSED')
    })
  }

  it('logs the signer’s failure even if its node rejects the block', async () => {
    const { warnings } = await propose({ signers: [failing], affects: ['block'], rejects: 'block' })

    assert.match(String(warnings[0]?.data.reason), /CANNOT_WRITE/)
  })

  it('stops asking its signer when the slot ends, even if its node has rejected the block', async () => {
    const { requestsAfterSlot } = await propose({ signers: [failing], rejects: 'block' })

    assert.equal(requestsAfterSlot, 0)
  })

  it('does not blame its signer if too few others sign the payload', async () => {
    const failFor =
      (type: string): Signer =>
      (request) =>
        (request.type === type ? failing : healthy)(request)

    const { outcomes } = await propose({ signers: [failFor('block'), ...repeat(2, failFor('payload'))] })

    assert.equal(outcomes.payload, 'TOO_FEW_PARTIALS')
  })

  it('publishes despite four forged signatures among 16, and pays none of them', async () => {
    const signers = [frozen, ...repeat(4, forging), ...repeat(11, delay(100, healthy))]

    const { published, paidTurns } = await propose({ size: 16, signers })

    assert.deepEqual(published, BOTH)
    assert.deepEqual(paidTurns, [6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16])
  })

  it('waits for its slow signer if the quorum needs it', async () => {
    const { published } = await propose({ signers: [delay(1_000, healthy), frozen] })

    assert.deepEqual(published, BOTH)
  })

  it('keeps its turn if all signers fail at first, and publishes when the others recover', async () => {
    const failOnce = (): Signer => {
      let requests = 0
      return (request) => (requests++ === 0 ? failing : healthy)(request)
    }

    const { published } = await propose({ signers: [failing, failOnce(), failOnce(), failOnce()] })

    assert.deepEqual(published, BOTH)
  })
})

describe('a healthy leader', () => {
  it('completes both duties without a warning', async () => {
    const { outcomes, warnings } = await propose({ signers: [] })

    assert.partialDeepStrictEqual(outcomes, { proposal: 'done', payload: 'done' })
    assert.deepEqual(warnings, [])
  })

  it('reports how many members have signed if they are too few', async () => {
    const { warnings } = await propose({ size: 16, signers: [healthy, ...repeat(6, frozen)] })

    assert.match(String(warnings.find(({ message }) => message === 'duty missed')?.data.detail), /: 10 of 11,/)
  })
})
