import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { readStopAdvice } from '#cli/producer/install/stop-advice.ts'
import { formatSummary } from '#cli/producer/status/summary.ts'
import { formatStatusTable, readStatus } from '#cli/producer/status/table.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { partialMock } from '#test/support/mock.ts'
import { mockFinding } from '#test/support/operator/status.ts'

const counts = { due: 0, done: 0, missed: 0, included: 0, notIncluded: 0 }
const KEY = `0x${'8a'.repeat(24)}${'01'.repeat(24)}`

const NOW = Date.UTC(2026, 0, 2)
const PRODUCER = {
  producerId: 3,
  operator: `0x${'cd'.repeat(20)}`,
  checkedInAt: Date.UTC(2026, 0, 1),
  drawable: { from: 0, until: Date.UTC(2026, 0, 29) },
  checkInObstacle: null,
  bondUnlocksAt: null,
  isBondWithdrawn: false,
  earned: { pooledEth: '1500000000000000000', cdt: '20000000000000000000' },
  paid: { pooledEth: '2000000000000000000', cdt: '5000000000000000000', since: Date.UTC(2025, 5, 1) },
}

const POOL = {
  poolId: 1,
  producerId: 3,
  phase: 'active',
  members: [3, 1, 7, 5],
  deposit: null,
  publicKey: KEY,
  validatorIndex: 17,
  share: true,
  termEndsAt: Date.UTC(2026, 1, 3, 4, 5),
  rotationDeadlineAt: null,
  stall: null,
}
const MISSED = {
  type: 'attestation',
  poolId: 1,
  producerId: 3,
  slot: 99,
  state: 'missed',
  reason: 'NO_CONSENSUS',
  detail: 'no quorum',
  included: true,
}
const CEREMONY = {
  producerId: 3,
  poolId: 7,
  drawId: 2,
  attempt: 2,
  isRotation: true,
  stage: 'agree',
  since: NOW - 2_000,
  waitingFor: [2],
  blocker: null,
  timeoutAt: null,
  members: [3, 1],
  oldMembers: [7, 5],
  isRegistered: false,
  deadlineAt: NOW + 200_000,
  qualified: [3],
  complaints: [{ member: 1, dealer: 4, guilty: 'dealer', fault: 'share' }],
  faults: [{ member: 4, rule: 'BAD_SHARE', reason: 'a bad share' }],
}

const FINDING = mockFinding({ consequences: [mockFinding()] })

/** A status as it comes over the wire. */
function createStatus(change: object): OperatorStatus {
  return partialMock<OperatorStatus>({
    state: 'running',
    ready: true,
    findings: [],
    producers: [PRODUCER],
    operator: `0x${'ab'.repeat(20)}`,
    balance: '500000000000000000',
    peersConnected: 5,
    peersKnown: 6,
    reached: { by: 3, of: 3 },
    head: { slot: 120, block: 118 },
    finalized: { epoch: 27, block: 107 },
    endpoints: { beacon: [{ state: 'up', since: 0, reason: '' }], execution: [{ state: 'up', since: 0, reason: '' }] },
    pools: [],
    clusters: [],
    stop: { verdict: 'no', reasons: ['pool 1 would stop'] },
    ceremonies: [],
    duties: {
      attestations: counts,
      proposals: counts,
      randaoReveals: counts,
      syncMessages: counts,
      syncSelections: counts,
      syncContributions: counts,
      selections: counts,
      aggregates: counts,
      payloads: counts,
      payloadAttestations: counts,
      preferences: counts,
      missedBecause: {},
      lastMissed: [],
    },
    unknownFork: null,
    dkgMs: [],
    consensusMs: [],
    dutyMs: [],
    roundChanges: 0,
    lastProofAt: NOW - 80_000,
    ...change,
  })
}

