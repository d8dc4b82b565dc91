import type { TestContext } from 'node:test'
import type { Hex, ProducerId } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { createSigner } from '#operator/signer/open.ts'
import { createTempDir, password, scryptCost } from '#test/support/operator/signer.ts'
import { sha } from '../crypto.ts'
import type { Environment, Tamper } from '../machine.ts'
import { type NetworkConditions, SimNetwork } from '../network.ts'
import { Random } from '../random.ts'
import { deriveSecretKey } from '../rotation/crypto.ts'
import { Scheduler } from '../scheduler.ts'
import {
  CeremonyChain,
  createProducer,
  GENESIS_MS,
  HALF_TIME_MS,
  ONE_ATTEMPT,
  type Periods,
  type SendFailure,
} from './chain.ts'
import { Member } from './member.ts'

const CALM: NetworkConditions = { drop: 0, duplicate: 0, maxDelayMs: 50, partitions: 0 }
export const STORM: NetworkConditions = { drop: 0.3, duplicate: 0.2, maxDelayMs: 3_000, partitions: 2 }

export type Simulation = Omit<Environment, 'network'> & {
  readonly network: SimNetwork
  readonly members: readonly Member[]
  /** Runs until the condition holds; fails when it does not within so many milliseconds of virtual time. */
  until(what: string, isDone: () => boolean, withinMs?: number): Promise<void>
  /** Lets so many milliseconds pass. */
  pass(ms: number): Promise<void>
}

export type SimulationOptions = {
  readonly size: number
  readonly seed?: number
  readonly networkConditions?: NetworkConditions
  /** The storm lasts so long. */
  readonly healAfterMs?: number
  readonly sendFailure?: SendFailure
  /** If set, the members start at the draw. Otherwise they start when t members are enough. */
  readonly periods?: Periods
  /** The faulty members by producer id. They can sign anything, with `deriveFaultyKey`. */
  readonly faulty?: ReadonlyMap<number, Tamper>
  /** Producers that are not started. */
  readonly absent?: readonly number[]
}

/** Returns the operator key of a faulty member, which uses it outside of its signer. */
export const deriveFaultyKey = (id: number): Uint8Array => hexToBytes(sha('faulty', id))

/**
 * Creates members with real signers and the real ceremony service, on a simulated network and chain. No cluster is
 * drawn yet.
 */
export async function createSimulation(test: TestContext, options: SimulationOptions): Promise<Simulation> {
  const { size, seed = 1, networkConditions = CALM, healAfterMs = 20_000 } = options
  const random = new Random(seed)
  const start = options.periods === undefined ? HALF_TIME_MS : GENESIS_MS
  const scheduler = new Scheduler(start)
  const network = new SimNetwork({
    scheduler,
    random: random.fork(),
    networkConditions,
    start,
    healAt: start + healAfterMs,
    size,
  })
  const ids = Array.from({ length: size }, (_, at) => (at + 1) as ProducerId)
  const setups = await Promise.all(
    ids.map(async (id) => {
      const dataDir = createTempDir(test)
      const known = { operatorKey: Buffer.from(deriveFaultyKey(id)), signingKey: deriveSecretKey('faulty', id) }
      const keys = await createSigner({
        dataDir,
        password,
        scryptCost,
        ...(options.faulty?.has(id) && { secrets: known }),
      })
      return { id, dataDir, producer: createProducer(id, keys.operatorAddress, keys.signingKey) }
    }),
  )
  const producers = setups.map(({ producer }) => producer)
  const { sendFailure = () => undefined, periods = ONE_ATTEMPT } = options
  const chain = new CeremonyChain({ scheduler, random: random.fork(), producers, sendFailure, periods })
  const members: Member[] = []
  const pass = (ms: number): Promise<void> => scheduler.run(scheduler.now + ms, () => false)
  const sim: Simulation = {
    scheduler,
    network,
    chain,
    members,
    pass,
    until: async (what, isDone, withinMs = 120_000) => {
      await scheduler.run(scheduler.now + withinMs, isDone)
      if (isDone()) return

      const states = members.map(({ id, stages, waitingFor, ended }) => {
        const stage = stages.at(-1)
        return `member ${id} at ${stage} waiting for ${stage && waitingFor.get(stage)?.join()} ${JSON.stringify(ended)}`
      })
      throw new Error(
        `expected ${what} within ${withinMs} ms\n${states.join('\n')}\n${members.flatMap((member) => member.warnings).join('\n')}`,
      )
    },
  }

  for (const { id, dataDir } of setups) {
    members.push(new Member(sim, { id, dataDir, tamper: options.faulty?.get(id) ?? (() => ({})) }))
  }

  test.after(() => {
    for (const member of members) member.kill()
  })
  for (const member of members) if (!options.absent?.includes(member.id)) await member.start()
  return sim
}

export const joinWords = (words: readonly Hex[]): Hex => `0x${words.map((word) => word.slice(2)).join('')}`
