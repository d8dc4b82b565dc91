import type { ProducerId } from '#common/ids.ts'
import type { CeremonySecrets } from '#operator/ports/ceremony.ts'
import { openSigner, type Signer } from '#operator/signer/open.ts'
import { password } from '#test/support/operator/signer.ts'
import { type Environment, Machine, type Tamper } from '../machine.ts'

/** A machine whose signer has its keys in real files. */
export class Member extends Machine {
  readonly dataDir: string
  /** Virtual time that this machine needs to open a dealing. */
  openMs = 0
  #signer: Signer | undefined
  #kill: (() => void) | undefined

  constructor(
    env: Environment,
    options: { readonly id: ProducerId; readonly dataDir: string; readonly tamper: Tamper },
  ) {
    super(env, options)
    this.dataDir = options.dataDir
  }

  get signer(): Signer {
    if (this.#signer === undefined) throw new Error(`member ${this.id} is not running`)
    return this.#signer
  }

  get isRunning(): boolean {
    return this.#kill !== undefined
  }

  async start(): Promise<void> {
    const { scheduler, chain } = this.env
    const signer = await scheduler.hold(
      openSigner({ dataDir: this.dataDir, password, chain: chain.forSigner(this.id), throttle: async () => {} }),
    )
    this.#signer = signer

    const isAlive = (): boolean => this.#signer === signer
    const stop = this.startService(
      {
        secrets: this.#secrets(signer.ceremony, isAlive),
        operatorKey: { ...signer.operatorKey, sign: this.#real(signer.operatorKey.sign, isAlive) },
        shares: { sync: () => scheduler.hold(signer.shares.sync()) },
        restoredIn: signer.restoredIn,
      },
      isAlive,
    )

    this.#kill = () => {
      stop()
      signer.close()
    }
  }

  /** Stops the process like SIGKILL: memory is lost, the disk stays. */
  kill(): void {
    this.#signer = undefined
    this.#kill?.()
    this.#kill = undefined
  }

  /**
   * Wraps a call that does real I/O. Virtual time stands still until it returns, and a killed process never makes it.
   */
  #real<A extends readonly unknown[], R>(step: (...args: A) => Promise<R>, isAlive: () => boolean) {
    return async (...args: A): Promise<R> =>
      isAlive() ? this.env.scheduler.hold(step(...args)) : new Promise<never>(() => {})
  }

  #secrets(secrets: CeremonySecrets, isAlive: () => boolean): CeremonySecrets {
    const real = <A extends readonly unknown[], R>(step: (...args: A) => Promise<R>) => this.#real(step, isAlive)
    return {
      join: real(secrets.join),
      deal: real(secrets.deal),
      open: async (...args) => {
        const { scheduler } = this.env
        if (this.openMs > 0) await new Promise<void>((resolve) => scheduler.at(scheduler.now + this.openMs, resolve))
        return real(secrets.open)(...args)
      },
      commit: real(secrets.commit),
      endorse: real(secrets.endorse),
    }
  }
}
