import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, ProducerId } from '#common/ids.ts'
import { getClusterProtocol } from '#operator/protocol/state/protocols.ts'
import { runSeed } from '#test/support/simulation/run.ts'

/** What a member has registered, and the newest protocol of the release that it runs. */
type Member = { readonly registered: string; readonly newest: number }

const OLD: Member = { registered: '/ip4/203.0.113.7/tcp/9000#proof', newest: 3 }
const NEW: Member = { registered: `${OLD.registered}#3,4@9`, newest: 4 }
/** Speaks protocol 4 from the second epoch of the simulation on. */
const LATE: Member = { registered: `${OLD.registered}#3,4@11`, newest: 4 }

/** Runs a cluster of four. Returns the rules that the first bad schedule broke, and all protocols that were spoken. */
async function run(members: readonly Member[], speak: (member: Member, epoch: Epoch) => number) {
  const usedProtocols = new Set<string>()

  const getProtocol = (id: ProducerId, epoch: Epoch): number => {
    const protocol = speak(members[id - 1] ?? OLD, epoch)
    usedProtocols.add(`epoch ${epoch}: ${protocol}`)
    return protocol
  }

  const violations: string[] = []
  for (let seed = 1; seed <= 5 && violations.length === 0; seed++)
    violations.push(...(await runSeed({ seed, size: 4, getProtocol })))

  const inEpochs = [...usedProtocols].filter((text) => /^epoch 1[01]:/.test(text)).toSorted()
  return { violations, usedProtocols: inEpochs }
}

const ruled =
  (members: readonly Member[]) =>
  ({ newest }: Member, epoch: Epoch): number =>
    getClusterProtocol(
      members.map(({ registered }) => registered),
      epoch,
      newest,
    )

describe('a cluster whose members run two releases', () => {
  it('does all duties in the older protocol while one member has not announced the newer one', async () => {
    const members = [OLD, NEW, OLD, NEW]
    const { violations, usedProtocols } = await run(members, ruled(members))
    assert.deepEqual(violations, [])
    assert.deepEqual(usedProtocols, ['epoch 10: 3', 'epoch 11: 3'])
  })

  it('switches to the newer protocol in the first epoch that all have announced, and misses no duty', async () => {
    const members = [LATE, NEW, NEW, NEW]
    const { violations, usedProtocols } = await run(members, ruled(members))
    assert.deepEqual(violations, [])
    assert.deepEqual(usedProtocols, ['epoch 10: 3', 'epoch 11: 4'])
  })

  it('would miss its duties if each member used its own newest protocol', async () => {
    const { violations } = await run([OLD, NEW, OLD, NEW], ({ newest }) => newest)
    assert.match(violations[0] ?? 'nothing was missed', /^termination/)
  })
})
