import assert from 'node:assert/strict'
import { it } from 'node:test'
import { recordingLog } from '#test/support/operator/duties.ts'
import { ceremonyFloods, openCeremony, openRotation, rotationFloods } from './ceremonies.ts'

for (const [name, open, changeAt] of [
  ['a key generation', openCeremony, () => ceremonyFloods()['choice round-change']],
  ['a rotation', openRotation, () => rotationFloods()['choice round-change']],
] as const) {
  it(`${name} does not warn of a member whose round changes come out of order`, async () => {
    const recording = recordingLog()
    const { receive } = await open(recording)
    for (const bytes of [1, 0].map(changeAt())) receive(bytes)

    const faults = recording.lines.filter(({ data }) => data.fault !== undefined)
    assert.deepEqual(
      faults.map(({ level, data }) => [level, data.fault]),
      [['debug', 'stale-round']],
    )
  })
}
