import type { ProducerId } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import type { Synchronous } from '#operator/ports/keys.ts'
import type { ShareSigner } from '#operator/ports/signer.ts'
import { createCeremonies } from '#operator/signer/ceremonies/ceremonies.ts'
import { createCeremonyStates } from '#operator/signer/ceremonies/ceremony-state.ts'
import { followChain } from '#operator/signer/chain/follow.ts'
import { createChainTracker } from '#operator/signer/chain/tracker.ts'
import { createOperatorKey } from '#operator/signer/keys/operator-key.ts'
import { createSigningKey } from '#operator/signer/keys/signing-key.ts'
import { createTypedOperatorKey } from '#operator/signer/keys/typed-messages.ts'
import { openGate } from '#operator/signer/protection/gate.ts'
import { createLastSignedQuery } from '#operator/signer/protection/last-signed.ts'
import { openReservations } from '#operator/signer/protection/reservations.ts'
import { createShareTerms } from '#operator/signer/protection/share-terms.ts'
import { createSlashingProtection } from '#operator/signer/protection/slashing-protection.ts'
import { createValidatorKeys } from '#operator/signer/protection/validator-keys.ts'
import { createShareSigner } from '#operator/signer/share-signer.ts'
import { sha } from '../crypto.ts'
import { POOL, SLOT_MS } from '../keygen/chain.ts'
import { type Environment, Machine, type Tamper } from '../machine.ts'
import type { Random } from '../random.ts'
import { deriveSecretKey } from './crypto.ts'
import { createDisk, createKnowledgeStore, createSealedStates, createShareStore, type Disk } from './disk.ts'

export const deriveOperatorKey = (seed: number, id: number): Uint8Array => hexToBytes(sha('operator', seed, id))
export const deriveSigningSecret = (seed: number, id: number) => deriveSecretKey('signing', seed, id)

/** A machine whose signer has its files in memory, and can crash after any write. */
export class Node extends Machine {
  readonly disk: Disk = createDisk()
  crashes = 0
  /** The probability that the process crashes right after a write. */
  crashProbability = 0
  /** No process starts while this holds. */
  isUnplugged = false
  /** The epoch of its first pledge. */
  pledgeEpoch = Infinity
  readonly #seed: number
  readonly #forgets: boolean
  readonly #random: Random
  #process: { readonly shares: Synchronous<ShareSigner>; readonly kill: () => void } | undefined

  constructor(
    env: Environment & { readonly random: Random },
    options: {
      readonly id: ProducerId
      readonly seed: number
      readonly forgets: boolean
      readonly tamper: Tamper | undefined
    },
  ) {
    super(env, options)
    this.#seed = options.seed
    this.#forgets = options.forgets
    this.#random = env.random.fork()
  }

  /** Undefined while the process is dead. */
  get shares(): Synchronous<ShareSigner> | undefined {
    return this.#process?.shares
  }

  start(): void {
    if (this.#process !== undefined || this.isUnplugged) return

    const { scheduler, chain } = this.env
    let alive = true
    const isAlive = (): boolean => alive

    const kill = (): void => {
      alive = false
      stop()
      this.#process = undefined
    }

    const afterWrite = (): void => {
      if (states.listPledges().length > 0) this.pledgeEpoch = Math.min(this.pledgeEpoch, chain.epoch)
      if (!alive || !this.#random.chance(this.crashProbability)) return
      // Dead from here on: what the process still does in this instant reaches nobody.
      alive = false
      this.crashes += 1
      scheduler.at(scheduler.now, () => {
        kill()
        scheduler.at(scheduler.now + this.#random.int(100, 4 * SLOT_MS), () => this.start())
      })
    }

    const hooks = { isAlive, afterWrite }
    const store = createShareStore(this.disk, hooks)
    const states = createCeremonyStates(createSealedStates(this.disk, hooks))
    const reservations = openReservations(this.disk.database, undefined)
    const protection = createSlashingProtection(this.disk.database, reservations)
    const terms = createShareTerms({
      shares: store,
      protection,
      listPledges: this.#forgets ? () => [] : states.listPledges,
      restoredIn: -1,
    })
    const validatorKeys = createValidatorKeys(this.disk.database, protection)
    const shares = createShareSigner({
      shares: store,
      protection,
      terms,
      validatorKeys,
      clockJumps: { hasJumped: () => false },
    })
    this.#process = { shares, kill }

    const { database } = this.disk
    const reading = { chain: chain.forSigner(this.id), listOwnPools: () => [POOL], throttle: async () => {} }
    const chainTracker = createChainTracker({ ...reading, store: createKnowledgeStore(this.disk, hooks) })
    const key = createOperatorKey(deriveOperatorKey(this.#seed, this.id), {
      database,
      reservations,
      gate: openGate(database, reservations),
    })
    const { ceremony, hasCreated, eraseEnded } = createCeremonies({
      states,
      shares: store,
      chainTracker,
      address: key.address,
      getLastSignedEpoch: createLastSignedQuery(database),
      restoredIn: -1,
      signResult: createSigningKey(deriveSigningSecret(this.#seed, this.id)).sign,
    })
    const keeper = followChain(chainTracker, { updateTerms: shares.updateTerms, eraseEnded })
    const stop = this.startService(
      {
        shares: keeper,
        secrets: ceremony,
        // A process crash, unlike a power loss, loses no write, so nothing waits for a sync.
        operatorKey: createTypedOperatorKey(
          { ...key, flush: () => undefined },
          { getChainState: chainTracker.getState, hasCreated, listAttempts: states.listAttempts },
        ),
        restoredIn: undefined,
      },
      isAlive,
    )
  }

  /** Stops the process like SIGKILL: memory is lost, the disk stays. */
  kill(): void {
    this.#process?.kill()
  }
}