describe('formatStatusTable', () => {
  it('shows a healthy operator in a few lines', () => {
    const consensusMs = Array.from({ length: 100 }, (_, at) => at + 1)
    const attestations = { due: 40, done: 39, missed: 1, included: 38, notIncluded: 0 }
    const duties = { ...createStatus({}).duties, attestations, lastMissed: [MISSED] }
    const waiting = { ...POOL, poolId: 2, phase: 'deposit', deposit: { tries: 3, last: 'missed' } }
    const lines = formatStatusTable(createStatus({ consensusMs, pools: [POOL, waiting], duties }), NOW)
    const text = lines.join('\n')
    assert.match(text, /^ +2 +3 +deposit: attempts: 3, latest: missed +3 1 7 5 /m)
    assert.match(text, /^state +running, ready$/m)
    assert.match(text, /^for gas +0\.5 ETH$/m)
    assert.match(text, /^peers +5 of 6 connected$/m)
    assert.match(text, /^port +reached by 3 of 3 other operators$/m)
    assert.match(text, /^head +slot 120, block 118$/m)
    assert.match(
      text,
      /^ +3 +0x(cd){20} +2 +3\.5 ETH as bETH, 25 CDT since 2025-06-01 +1\.5 ETH as bETH, 20 CDT +2026-01-01 00:00 UTC +can be drawn until 2026-01-29 00:00 UTC$/m,
    )
    assert.match(text, /^balance proof +1 min 20 s ago$/m)
    assert.match(text, /^consensus +51 ms, 95% within 96 ms \(100\)$/m)
    assert.match(text, /^signature +–$/m)
    assert.match(text, /^ +1 +3 +active +3 1 7 5 +17 +yes +2026-02-03 04:05 UTC +0x8a8a8a8a8a…010101$/m)
    assert.match(text, /^ +attestations +40 +39 +1 +38 +0$/m)
    assert.doesNotMatch(text, /proposals/)
    assert.match(text, /^ +attestation +1 +3 +99 +yes +NO_CONSENSUS +no quorum$/m)
    assert.match(text, /^missed: this operator did not .*Other members of the cluster may have/m)
    assert.match(text, /^NO_CONSENSUS: The cluster did not decide/m)
    assert.ok(lines.every((line) => line === line.trimEnd()))
  })

  it('shows the table of a running ceremony, and why an earlier one failed', () => {
    const ceremonies = [{ ...CEREMONY, attempt: 1, outcome: 'no dealing of member 3' }, CEREMONY]
    const text = formatStatusTable(createStatus({ ceremonies }), NOW).join('\n')
    assert.match(text, /^ceremonies\n {2}pool 7, producer 3, rotation, draw 2, attempt 2\n {4}stage +agree /m)
    assert.match(text, /^ {4}waiting for +member 2 \(producer 1\)$/m)
    assert.match(text, /^ {2}pool 7, .* draw 2: failed at "agree": no dealing of member 3$/m)
    assert.match(formatStatusTable(createStatus({})).join('\n'), /^ceremonies: none$/m)
  })

  it('claims no relay that it does not have, and says if nobody has tried its port', () => {
    const getPort = (status: object) =>
      formatStatusTable(createStatus({ reached: null, ...status })).find((line) => line.startsWith('port')) ?? ''
    assert.match(getPort({ hasAddress: null }), /^port +–$/)
    assert.match(getPort({ hasAddress: true }), /no other operator has dialed it yet$/)
    assert.match(getPort({ hasAddress: false }), /other operators relay for this one$/)
    assert.match(
      getPort({ hasAddress: false, findings: [{ ...FINDING, subject: 'peers' }] }),
      /no operator is relaying for this one yet$/,
    )
  })

  it('says whether a producer can be drawn, why it does not check in, and when its bond is free', () => {
    const getLine = (change: object) =>
      formatStatusTable(createStatus({ producers: [{ ...PRODUCER, ...change }] }), NOW).find((line) =>
        line.includes('0xcdcd'),
      ) ?? ''
    assert.match(getLine({ checkedInAt: null, drawable: null }), /never +cannot be drawn until it checks in$/)
    assert.match(
      getLine({ drawable: { from: Date.UTC(2026, 0, 15), until: Date.UTC(2026, 0, 29) } }),
      /from 2026-01-15 00:00 UTC$/,
    )
    assert.match(
      getLine({ drawable: { from: 0, until: NOW }, checkInObstacle: 'PENALTIES' }),
      /cannot be drawn .*"openpools add-bond"$/,
    )
    assert.match(
      getLine({ bondUnlocksAt: Date.UTC(2026, 2, 20) }),
      /unlocks on 2026-03-20 00:00 UTC: then run "openpools leave --take-bond --producer 3"/,
    )
    assert.match(getLine({ bondUnlocksAt: Date.UTC(2026, 2, 20), isBondWithdrawn: true }), /its owner has the bond/)
  })

  it('shows the nodes that are down, and what is not known yet', () => {
    const endpoints = {
      beacon: [{ state: 'down', since: Date.UTC(2026, 0, 2), reason: 'connect ECONNREFUSED' }],
      execution: [{ state: 'otherChain', since: 0, reason: 'it is of chain 1' }],
    }
    const status = createStatus({ ready: false, endpoints, producers: [], head: { slot: null, block: null } })
    const text = formatStatusTable(status).join('\n')
    assert.match(text, /^state +running, not ready$/m)
    assert.match(text, /^producers: none$/m)
    assert.match(text, /^beacon node +down since 2026-01-02T00:00:00\.000Z$/m)
    assert.match(text, /^execution +on a different chain since 1970/m)
    assert.match(text, /^head +slot –, block –$/m)
    assert.match(text, /^pools: none$/m)
  })

  it('names several servers of a kind', () => {
    const beacon = [
      { name: 'http://one:5052', state: 'behind', since: Date.UTC(2026, 0, 2), reason: 'its head is 9 slots older' },
      { name: 'http://two:5052', state: 'up', since: 0, reason: '', version: 'Lodestar/v1.46.0' },
    ]
    const text = formatStatusTable(createStatus({ endpoints: { beacon, execution: [] } })).join('\n')
    assert.match(
      text,
      /^beacon node +http:\/\/one:5052 behind since 2026-01-02T00:00:00\.000Z\n +http:\/\/two:5052 up, Lodestar\/v1\.46\.0$/m,
    )
  })

  it('says once what an operator waits for, and shows no date in 1970', () => {
    const state = 'waiting for the beacon node: connect ECONNREFUSED 127.0.0.1:5052'
    const endpoints = { beacon: [], execution: [] }
    const findings = [{ ...FINDING, code: 'STARTING', cause: `the operator is ${state}` }]
    const text = formatStatusTable(createStatus({ state, ready: false, findings, endpoints })).join('\n')
    assert.equal(text.match(/ECONNREFUSED/g)?.length, 1)
    assert.match(text, /^beacon node +–$/m)
    assert.doesNotMatch(text, /1970/)
  })
})

