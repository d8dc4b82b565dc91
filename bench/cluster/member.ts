// The process of one cluster member: does what the bench asks over the parent's channel, and ends
// with it.
import { createHash } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { reasonOf } from '../../client/errors.ts'
import type { ProducerId } from '../../client/ids.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import { systemClock as clock } from '../../operator/adapters/clock.ts'
import { addressToRegister } from '../../operator/adapters/p2p/identity.ts'
import { type P2pNetwork, startNetwork } from '../../operator/adapters/p2p/network.ts'
import type { Network } from '../../operator/core/ports/network.ts'
import { createSigner, openSigner, type Signer } from '../../operator/signer/open.ts'
import { proveInThread } from '../../upkeep/proofs/prover.ts'
import { dkgLowerBoundMs } from '../dkg-lower-bound.ts'
import { watchLoop } from '../support/loop.ts'
import { BareThreshold } from '../threshold.ts'
import { startBenchCeremonies } from './ceremonies.ts'
import { startBenchDuties } from './duties.ts'
import type { Card, DutyReport, Notice, Request } from './protocol.ts'

const password = 'a password of the benchmark'
/** The benchmark does not measure how long a key folder takes to open. */
const SCRYPT_COST = 2 ** 12
const MEETING_MS = 30_000

const quit = new AbortController()
const tell = (notice: Notice): void => {
  process.send?.(notice)
}
const complain = (message: string, data: object = {}): void => console.error(`${message} ${JSON.stringify(data)}`)
const log: Log = { debug() {}, info() {}, warn() {}, error: complain, child: () => log }

type Home = { readonly self: ProducerId; readonly signer: Signer; readonly node: P2pNetwork; readonly network: Network }
let home: Home | undefined
let members: readonly Card[] = []
let ceremonies: ReturnType<typeof startBenchCeremonies> | undefined
let report: (() => DutyReport) | undefined
const bare = new BareThreshold()
let longestHoldUp: (() => number) | undefined

function there<T>(thing: T | undefined): T {
  if (thing === undefined) throw new Error('asked out of order')
  return thing
}

async function create(self: ProducerId, dataDir: string): Promise<Omit<Card, 'id'>> {
  mkdirSync(dataDir, { recursive: true })
  const { operatorAddress, signingKey } = await createSigner({ dataDir, password, scryptCost: SCRYPT_COST })
  const signer = await openSigner({ dataDir, password })
  const seed = createHash('sha256').update(dataDir).digest()
  const network = await startNetwork({ selves: [self], seed, listen: ['/ip4/127.0.0.1/tcp/0'], log })
  home = { self, signer, node: network, network: network.of(self) }
  const address = (network.addresses()[0] ?? '').replace(/\/p2p\/.*/, '')
  return { operator: operatorAddress, signingKey, peerAddress: await addressToRegister({ address, seed, operator: operatorAddress }) }
}

async function meet(cards: readonly Card[], slotMs: number): Promise<void> {
  const { self, signer, node, network } = there(home)
  members = cards
  node.setPeers(cards.map(({ id, operator, peerAddress }) => ({ producer: id, operator, address: peerAddress })))
  for (const end = Date.now() + MEETING_MS; node.status().some(({ connected }) => !connected); await delay(50)) {
    if (Date.now() > end) throw new Error('the members did not find each other')
  }
  ceremonies = startBenchCeremonies({ self, members, slotMs, signer, network, clock, log, tell, signal: quit.signal })
}

/** Counts are rare, so each one starts the thread. */
async function count({ source, question }: Extract<Request, { kind: 'count' }>): Promise<boolean> {
  const stop = new AbortController()
  try {
    const answer = await proveInThread(source, stop.signal)(question)
    return 'answer' in answer && answer.answer !== undefined
  } finally {
    stop.abort()
  }
}

async function answer(request: Request): Promise<unknown> {
  switch (request.kind) {
    case 'create':
      return create(request.id, request.dataDir)
    case 'meet':
      return meet(request.members, request.slotMs)
    case 'draw':
      return there(ceremonies).draw(request.poolId)
    case 'registered':
      return there(ceremonies).registered(request.pool)
    case 'attest':
      report = startBenchDuties({ ...there(home), ...request, members, clock, log, signal: quit.signal })
      return undefined
    case 'report':
      return there(report)()
    case 'floor':
      return dkgLowerBoundMs(request.size)
    case 'threshold': {
      const prepared = bare.prepare()
      const start = performance.now()
      bare.floor(prepared)
      return performance.now() - start
    }
    case 'watch':
      longestHoldUp = watchLoop()
      return undefined
    case 'held-up':
      return there(longestHoldUp)()
    case 'count':
      return count(request)
    case 'cpu': {
      const { user, system } = process.cpuUsage()
      return (user + system) / 1000
    }
  }
}

process.on('message', ({ id, request }: { readonly id: number; readonly request: Request }) => {
  answer(request).then(
    (done) => tell({ kind: 'done', request: id, answer: done }),
    (error: unknown) => tell({ kind: 'failed', request: id, reason: reasonOf(error) }),
  )
})
process.on('disconnect', () => process.exit(0))
