import type { CeremonyStage } from '#client/operator/ceremony-stages.ts'
import type { ProducerId } from '#common/ids.ts'
import type { Log, LogData } from '#common/log.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { notifySignerOfChanges } from '#operator/app/node/notify-signer.ts'
import { startCeremonies } from '#operator/ceremonies/service.ts'
import type { CeremonyPorts, CeremonyProgress } from '#operator/ceremonies/types.ts'
import type { DealingDispute } from '#operator/ports/disputes.ts'
import { memoryStore } from '../operator/pay.ts'
import { recordFailures } from './blame/failures.ts'
import type { CeremonyChain } from './keygen/chain.ts'
import type { SimNetwork } from './network.ts'
import { ProcessClock, type Scheduler } from './scheduler.ts'
import { scheme, verifyEcdsa } from './verifiers.ts'

/** What all machines of a simulated ceremony share. */
export type Environment = {
  readonly scheduler: Scheduler
  readonly network: Pick<SimNetwork, 'port'>
  readonly chain: CeremonyChain
}

/** Makes a producer faulty, by replacing any of its ports. */
export type Tamper = (ports: CeremonyPorts) => Partial<CeremonyPorts>

type SignerPorts = Pick<CeremonyPorts, 'secrets' | 'operatorKey' | 'restoredIn'> &
  Pick<Parameters<typeof notifySignerOfChanges>[0], 'shares'>

/**
 * A producer's machine, which runs the real ceremony service and records what it does. A subclass supplies the signer:
 * `Member` opens one on real files, and `Node` has one in memory, which can crash after any write.
 */
export abstract class Machine {
  readonly id: ProducerId
  readonly stages: CeremonyStage[] = []
  progress: CeremonyProgress | undefined
  readonly waitingFor = new Map<CeremonyStage, readonly number[]>()
  readonly blockers = new Set<string>()
  readonly ended: { readonly registered: boolean; readonly reason?: string }[] = []
  /** The evidence that it would take to the chain. */
  readonly disputes: DealingDispute[] = []
  readonly tasks = recordFailures()
  readonly warnings: string[] = []
  /** The producers whose faults are in its log. */
  readonly accused = new Set<ProducerId>()
  ecdsaChecks = 0
  /** Called at each first entry of a stage in a process. */
  onStage: (stage: CeremonyStage) => void = () => {}
  protected readonly env: Environment
  readonly #tamper: Tamper | undefined
  readonly #store = memoryStore()

  constructor(env: Environment, { id, tamper }: { readonly id: ProducerId; readonly tamper: Tamper | undefined }) {
    this.env = env
    this.id = id
    this.#tamper = tamper
  }

  /** Starts the ceremony service, which reaches others only while `isAlive`. Returns a function that stops it. */
  protected startService({ shares, ...signer }: SignerPorts, isAlive: () => boolean): () => void {
    const { scheduler, network, chain } = this.env
    const controller = new AbortController()
    const clock = new ProcessClock(scheduler)
    const ports: CeremonyPorts = {
      ...signer,
      self: this.id,
      clock,
      beacon: { spec: chain.spec } as BeaconNode,
      chain: chain.follower(this.id, isAlive),
      contracts: chain.contracts(this.id),
      network: network.port(this.id, isAlive),
      termEvidence: chain.termEvidence,
      verifyEcdsa: (request) => {
        this.ecdsaChecks += 1
        return verifyEcdsa(request)
      },
      scheme,
      disputes: { raise: async (dispute) => void this.disputes.push(dispute) },
      store: this.#store,
      hasIzarBegun: () => chain.epoch >= chain.izarEpoch,
      observer: this.#createObserver(isAlive),
      log: this.#createLog(),
    }
    notifySignerOfChanges({ ...ports, shares, spec: chain.spec }, controller.signal)
    startCeremonies({ ...ports, ...this.#tamper?.(ports) }, controller.signal)

    return () => {
      clock.stop()
      controller.abort(new Error('killed'))
    }
  }

  #createObserver(isAlive: () => boolean): CeremonyPorts['observer'] {
    const enteredStages = new Set<CeremonyStage>()
    return {
      onProgress: (_, progress) => {
        if (!isAlive()) return

        const { stage, waitingFor, blocker } = progress
        this.progress = progress
        this.waitingFor.set(stage, waitingFor)
        if (blocker !== null) this.blockers.add(blocker)
        if (enteredStages.has(stage)) return
        enteredStages.add(stage)
        this.stages.push(stage)
        this.onStage(stage)
      },
      onSigned: () => {},
      onEnded: (_, outcome) => this.ended.push(outcome),
    }
  }

  #createLog(): Log {
    const note = (message: string, data: LogData = {}): void => {
      this.warnings.push(`${this.id}: ${message} ${JSON.stringify(data)}`)
      // A warning about a share accuses nobody: an honest dealer can lack the key of a member that has joined twice.
      if (data.producer !== undefined && data.share === undefined) this.accused.add(data.producer as ProducerId)
    }

    const log: Log = { debug() {}, info() {}, warn: note, error: note, child: () => log, tasks: this.tasks }
    return log
  }
}
