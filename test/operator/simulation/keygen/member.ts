import type { Epoch, ProducerId } from '../../../../client/ids.ts'
import type { CeremonyStage } from '../../../../client/operator/ceremony-stages.ts'
import type { BeaconNode } from '../../../../ethereum/core/ports/beacon.ts'
import type { Log } from '../../../../ethereum/core/ports/log.ts'
import { startCeremonies } from '../../../../operator/ceremonies/service.ts'
import type { CeremonyPorts, CeremonyProgress } from '../../../../operator/ceremonies/types.ts'
import type { DealingDispute } from '../../../../operator/core/ports/disputes.ts'
import { signEcdsa } from '../../../../operator/protocol/messages/ecdsa.ts'
import { createCeremonies } from '../../../../operator/signer/ceremonies/ceremonies.ts'
import { createKnowledge } from '../../../../operator/signer/chain/knowledge.ts'
import { POOL, SPEC } from '../../unit/keygen/support/chain.ts'
import { ProcessClock } from '../scheduler.ts'
import { gatedKey, newDisk } from '../signer.ts'
import { scheme, verifyEcdsa } from '../verifiers.ts'
import { newCeremonyDisk, seededDraw, sharesOn, statesOn } from './disk.ts'
import type { Keys } from './keys.ts'
import type { SimWorld } from './world.ts'

/** What a malicious member does with its ports, and what it knows besides. */
export type Lie = (ports: CeremonyPorts, member: SimMember) => Partial<CeremonyPorts>

/** A member of a simulated ceremony: the shipped service on simulated ports, and its secrets on a disk in memory. */
export class SimMember {
  readonly id: ProducerId
  readonly keys: Keys
  readonly disk = newCeremonyDisk()
  /** The states of the process that runs now. */
  states = statesOn(this.disk)
  readonly disputes: DealingDispute[] = []
  readonly log: string[] = []
  progress: CeremonyProgress | undefined
  ended: { readonly registered: boolean; readonly reason?: string } | undefined
  onStage: (stage: CeremonyStage) => void = () => {}
  readonly #world: SimWorld
  readonly #lie: Lie | undefined
  #life = 0
  #kill: (() => void) | undefined

  constructor(world: SimWorld, options: { readonly id: ProducerId; readonly keys: Keys; readonly lie: Lie | undefined }) {
    this.#world = world
    this.id = options.id
    this.keys = options.keys
    this.#lie = options.lie
  }

  get size(): number {
    return this.#world.size
  }

  get isRunning(): boolean {
    return this.#kill !== undefined
  }

  start(): void {
    const controller = new AbortController()
    const clock = new ProcessClock(this.#world.scheduler)
    this.#life += 1
    this.states = statesOn(this.disk)
    this.#kill = () => {
      clock.stop()
      controller.abort(new Error('killed'))
    }
    const ports = this.#ports(clock, controller.signal)
    startCeremonies({ ...ports, ...this.#lie?.(ports, this) }, controller.signal)
  }

  kill(): void {
    this.#kill?.()
    this.#kill = undefined
  }

  #ports(clock: ProcessClock, signal: AbortSignal): CeremonyPorts {
    const { scheduler, network, chain, seed } = this.#world
    const isAlive = (): boolean => !signal.aborted
    let stage: CeremonyStage | undefined
    const store = { read: () => undefined, write: () => {} }
    const knowledge = createKnowledge({ chain: chain.forSigner(this.id), store, own: () => [POOL], pause: async () => {} })
    const { ceremony, rotation } = createCeremonies({
      ...{ states: this.states, shares: sharesOn(this.disk), knowledge, draw: seededDraw(seed, this.id, this.#life) },
      ...{ address: this.keys.operator, signResult: this.keys.signing.sign, lastSigned: () => -1 as Epoch, restoredIn: -1 },
    })
    return {
      self: this.id,
      clock,
      beacon: { spec: SPEC } as BeaconNode,
      chain: chain.follower(this.id, isAlive),
      contracts: chain.contracts(this.id),
      network: network.port(this.id, isAlive),
      secrets: ceremony,
      rotationSecrets: rotation,
      termEvidence: chain.termEvidence,
      operatorKey: gatedKey({
        disk: { ...newDisk(), said: this.disk.said },
        operator: { address: this.keys.operator, sign: (digest) => signEcdsa(digest, this.keys.operatorKey) },
        afterWrite: () => {},
      }),
      verifyEcdsa,
      scheme,
      disputes: {
        raise: async (dispute) => {
          this.disputes.push(dispute)
        },
      },
      restoredIn: undefined,
      observer: {
        onProgress: (_, progress) => {
          if (!isAlive()) return
          this.progress = progress
          if (progress.stage === stage) return
          stage = progress.stage
          this.#world.trace?.(`${scheduler.now} member ${this.id}: ${stage}`)
          this.onStage(stage)
        },

        onSigned: () => {},
        onEnded: (_, outcome) => {
          if (isAlive()) this.ended = outcome
        },
      },
      log: this.#logger(),
    }
  }

  #logger(): Log {
    const note = (message: string, data: object = {}): void => {
      this.log.push(`${message} ${JSON.stringify(data)}`)
      this.#world.trace?.(`${this.#world.scheduler.now} member ${this.id}: ${message} ${JSON.stringify(data)}`)
    }
    const log: Log = { debug() {}, info: note, warn: note, error: note, child: () => log }
    return log
  }
}
