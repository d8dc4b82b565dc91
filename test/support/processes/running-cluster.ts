import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { formatEther, JsonRpcProvider, parseEther } from 'ethers'
import { readChainFacts } from '#deploy/chain.ts'
import { deployNetwork } from '#deploy/deploy.ts'
import { type ProtocolParameters, readParameters } from '#deploy/parameters.ts'
import { GETH_STATE_HISTORY } from '#devnet/chain/options.ts'
import { type RunningChain, startChain } from '#devnet/chain/start-chain.ts'
import { type Contracts, connectContracts } from '#devnet/scenario/contracts.ts'
import {
  createOperator,
  type Endpoints,
  type Operator,
  registerOperator,
  startOperator,
} from '#devnet/scenario/operators.ts'
import { Processes } from '#devnet/scenario/processes.ts'
import { computeSlotSeconds, measureVerification } from '#devnet/scenario/slot-time.ts'
import { until } from '#devnet/scenario/wait.ts'
import { createAccount, deriveWallet } from '#devnet/scenario/wallets.ts'
import { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { DutyWatch } from '#devnet/scenario/watch/duty-watch.ts'
import { HeadWatch } from '#devnet/scenario/watch/heads.ts'
import { MemoryWatch } from '#devnet/scenario/watch/memory.ts'
import { ProcessExits } from '#devnet/scenario/watch/process-exits.ts'
import type { OperatorStatus } from '#operator/app/status.ts'

/** A busy machine needs longer to make a key. */
const ATTEMPT_EPOCHS = 80n
/** Longer than any test. So the first clusters keep their pools, and nobody drops out of draws. */
const LONG_EPOCHS = 10_000n
/** Producers of each operator. */
const PRODUCERS = [1, 1, 1, 1]
/** Attestations on chain that show that duties go on. */
const ENOUGH = 3
/** The index of the staker in the chain's mnemonic. */
export const STAKER_INDEX = 20

type Clients = Pick<Endpoints, 'executionUrl' | 'beaconUrl'>
type Options = {
  /** How many producers each operator serves: four together. */
  readonly producers?: readonly number[]
  /** How many pools of `maxPoolSize` there are. With 0, nobody stakes, and the start is much quicker. */
  readonly pools?: number
  readonly slotSeconds?: number
  /** The epoch at which the chain forks to Gloas. By default that is right after its start. */
  readonly gloasEpoch?: number
  /** The epoch at which the chain forks to Heze. By default it stays in Gloas. */
  readonly hezeEpoch?: number
  /** The address at which the chain listens, and at which the operators listen for peers. */
  readonly host?: string
  /** How many of the first operators in `producers` have no open port. */
  readonly closedPorts?: number
  /** How many validators the chain runs itself. */
  readonly chainValidators?: number
  /** Recent blocks whose states the execution client serves. */
  readonly stateHistory?: number
  /** Parameters of the protocol that differ from those of the devnet. */
  readonly choices?: Partial<ProtocolParameters>
  /** Returns where operators reach the clients. */
  readonly getClientUrls?: (clients: Clients, chain: RunningChain) => Promise<Clients>
  /** Is called for each operator when it is registered. */
  readonly start?: (operator: Operator, network: Endpoints) => Promise<void> | void
  /** Is called with each attestation that a block includes. */
  readonly onAttestation?: ConstructorParameters<typeof DutyWatch>[1]['onAttestation']
}

type Parts = {
  readonly chain: RunningChain
  readonly network: Endpoints
  readonly contracts: Contracts
  /** In the order of their numbers. */
  readonly operators: readonly Operator[]
  readonly beacon: BeaconApi
  readonly duties: DutyWatch
  readonly heads: HeadWatch
  readonly slotsPerEpoch: number
  /** The indices of the pools' validators. */
  readonly validators: readonly number[]
}

/**
 * One cluster of four producers and their real operators on a local Ethereum, with a pool or more that attest. The
 * operators have pruned, checkpoint-synced nodes. Only the watchers of the test can read old blocks.
 */
export class RunningCluster {
  readonly folder = mkdtempSync(join(tmpdir(), 'openpools-running-'))
  readonly watchers = { processes: new Processes(), memory: new MemoryWatch(), exits: new ProcessExits() }
  readonly #shutdown = new AbortController()
  #chain: RunningChain | undefined
  #provider: JsonRpcProvider | undefined
  #parts: Parts | undefined

  get signal(): AbortSignal {
    return this.#shutdown.signal
  }

  get parts(): Parts {
    if (this.#parts === undefined) throw new Error('the cluster has not started')
    return this.#parts
  }

  /** Resolves when the validators of all pools are active. */
  async start(options: Options = {}): Promise<void> {
    this.#parts = await this.#begin(options)
  }

  eventually<T>(probe: () => Promise<T | undefined>): Promise<T> {
    return until(probe, this.signal)
  }

  slotNow(): number {
    return this.parts.heads.latest?.slot ?? 0
  }

  /** Waits until the chain has attestations of the first pool from an epoch that begins only now. */
  async attestOn(): Promise<void> {
    const { duties, slotsPerEpoch, validators } = this.parts
    const epoch = Math.floor(this.slotNow() / slotsPerEpoch) + 1
    const validator = validators[0] ?? 0
    await this.eventually(
      async () => duties.attestationsSince({ validator, epoch, head: this.slotNow() }).included >= ENOUGH || undefined,
    )
  }

  async readStatus({ httpPort }: Operator): Promise<OperatorStatus | undefined> {
    const answer = await fetch(`http://127.0.0.1:${httpPort}/status`, { signal: AbortSignal.timeout(2_000) }).catch(
      () => undefined,
    )
    return answer?.ok ? ((await answer.json()) as OperatorStatus) : undefined
  }

  /** Breaks off everything that waits. */
  end(reason: Error): void {
    this.#shutdown.abort(reason)
  }

  async stop({ keep = false } = {}): Promise<void> {
    this.end(new Error('the test is over'))
    await this.watchers.processes.stopAll()
    this.#provider?.destroy()
    await this.#chain?.stop()
    if (!keep) rmSync(this.folder, { recursive: true, force: true })
  }

  async #begin({
    producers = PRODUCERS,
    pools: poolCount = 1,
    slotSeconds,
    gloasEpoch,
    hezeEpoch,
    host = '127.0.0.1',
    closedPorts = 0,
    chainValidators,
    stateHistory = GETH_STATE_HISTORY,
    choices = {},
    getClientUrls = async (clients) => clients,
    start,
    onAttestation,
  }: Options): Promise<Parts> {
    const { folder, watchers, signal } = this
    const { processes } = watchers
    const dataDir = join(folder, 'chain')
    const chain = await startChain({
      host,
      entryQueueEpochs: 0,
      stateHistory,
      ...(chainValidators !== undefined && { validators: chainValidators }),
      ...(gloasEpoch !== undefined && { gloasEpoch }),
      ...(hezeEpoch !== undefined && { hezeEpoch }),
      slotSeconds: slotSeconds ?? computeSlotSeconds(measureVerification()),
      dataDir,
      logFile: join(dataDir, 'beacon.log'),
    })
    this.#chain = chain

    const { mnemonic } = chain
    void chain.ended.then((status) => this.#shutdown.abort(new Error(`the chain ended with status ${status}`)))
    watchers.exits.onUnexpectedExit((reason) => this.#shutdown.abort(new Error(reason)))

    const provider = new JsonRpcProvider(chain.executionUrl, undefined, { pollingInterval: 250, cacheTimeout: -1 })
    this.#provider = provider

    const facts = await readChainFacts(chain.beaconUrl)
    const parameters = {
      ...readParameters('devnet'),
      minProducers: BigInt(producers.reduce((sum, count) => sum + count, 0)),
      maxPoolSize: parseEther('56'),
      maxLeverage: 1_000n,
      term: LONG_EPOCHS,
      deadline: LONG_EPOCHS,
      checkInValidity: LONG_EPOCHS,
      unbondingPeriod: LONG_EPOCHS,
      attemptLength: ATTEMPT_EPOCHS,
      ...choices,
    }
    const { addresses } = await deployNetwork({
      signer: deriveWallet(mnemonic, 0).connect(provider),
      chain: facts,
      parameters,
    })
    const { executionUrl, beaconUrl } = await getClientUrls(
      { executionUrl: chain.executionUrl, beaconUrl: chain.prunedBeaconUrl },
      chain,
    )
    const network: Endpoints = { executionUrl, beaconUrl, registry: addresses.registry, pageUrl: '' }

    const person = (name: string, index: number) => createAccount({ name, mnemonic, index, dataDir: folder })
    const owners = await Promise.all(producers.map((_, at) => person(`new-owner-${at}`, at + 1)))
    const createHome = (at: number) => ({
      host: '127.0.0.1',
      listenHost: host,
      publicHost: at < closedPorts ? undefined : host,
      launcher: [],
    })
    const operators = await Promise.all(
      owners.map((owner, at) =>
        createOperator({
          name: `new-${at}`,
          owner,
          dataDir: folder,
          processes,
          producers: producers[at],
          createHome: () => createHome(at),
        }),
      ),
    )
    await Promise.all(operators.map((operator) => registerOperator(operator, network, processes)))
    operators.sort((a, b) => a.producerId - b.producerId)

    const staker = await person('staker', STAKER_INDEX)
    const stake = parameters.maxPoolSize * BigInt(poolCount) - parameters.bond * parameters.minProducers
    if (poolCount > 0)
      await processes.run('cli/main.ts', [
        'stake',
        formatEther(stake),
        '--rpc-url',
        network.executionUrl,
        '--registry',
        network.registry,
        ...['--key-file', staker.keyFile, '--yes', '--key-password-file', staker.passwordFile],
      ])

    for (const operator of operators) {
      if (start === undefined) startOperator(operator, network, watchers)
      else await start(operator, network)
    }

    const beacon = new BeaconApi(chain.beaconUrl)
    const slotsPerEpoch = Number(facts.slotsPerEpoch)
    const duties = new DutyWatch(beacon, { slotsPerEpoch, onAttestation })
    const heads = new HeadWatch(beacon)
    heads.onHead(({ slot }) => duties.catchUp(slot))
    void heads.follow(signal)

    const contracts = connectContracts(addresses, provider)
    const { pools } = contracts
    const keys = await this.eventually(async () => {
      const found = await Promise.all(
        Array.from({ length: poolCount }, async (_, at) => (await pools.keys(at + 1)).publicKey),
      )
      return found.includes('0x') ? undefined : found
    })
    const validators = await this.eventually(async () => {
      const active = (await beacon.validators('head', keys)).filter(({ status }) => status === 'active_ongoing')
      return active.length === keys.length ? active.map(({ index }) => index) : undefined
    })
    return { chain, network, contracts, operators, beacon, duties, heads, slotsPerEpoch, validators }
  }
}
