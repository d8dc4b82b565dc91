import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { MISSED_DUTY_REASONS } from '#client/operator/missed-duties.ts'
import { STAGES } from '#operator/duties/pipeline.ts'
import { DUTY_CODES, type DutyType } from '#operator/duties/types.ts'
import { runDelay } from './delay.ts'
import { runOutage } from './outage.ts'

/** Declares the tests in which other members die at each stage of each kind of duty. */
export function describeDutyBlame(size: number): void {
  describe(`a healthy member of ${size}`, () => {
    for (const type of Object.keys(DUTY_CODES) as DutyType[]) {
      for (const stage of STAGES) {
        it(`blames the members that die after the stage "${stage}" of the ${type} duty`, async () => {
          const { victims, cluster, missed, failures } = await runOutage({ size, type, stage })

          assert.deepEqual(failures, [])
          assert.deepEqual(
            missed.filter(({ reason = 'INTERNAL' }) => MISSED_DUTY_REASONS[reason].blame !== 'cluster'),
            [],
          )
          assert.equal(cluster?.state, 'no quorum')
          assert.deepEqual(cluster?.silent, victims)
        })
      }
    }

    for (const type of Object.keys(DUTY_CODES) as DutyType[]) {
      for (const fraction of [0.45, 0.95]) {
        it(`fails no task if members hold their ${type} messages back for ${fraction} slots`, async () => {
          assert.deepEqual((await runDelay({ size, type, fraction })).failures, [])
        })
      }
    }

    it('blames the cluster for a block whose RANDAO reveal left too little time', async () => {
      const { proposal } = await runDelay({ size, type: 'randao', fraction: 0.95 })
      assert.equal(MISSED_DUTY_REASONS[proposal?.reason ?? 'INTERNAL'].blame, 'cluster')
    })

    it('still blames a beacon node that had the time to build a block', async () => {
      const { proposal } = await runDelay({ size, type: 'randao', fraction: 0.1, buildSlots: 2 })
      assert.equal(proposal?.reason, 'NO_BEACON_DATA')
    })

    it('names one dead member while the pool goes on signing', async () => {
      const { victims, cluster } = await runOutage({ size, type: 'attestation', stage: 'wait', dead: 1 })
      assert.equal(cluster?.recent.at(-1)?.isSigned, true)
      assert.deepEqual(cluster?.silent, victims)
    })

    it('does not count members that agree, but then do not sign', async () => {
      const { victims, cluster } = await runOutage({ size, type: 'attestation', stage: 'agree' })
      assert.equal(cluster?.recent[0]?.heard.length, size - victims.length)
    })

    it('suspects itself if it hears nobody', async () => {
      const { cluster } = await runOutage({ size, type: 'attestation', stage: 'wait', dead: size - 1 })
      assert.equal(cluster?.state, 'cut off')
    })

    it('gives a block the reason of its missing RANDAO reveal', async () => {
      const { missed } = await runOutage({ size, type: 'randao', stage: 'wait' })
      assert.equal(missed.find(({ type }) => type === 'proposal')?.reason, 'NO_RANDAO')
    })
  })
}
