import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ProducerId } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { computeSlotSeconds, measureVerification } from '#devnet/scenario/slot-time.ts'
import { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { DutyWatch } from '#devnet/scenario/watch/duty-watch.ts'
import { HeadWatch } from '#devnet/scenario/watch/heads.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { recordingLog } from '#test/support/operator/duties.ts'
import { SignatureReader } from '../chaos/signatures.ts'
import { Tap, toSignedAttestation, toSignedBlock } from '../chaos/tap.ts'
import { until } from '../support/adapters/wait.ts'
import { byzantineNetwork, floodOthers } from '../support/processes/byzantine.ts'
import { type ChainCluster, MEMBERS, startChainCluster } from '../support/processes/chain-cluster.ts'

const BYZANTINE = 4 as ProducerId
/** Epochs with an attestation on the chain that show that duties go on. */
const ENOUGH = 2
const TIMEOUT_MS = 900_000
const PAUSE_MS = 200

type Line = { readonly message: string; readonly data: Readonly<Record<string, unknown>> }
/** What an honest member logs for each kind of attack. */
const WORDS: Readonly<Record<string, (line: Line) => boolean>> = {
  'a wrong value': ({ data }) => data.fault === 'refused-value',
  contradictions: ({ data }) => data.fault === 'equivocation',
  'stale rounds': ({ data }) => data.fault === 'stale-round',
  'bad partial signatures': ({ message }) => message === 'a cluster member sent a bad partial signature',
  'a pool that does not exist': ({ data }) => data.reason === 'unknown-pool',
  'duties that nobody has': ({ data }) => data.reason === 'no-such-duty',
}

// A member with its own keys and its own peer identity attacks three others. They need each other for every signature.
describe('a Byzantine member on real sockets', { timeout: 2_400_000 }, () => {
  const logs = new Map(MEMBERS.map((member) => [member, recordingLog()] as const))
  const reader = new SignatureReader()
  let cluster: ChainCluster
  let network: Peers
  let tap: Tap
  let duties: DutyWatch
  let heads: HeadWatch

  before(async () => {
    cluster = await startChainCluster(
      { slotSeconds: computeSlotSeconds(measureVerification()) },
      {
        async proxyBeacon(url) {
          tap = await new Tap(url, reader).open()
          return tap.url
        },
        getLog: (member) => logs.get(member)?.log ?? silentLog,
        wrapPorts(ports, operatorKey) {
          if (ports.network.self !== BYZANTINE) return ports
          network = ports.network
          return { ...ports, network: byzantineNetwork({ ...ports, operatorKey }) }
        },
      },
    )

    const { chain, node } = cluster
    const beacon = new BeaconApi(chain.beaconUrl)
    duties = new DutyWatch(beacon, {
      slotsPerEpoch: node.spec.slotsPerEpoch,
      onAttestation: (validator, { data }) => reader.attestation(toSignedAttestation(validator, data)),
    })
    heads = new HeadWatch(beacon)
    heads.onHead(async (head) => {
      reader.block(toSignedBlock(head))
      await duties.catchUp(head.slot)
    })
    void heads.follow(cluster.signal)
  })
  after(async () => {
    await cluster?.stop()
    tap?.close()
  })

  const named = (matches: (line: Line) => boolean): readonly unknown[] =>
    MEMBERS.filter((member) => member !== BYZANTINE).flatMap((member) =>
      (logs.get(member)?.lines ?? []).filter(matches).flatMap(({ data }) => data.producer ?? data.from),
    )
  const eventually = (what: string, condition: () => boolean): Promise<void> =>
    until(what, async () => sleep(PAUSE_MS, condition()), TIMEOUT_MS)

  const attestOn = async (): Promise<void> => {
    const { validatorIndex: validator, node } = cluster
    const epoch = Math.floor((heads.latest?.slot ?? 0) / node.spec.slotsPerEpoch) + 1
    const isDone = (): boolean =>
      duties.attestationsSince({ validator, epoch, head: heads.latest?.slot ?? 0 }).included >= ENOUGH
    await eventually('attestations on the chain', isDone)
  }

  it('is named in the logs for each kind of attack, and duties go on', async () => {
    for (const [attack, matches] of Object.entries(WORDS))
      await eventually(`${attack} in the log`, () => named(matches).includes(BYZANTINE))
    await attestOn()
  })

  it('is named and shut out when it floods the others, and duties go on', async () => {
    const stop = floodOthers(network, MEMBERS)
    await eventually('the flood in the log', () =>
      named(({ message }) => message === 'peer temporarily banned').includes(BYZANTINE),
    )
    stop()
    await attestOn()
  })

  it('has not made the others sign anything slashable', () => {
    assert.deepEqual(reader.violations, [])
    assert.equal(tap.unread, 0)
    assert.ok(tap.read > 0)
  })
})
