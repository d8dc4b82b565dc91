import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toEpoch, toRoot } from '../../../../../ethereum/core/parse.ts'
import { finalizedStateOf } from '../../../../../operator/protocol/state/finalized-state.ts'
import { phaseOf, signingTerm } from '../../../../../operator/protocol/state/terms.ts'
import { NO_NETWORK, type Pool } from '../../../../../upkeep/core/network.ts'
import { networkOf, poolOf } from '../../../../upkeep/support.ts'

const first = { round: 1, from: toEpoch(0) }
const rotated = poolOf(1, { terms: [first, { round: 5, from: toEpoch(104) }], publicSharesHash: toRoot(`0x${'55'.repeat(32)}`) })
const finalAt = (epoch: number, pool: Pool, earlier = NO_NETWORK) =>
  finalizedStateOf(networkOf([], [pool]), toEpoch(epoch), earlier).pools.get(pool.id)

describe('the final part of a head', () => {
  it('has a takeover only if the epoch of its result is final', () => {
    const signing = (epoch: number) => signingTerm({ head: rotated, finalized: finalAt(epoch, rotated) }, toEpoch(110))?.round
    assert.deepEqual([signing(100), signing(101)], [undefined, 5])
    assert.equal(finalAt(100, rotated)?.publicSharesHash, undefined)
  })

  it('ends no attempt that the head alone has ended, and has no pool without a validator', () => {
    const ended = { ...rotated, isEnding: true, isClosed: true, replacement: { ...rotated.replacement, lastDraw: 9 } }
    assert.equal(phaseOf(finalAt(100, ended) ?? assert.fail(), { round: 5, attempt: 1 }), 'to come')
    assert.equal(finalAt(100, poolOf(1, { validatorIndex: undefined })), undefined)
  })

  it('keeps what an earlier run knew, unless the head shows more', () => {
    const known = poolOf(1, { terms: [first] })
    assert.equal(finalAt(100, rotated, networkOf([], [known])), known)
    assert.deepEqual(finalAt(101, rotated, networkOf([], [known]))?.terms, rotated.terms)
  })
})
