import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import type { NetworkState } from '#client/rules/network-state.ts'
import { toProducerId } from '#common/parse.ts'
import { EXPIRY_EPOCHS, exchangeForks, REPEAT_EPOCHS } from '#operator/app/forks/announcements.ts'
import { describeOutdatedNode, findUpdateDeadline } from '#operator/app/forks/outdated-nodes.ts'
import type { NamedSchedule } from '#operator/app/forks/schedules.ts'
import type { MessageHandler } from '#operator/ports/peers.ts'
import {
  decodeForkAnnouncement,
  encodeForkAnnouncement,
  type ForkAnnouncement,
} from '#operator/protocol/messages/fork.ts'
import { partialMock } from '#test/support/mock.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'

const SIZE: number = JSON.parse(readFileSync('deploy/parameters/mainnet.json', 'utf8')).numbers.clusterSize
const SPEC = { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 }
const EPOCH_MS = 384_000
const FULU = { version: '0x06000000', epoch: 0 } as const
const GLOAS = { version: '0x07000000', epoch: 500 } as const
const HEZE = { version: '0x08000000', epoch: 900 } as const

const range = (first: number, count: number) => Array.from({ length: count }, (_, at) => toProducerId(first + at))

function toSchedule(name: string, forks: Readonly<Record<string, ForkAnnouncement>>): NamedSchedule {
  const entries = Object.entries(forks).flatMap(([fork, { version, epoch }]) => [
    [`${fork}_FORK_VERSION`, version],
    [`${fork}_FORK_EPOCH`, String(epoch)],
  ])
  return { name, forks: Object.fromEntries(entries), blobEpochs: [9_000] }
}

/** Starts the operator of producer 1, whose first node has Gloas. Each other member has a node of its own. */
function start({ clusters = [range(1, SIZE)], fallback = { FULU, GLOAS } as Record<string, ForkAnnouncement> } = {}) {
  const scheduler = new Scheduler(0)
  const clock = new ProcessClock(scheduler)
  const schedules = [toSchedule('http://first', { FULU, GLOAS }), toSchedule('http://fallback', fallback)]
  const connectedAt = new Map(clusters.flat().flatMap((id) => (id === 1 ? [] : [[id, -EPOCH_MS] as [number, number]])))
  const sent: { to: number; fork: ForkAnnouncement | undefined }[] = []
  let receive: MessageHandler = assert.fail
  const pools = clusters.map((members, at) => [at + 1, { id: at + 1, stage: 'active', members }] as const)

  const getWarning = exchangeForks(
    {
      clock,
      spec: SPEC,
      ownProducerIds: range(1, 1),
      getState: () => partialMock<NetworkState>({ pools: new Map(pools) as never }),
      forks: { getFirstSchedule: () => schedules[0], listSchedules: () => schedules },
      network: {
        status: () =>
          [...connectedAt].map(([id, since]) => ({
            peerId: String(id),
            producers: range(id, 1),
            connected: true,
            connectedMs: clock.now() - since,
          })),
        forProducer: () => ({
          send: (to, _, bytes) => void sent.push({ to, fork: decodeForkAnnouncement(bytes) }),
          onMessage(_, handler) {
            receive = handler
            return () => {}
          },
        }),
      },
    },
    new AbortController().signal,
  )

  /** Lets `count` producers announce a fork, from the id `first` on. */
  const hear = (fork: ForkAnnouncement | Uint8Array, count: number, first = 2): void => {
    for (const from of range(first, count))
      receive(from, fork instanceof Uint8Array ? fork : encodeForkAnnouncement(fork))
  }

  const passEpochs = (epochs: number) => scheduler.run(clock.now() + epochs * EPOCH_MS, () => false)
  return { clock, schedules, connectedAt, sent, hear, passEpochs, getWarning }
}

describe('exchangeForks: what it sends', () => {
  it('tells each member the first node’s newest fork once, whatever a fallback schedules', async () => {
    const { sent, passEpochs } = start({ clusters: [range(1, SIZE), range(1, SIZE)], fallback: { FULU, GLOAS, HEZE } })

    await passEpochs(REPEAT_EPOCHS - 1)

    assert.deepEqual(
      sent,
      range(2, SIZE - 1).map((to) => ({ to, fork: GLOAS })),
    )
  })

  it('repeats that, also after the fork has begun', async () => {
    const { sent, passEpochs } = start()
    await passEpochs(GLOAS.epoch)
    sent.length = 0

    await passEpochs(REPEAT_EPOCHS)

    assert.deepEqual(
      sent.map(({ fork }) => fork),
      Array(SIZE - 1).fill(GLOAS),
    )
  })

  it('announces a new schedule within an epoch', async () => {
    const { sent, schedules, passEpochs } = start()
    sent.length = 0

    schedules[0] = toSchedule('http://first', { FULU, GLOAS, HEZE })
    await passEpochs(1)

    assert.deepEqual(
      sent.map(({ fork }) => fork),
      Array(SIZE - 1).fill(HEZE),
    )
  })

  it('tells a member again that has reconnected', async () => {
    const { sent, clock, connectedAt, passEpochs } = start()
    await passEpochs(1)
    sent.length = 0

    connectedAt.set(5, clock.now())
    await passEpochs(1)

    assert.deepEqual(sent, [{ to: 5, fork: GLOAS }])
  })
})

