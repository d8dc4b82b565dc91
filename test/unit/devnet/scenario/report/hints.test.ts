import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LOOPBACK } from '#devnet/scenario/network/homes.ts'
import type { Operator } from '#devnet/scenario/operators.ts'
import { formatHints } from '#devnet/scenario/report/hints.ts'
import { chooseLeaver } from '#devnet/scenario/stages/departure.ts'

const account = (name: string) => ({
  name,
  address: '0xaa',
  keyFile: `/data/${name}.json`,
  passwordFile: '/data/password.txt',
})
const operator = (id: number): Operator => ({
  name: `operator-${id}`,
  owner: account(`owner-${id}`),
  dataDir: `/data/operator-${id}`,
  p2pPort: 9000 + id,
  httpPort: 8000 + id,
  home: LOOPBACK.createHome(id, { port: 9000 + id, isOpen: true }),
  producerId: id,
  producerIds: [id],
  process: undefined,
  state: 'running',
})

it('formatHints names an operator that chooseLeaver never picks, in its status and ceremony commands', () => {
  const operators = [operator(1), operator(2)]
  // operator-2 has fewer seats, but users are told to watch it.
  const { leaver, seats } = chooseLeaver({ operators, pools: [{ members: [1, 2] }, { members: [1] }] })
  assert.equal(leaver.name, 'operator-1')
  assert.equal(seats, 2)

  const network = {
    executionUrl: 'http://execution',
    beaconUrl: 'http://beacon',
    registry: '0xdd',
    pageUrl: 'http://page',
  }
  const hints = formatHints({ network, stakers: [account('staker-1')], operators })
  const commands = hints.flatMap((line) => line.match(/\.\/openpools status.*/) ?? [])
  assert.deepEqual(commands, ['./openpools status --url http://127.0.0.1:8002'])
  assert.match(hints.at(-1) ?? '', /\/data\/operator-N, .* owner-N\.json/)
})
