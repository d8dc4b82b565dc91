import { memberIndexOf } from '../../client/cluster.ts'
import { reasonOf } from '../../client/errors.ts'
import type { Epoch, PoolId, ProducerId } from '../../client/ids.ts'
import { logged } from '../../ethereum/core/background.ts'
import type { Pool } from '../../upkeep/core/network.ts'
import type { ChainView } from '../../upkeep/core/ports/chain.ts'
import { isHeldBack } from '../../upkeep/core/ports/chain.ts'
import { rankOf, takingTurns, untilTurn } from '../../upkeep/core/turns.ts'
import { decodePayMessage, type PayPeriod } from '../protocol/messages/pay.ts'
import { DueSheet, duePeriod, epochNow, type PayPorts, sendToPayroll } from './pipeline.ts'

/** Closed pools that are looked up in an epoch. Each is looked up once. */
const CLOSED_AT_ONCE = 4

/**
 * Takes part in the pay sheets of this producer's pools, and has its pay sent to its owner, until
 * the signal aborts.
 */
export function startPay(ports: PayPorts, signal: AbortSignal): void {
  const office = new PayOffice(ports, signal)
  const stops = [
    ports.network.onMessage('pay', (from, bytes) => office.receive(from, bytes)),
    ports.chain.onChange((view) => office.onBlock(view)),
  ]
  signal.addEventListener('abort', () => stops.map((stop) => stop()), { once: true })
  office.onBlock(ports.chain.view())
}

class PayOffice {
  readonly #ports: PayPorts
  readonly #signal: AbortSignal
  readonly #due = new Map<PoolId, DueSheet>()
  readonly #closed = new Set<PoolId>()
  #lookedIn = -1
  /** The pay period, counted from genesis, in which the pay was last claimed. */
  #claimedIn = -1

  constructor(ports: PayPorts, signal: AbortSignal) {
    this.#ports = ports
    this.#signal = signal
  }

  /**
   * Goes on with the sheets whose turn it is. Asks the contract for new sheets once an epoch.
   * Throws nothing.
   */
  onBlock(view: ChainView): void {
    const epoch = epochNow(this.#ports)
    for (const sheet of this.#due.values()) {
      try {
        sheet.onBlock(view.headBlock)
      } catch (error) {
        logged(this.#ports.log, 'proposing a pay sheet', this.#signal)(error)
      }
    }
    if (epoch <= this.#lookedIn) return
    this.#lookedIn = epoch
    this.#look(view, epoch).catch((error: unknown) => {
      this.#lookedIn = -1
      logged(this.#ports.log, 'looking for pay sheets', this.#signal)(error)
    })
  }

  /** Takes a message of another member. Throws nothing. */
  receive(from: ProducerId, bytes: Uint8Array): void {
    try {
      const message = decodePayMessage(bytes)
      this.#due.get(message.period.poolId)?.receive(from, message)
    } catch (error) {
      this.#ports.log.debug('invalid pay message', { from, reason: reasonOf(error) })
    }
  }

  async #look(view: ChainView, epoch: Epoch): Promise<void> {
    this.#ports.attendance.save(epoch)
    const own = [...view.head.pools.values()].filter(({ members }) => members.includes(this.#ports.self))
    for (const poolId of this.#due.keys()) if (!own.some(({ id }) => id === poolId)) this.#due.delete(poolId)
    for (const pool of own) {
      const period = await duePeriod(this.#ports.contracts, pool, epoch)
      if (period === undefined) this.#due.delete(pool.id)
      else this.#open(pool, period)
    }
    await this.#claim(epoch)
    await this.#returnPay(view, epoch)
  }

  #open({ id, members, validatorIndex }: Pool, period: PayPeriod): void {
    const known = this.#due.get(id)
    const isKnown = known?.period.since === period.since && known.period.until === period.until && known.members.join() === members.join()
    const self = memberIndexOf(members, this.#ports.self)
    if (isKnown || self === undefined || validatorIndex === undefined) return
    const onPaid = (): void => {
      this.#due.delete(id)
    }
    const sheet = new DueSheet(this.#ports, { period, members, self, validator: validatorIndex, onPaid }, this.#signal)
    this.#due.set(id, sheet)
    sheet.open()
  }

  /** Has this producer's pay sent to its owner: once a pay period, for all its pools together. */
  async #claim(epoch: Epoch): Promise<void> {
    const { self, contracts } = this.#ports
    // Not all producers in the same epoch.
    const period = Math.floor((epoch + self) / contracts.parameters.payPeriod)
    if (period === this.#claimedIn) return
    const { shares, cdt } = (await contracts.read({ contract: 'payroll', method: 'payOf', args: [self] })) as Record<string, bigint>
    this.#claimedIn = period
    if (!shares && !cdt) return
    this.#send('claimPay', self).catch((error: unknown) => {
      if (isHeldBack(error)) this.#claimedIn = -1
      logged(this.#ports.log, 'claiming pay', this.#signal)(error)
    })
  }

  /**
   * Gives back to the fee what closed pools have earned and nobody was paid. All producers take
   * turns, an epoch each.
   */
  async #returnPay(view: ChainView, epoch: Epoch): Promise<void> {
    const { self, contracts, log } = this.#ports
    const producers = takingTurns(view.finalized)
    const closed = [...view.finalized.pools.values()].filter(
      ({ id, isClosed, publicKey }) => isClosed && publicKey && !this.#closed.has(id),
    )
    for (const { id } of closed.slice(0, CLOSED_AT_ONCE)) {
      const { shares } = (await contracts.read({ contract: 'payroll', method: 'earned', args: [id] })) as Record<string, bigint>
      if (!shares) this.#closed.add(id)
      else if (
        untilTurn({ rank: rankOf({ taskId: `returnPay/${id}`, self, producers }), count: producers.length, turnBlocks: 1 }, epoch) === 0
      )
        this.#send('returnPay', id).catch(logged(log, 'returning pay', this.#signal))
    }
  }

  #send(method: string, id: ProducerId | PoolId) {
    return sendToPayroll(this.#ports, { method, args: [id] }, this.#signal)
  }
}
