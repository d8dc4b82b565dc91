import type { CeremonyStage } from '#client/operator/ceremony-stages.ts'
import type { ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { notifySignerOfChanges } from '#operator/app/node/notify-signer.ts'
import { startCeremonies } from '#operator/ceremonies/service.ts'
import type { CeremonyPorts, CeremonyProgress } from '#operator/ceremonies/types.ts'
import type { CeremonySecrets } from '#operator/core/ports/ceremony.ts'
import type { DealingDispute } from '#operator/core/ports/disputes.ts'
import { verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { openSigner, type Signer } from '#operator/signer/open.ts'
import { ProcessClock } from '#test/simulation/scheduler.ts'
import { scheme } from '#test/simulation/verifiers.ts'
import { memoryStore } from '#test/unit/operator/pay/support.ts'
import { password } from '#test/unit/operator/signer/support.ts'
import { SPEC } from './chain.ts'
import type { Environment } from './environment.ts'

/** Makes a member faulty, by replacing any of its ports. */
export type Tamper = (ports: CeremonyPorts) => Partial<CeremonyPorts>

/** A producer's machine: what is on its disk, and the process that runs there now. */
export class Member {
  readonly id: ProducerId
  readonly dataDir: string
  readonly stages: CeremonyStage[] = []
  progress: CeremonyProgress | undefined
  /** The disputes that this member has raised. */
  readonly disputes: DealingDispute[] = []
  readonly waitingFor = new Map<CeremonyStage, readonly number[]>()
  readonly ended: { readonly registered: boolean; readonly reason?: string }[] = []
  readonly warnings: string[] = []
  /** Called at each first entry of a stage in a process. */
  onStage: (stage: CeremonyStage) => void = () => {}
  ecdsaChecks = 0
  /** Virtual time that this machine needs to open a dealing. */
  openMs = 0
  readonly #env: Environment
  readonly #tamper: Tamper
  readonly #store = memoryStore()
  #signer: Signer | undefined
  #kill: (() => void) | undefined

  constructor(
    env: Environment,
    options: { readonly id: ProducerId; readonly dataDir: string; readonly tamper: Tamper },
  ) {
    this.#env = env
    this.id = options.id
    this.dataDir = options.dataDir
    this.#tamper = options.tamper
  }

  get signer(): Signer {
    if (this.#signer === undefined) throw new Error(`member ${this.id} is not running`)
    return this.#signer
  }

  get isRunning(): boolean {
    return this.#kill !== undefined
  }

  async start(): Promise<void> {
    const { scheduler, chain } = this.#env
    const signer = await scheduler.hold(
      openSigner({ dataDir: this.dataDir, password, chain: chain.forSigner(this.id), throttle: async () => {} }),
    )
    this.#signer = signer
    const controller = new AbortController()
    const clock = new ProcessClock(scheduler)
    const isAlive = (): boolean => !controller.signal.aborted
    this.#kill = () => {
      clock.stop()
      controller.abort(new Error('killed'))
      signer.close()
    }
    const ports = this.#ports(signer, { clock, isAlive })
    const shares = { sync: () => scheduler.hold(signer.shares.sync()) }
    notifySignerOfChanges({ ...ports, shares, spec: SPEC }, controller.signal)
    startCeremonies({ ...ports, ...this.#tamper(ports) }, controller.signal)
  }

  /** Stops the process like SIGKILL: memory is lost, the disk stays. */
  kill(): void {
    this.#kill?.()
    this.#kill = undefined
    this.#signer = undefined
  }

  #ports(signer: Signer, process: { readonly clock: ProcessClock; readonly isAlive: () => boolean }): CeremonyPorts {
    const { network, chain } = this.#env
    const verify: CeremonyPorts['verifyEcdsa'] = (request) => {
      this.ecdsaChecks += 1
      return verifyEcdsa(request)
    }
    const enteredStages = new Set<CeremonyStage>()
    return {
      self: this.id,
      clock: process.clock,
      beacon: { spec: SPEC } as BeaconNode,
      chain: chain.follower(this.id, process.isAlive),
      contracts: chain.contracts(this.id),
      network: network.port(this.id, process.isAlive),
      secrets: this.#secrets(signer.ceremony, process.isAlive),
      termEvidence: chain.termEvidence,
      operatorKey: { ...signer.operatorKey, sign: this.#real(signer.operatorKey.sign, process.isAlive) },
      verifyEcdsa: verify,
      scheme,
      disputes: {
        raise: async (dispute) => {
          this.disputes.push(dispute)
        },
      },
      store: this.#store,
      restoredIn: signer.restoredIn,
      observer: {
        onProgress: (_, progress) => {
          if (!process.isAlive()) return
          const { stage, waitingFor } = progress
          this.progress = progress
          this.waitingFor.set(stage, waitingFor)
          if (enteredStages.has(stage)) return
          enteredStages.add(stage)
          this.stages.push(stage)
          this.onStage(stage)
        },

        onSigned: () => {},
        onEnded: (_, outcome) => this.ended.push(outcome),
      },
      log: this.#log(),
    }
  }

  /**
   * Wraps a call that does real I/O. Virtual time stands still until it returns, and a killed process never makes it.
   */
  #real<A extends readonly unknown[], R>(step: (...args: A) => Promise<R>, isAlive: () => boolean) {
    return async (...args: A): Promise<R> =>
      isAlive() ? this.#env.scheduler.hold(step(...args)) : new Promise<never>(() => {})
  }

  #secrets(secrets: CeremonySecrets, isAlive: () => boolean): CeremonySecrets {
    const real = <A extends readonly unknown[], R>(step: (...args: A) => Promise<R>) => this.#real(step, isAlive)
    return {
      join: real(secrets.join),
      deal: real(secrets.deal),
      open: async (...args) => {
        const { scheduler } = this.#env
        if (this.openMs > 0) await new Promise<void>((resolve) => scheduler.at(scheduler.now + this.openMs, resolve))
        return real(secrets.open)(...args)
      },
      commit: real(secrets.commit),
      endorse: real(secrets.endorse),
    }
  }

  #log(): Log {
    const note = (message: string, data: object = {}): void => {
      this.warnings.push(`${message} ${JSON.stringify(data)}`)
    }
    const log: Log = { debug() {}, info() {}, warn: note, error: note, child: () => log }
    return log
  }
}