/** Yields a copy of a JSON value for each place in it, with `text` in that place: as a value, or as a further key. */
function* plantEverywhere(value: unknown, text: string): Generator<unknown> {
  yield text
  if (typeof value !== 'object' || value === null) return
  if (!Array.isArray(value)) yield { ...value, [text]: 0 }
  for (const [key, field] of Object.entries(value))
    for (const planted of plantEverywhere(field, text)) yield Object.assign(structuredClone(value), { [key]: planted })
}

describe('readStatus', () => {
  let answer: () => readonly [status: number, body: unknown] = () => [200, createStatus({})]
  const server = new TestServer((request, response) => {
    const [status, body] = answer()
    if (request.url === '/status') sendJson(response, body, status)
    else sendJson(response, {}, 404)
  })
  before(() => server.start())
  after(() => server.stop())

  it('returns the status that an operator serves', async () => {
    assert.equal((await readStatus(server.url)).producers[0]?.producerId, 3)
    assert.equal((await readStatus(`${server.url}/`)).producers[0]?.producerId, 3)
  })

  it('lets no field bring a control character to the terminal, in the table, the JSON or an error', async () => {
    // Clears the screen in two ways, sets the title, rewrites the line, adds a line, and reverses the text.
    const attack = '\u001b[2J\u009b2J\u001b]0;title\u0007\r\n\u202e'
    const node = { name: 'one', state: 'down', since: 0, reason: 'refused' }
    const full = createStatus({
      findings: [FINDING],
      networkWaitsFor: 'producers',
      unknownFork: { name: 'heze', at: NOW, node: 'http://beacon:5052' },
      forks: { current: { name: 'gloas', epoch: 1, at: 0 }, next: { name: 'heze', epoch: 2, at: NOW } },
      gas: { spent: '1', dailyGasBudget: '2', maxGasPrice: '3', heldBack: [{ label: 'draw', at: 0, reason: 'dear' }] },
      endpoints: { beacon: [node, { ...node, state: 'up', version: 'v1' }], execution: [node] },
      pools: [{ ...POOL, deposit: { tries: 1, last: 'missed' }, stall: { code: 'BLOCKED', reason: 'no proof' } }],
      ceremonies: [CEREMONY, { ...CEREMONY, blocker: 'no finality' }, { ...CEREMONY, outcome: 'no dealing' }],
      duties: { ...createStatus({}).duties, attestations: { ...counts, due: 1, missed: 1 }, lastMissed: [MISSED] },
    })
    let escapedTables = 0

    for (const hostile of plantEverywhere(full, attack)) {
      answer = () => [200, hostile]

      const lines: string[] = []

      try {
        const status = await readStatus(server.url)
        lines.push(JSON.stringify(status))

        const table = [...formatSummary(status, { isVerbose: true }), ...formatStatusTable(status, NOW)]
        lines.push(...table)
        if (table.some((line) => line.includes('\\u{1b}[2J'))) escapedTables++
      } catch (error) {
        lines.push(getErrorMessage(error))
      }

      for (const line of lines) assert.doesNotMatch(line, /[\p{Cc}\p{Cf}]/u)
    }

    assert.ok(escapedTables > 50, `only ${escapedTables} fields were printed`)
  })

  it('gives `install` the advice on stopping', async () => {
    answer = () => [200, createStatus({})]
    assert.deepEqual(await readStopAdvice(server.url), ['Safe to restart the operator? No. Pool 1 would stop.'])
  })

  for (const field of ['clusters', 'stop']) {
    it(`does not hold up \`install\` if the status lacks "${field}"`, async () => {
      answer = () => [200, createStatus({ [field]: undefined })]
      assert.match((await readStopAdvice(server.url)).join(), /Unknown/)
    })
  }

  it('gives `install` no advice if no operator runs', async () => {
    assert.deepEqual(await readStopAdvice('http://127.0.0.1:2'), [])
  })

  it('throws if another program responds', async () => {
    for (const other of [
      [404, {}],
      [200, []],
      [200, 'hello'],
      [200, null],
      [500, createStatus({})],
    ] as const) {
      answer = () => other
      await assert.rejects(readStatus(server.url), {
        code: 'NO_ANSWER',
        message: /is not an operator \(HTTP \d+\)/,
      })
    }
  })

  it('throws if another program responds with a list of clusters', async () => {
    answer = () => [200, { clusters: [] }]
    await assert.rejects(readStatus(server.url), { code: 'NO_ANSWER', message: /is not an operator/ })
  })
})

it('formatSummary says what the network waits for, and nothing of it once there is a validator', () => {
  const findRow = (change: object) => formatSummary(createStatus(change)).find((line) => line.startsWith('  Network'))
  assert.match(
    findRow({ networkWaitsFor: 'no one has an open port' }) ?? '',
    /no validator yet: no one has an open port$/,
  )
  assert.equal(findRow({ networkWaitsFor: null }), undefined)
})

it('formatStatusTable tells a promise from an enforced bid, and names a builder that was not reached', () => {
  const block = { poolId: 1, value: '1500000000000000000' }
  const blocks = [
    { ...block, slot: 7, valueSource: 'bid' },
    { ...block, slot: 8, valueSource: 'promise', builder: 'a.example' },
  ]
  const builders = [
    { host: 'a.example', slot: 8, problem: null },
    { host: 'b.example', slot: 8, problem: 'it got no request' },
  ]

  const text = formatStatusTable(createStatus({ blocks, builders }), NOW).join('\n')

  assert.match(text, /7 +1\.5 ETH .* Ethereum enforces\n.* 8 +1\.5 ETH .* promise, which nothing enforces +a\.example/)
  assert.match(text, /a\.example +8 +asked\n +b\.example +8 +it got no request/)
})
