import { at } from '#test/support/at.ts'
import { randomWallet } from '#test/support/randomness.ts'
import type { Deployment } from '../deployment.ts'
import { type Member, newProducer, signCheckIn } from '../signing.ts'

/** Check-ins in one transaction. */
const BATCH = 250

/** Steps of producers. */
export function producerSteps({ producers, parameters, ethereum, verifier }: Deployment) {
  /** All producers, in the order of their ids. */
  const members: Member[] = []
  /** Ids of producers that `checkIn()` leaves out. A test adds to it. */
  const absent = new Set<bigint>()

  /** Checks these producers in. Without any: all that are not absent, and that the contract takes. */
  async function checkIn(chosen?: readonly Member[]): Promise<void> {
    const all = chosen ?? (await present())

    for (let first = 0; first < all.length; first += BATCH) {
      await producers.checkIn(...signCheckIn(verifier(producers), all.slice(first, first + BATCH), ethereum.now))
    }
  }

  async function present(): Promise<Member[]> {
    const left = new Set((await producers.queryFilter(producers.filters.ProducerLeft())).map(({ args }) => args[0]))
    const charged = new Set((await producers.queryFilter(producers.filters.BondPenalized())).map(({ args }) => args[0]))
    for (const id of charged) if ((await producers.producer(id)).penalties > parameters.bond / 2n) left.add(id)
    return members.filter(({ id }) => !absent.has(id) && !left.has(id))
  }

  /** Registers producers, and checks them in. Each has an owner of its own, unless one is given. */
  async function register(count = 1, { owner = '', checksIn = true } = {}): Promise<Member[]> {
    const first = members.length

    while (members.length < first + count) {
      const { keys, registration } = newProducer(verifier(producers), owner || randomWallet().address)
      await producers.register(...registration, { value: parameters.bond })
      members.push({ id: await producers.getProducerId(keys.operator), ...keys })
    }

    if (checksIn) await checkIn(members.slice(first))
    return members.slice(first)
  }

  const getMember = (id: bigint | number): Member => at(members, Number(id) - 1)
  return { members, absent, getMember, register, checkIn }
}