describe('exchangeForks: what it concludes', () => {
  for (const [size, needed] of [
    [SIZE, 6],
    [4, 2],
  ] as const) {
    it(`warns once ${needed} members of ${size} have announced a newer fork, however often fewer do`, () => {
      const { hear, getWarning } = start({ clusters: [range(1, size)] })
      for (let times = 0; times < size; times++) hear(HEZE, needed - 1)
      assert.equal(getWarning(), undefined)

      hear(HEZE, needed)

      assert.equal(
        describeOutdatedNode(getWarning() ?? assert.fail()).cause,
        `the beacon node http://first lacks the 0x08000000 fork of 1970-01-05 00:00 UTC, which ${needed} other members of pool 1 have announced`,
      )
    })
  }

  it('warns of a later epoch for its newest fork', () => {
    const { hear, getWarning } = start()

    hear({ ...GLOAS, epoch: 600 }, 6)

    assert.partialDeepStrictEqual(getWarning(), { name: 'gloas', at: 600 * EPOCH_MS })
  })

  it('sets the deadline by its node’s old date if the fork was postponed', () => {
    const { hear, getWarning } = start()

    hear({ ...GLOAS, epoch: 600 }, 6)

    assert.equal(findUpdateDeadline([getWarning() ?? assert.fail()]), GLOAS.epoch * EPOCH_MS)
  })

  for (const [what, fork] of Object.entries({
    'its own newest fork': GLOAS,
    'an earlier epoch for that fork': { ...GLOAS, epoch: 499 },
    'an older fork': FULU,
    'an older fork in a later epoch': { ...FULU, epoch: 900 },
    'an unknown fork before its own newest': { version: '0x05000000', epoch: 400 },
    'a fork without a date': { ...HEZE, epoch: 2 ** 32 - 1 },
    'a truncated message': encodeForkAnnouncement(HEZE).subarray(0, -1),
    'a message with a text after it': Buffer.concat([encodeForkAnnouncement(HEZE), Buffer.from('hi')]),
  } as const)) {
    it(`does not warn if all members announce ${what}`, () => {
      const { hear, getWarning } = start()

      hear(fork, SIZE - 1)

      assert.equal(getWarning(), undefined)
    })
  }

  it('does not warn of a fork that a fallback has', () => {
    const { hear, getWarning } = start({ fallback: { FULU, GLOAS, HEZE } })

    hear(HEZE, SIZE - 1)

    assert.equal(getWarning(), undefined)
  })

  it('warns although a fallback has invented a more distant fork', () => {
    const { hear, getWarning } = start({ fallback: { FULU, GLOAS, IZAR: { version: '0x09000000', epoch: 9e6 } } })

    hear(HEZE, 6)

    assert.equal(getWarning()?.at, HEZE.epoch * EPOCH_MS)
  })

  it('does not add up the members of different clusters, or strangers', () => {
    const { hear, getWarning } = start({ clusters: [range(1, SIZE), [...range(1, 1), ...range(20, SIZE - 1)]] })

    for (const first of [2, 20]) hear(HEZE, 5, first)
    hear(HEZE, SIZE, 100)

    assert.equal(getWarning(), undefined)
  })

  for (const epoch of [GLOAS.epoch + 1, 9e6]) {
    it(`keeps the date of six honest members if five faulty ones name epoch ${epoch}`, () => {
      const { hear, getWarning } = start()

      hear({ version: '0x66666666', epoch }, 5)
      hear(HEZE, 6, 7)

      assert.equal(getWarning()?.at, HEZE.epoch * EPOCH_MS)
    })
  }

  it('does not add up members that name different versions', () => {
    const { hear, getWarning } = start()

    hear(HEZE, 3)
    hear({ ...GLOAS, epoch: HEZE.epoch }, 3, 5)

    assert.equal(getWarning(), undefined)
  })

  for (const [what, honest, version, deadline] of [
    ['bring the deadline of a new fork forward', HEZE, GLOAS.version, HEZE.epoch],
    ['put off the deadline of a postponed fork', { ...GLOAS, epoch: 700 }, '0x55555555', GLOAS.epoch],
  ] as const) {
    it(`lets no faulty member ${what}, whatever its seat`, () => {
      for (const seat of range(2, SIZE - 1)) {
        const { hear, getWarning } = start()

        hear(honest, SIZE - 1)
        hear({ ...honest, version }, 1, seat)

        assert.equal(findUpdateDeadline([getWarning() ?? assert.fail()]), deadline * EPOCH_MS)
      }
    })
  }

  it('clears the warning once its node has the fork', () => {
    const { hear, schedules, getWarning } = start()
    hear(HEZE, 6)

    schedules[0] = toSchedule('http://first', { FULU, GLOAS, HEZE })

    assert.equal(getWarning(), undefined)
  })

  it('clears the warning once the members take their word back', () => {
    const { hear, getWarning } = start()
    hear(HEZE, 6)

    hear(GLOAS, 1)

    assert.equal(getWarning(), undefined)
  })

  it('keeps the warning through a lost repetition, and clears it once the members stay silent', async () => {
    const { hear, passEpochs, getWarning } = start()
    hear(HEZE, 6)

    await passEpochs(2 * REPEAT_EPOCHS + 1)
    assert.notEqual(getWarning(), undefined)

    await passEpochs(EXPIRY_EPOCHS - 2 * REPEAT_EPOCHS)
    assert.equal(getWarning(), undefined)
  })
})
