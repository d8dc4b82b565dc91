import { setTimeout as sleep } from 'node:timers/promises'
import { isAnswering } from '../../adapters/p2p/answering.ts'
import { placeOf } from '../../adapters/p2p/identity.ts'
import type { Producer } from '../../core/network.ts'
import { AppError } from '../errors.ts'

/** Milliseconds. A node on the other side of the world answers within 1,000. */
const PATIENCE_MS = 3_000
/** Milliseconds in which a process ends that has lost its work to this one. */
const ENDING_MS = 2_000

/**
 * Throws `AppError` TWIN if another operator runs with the keys of these producers. Asks at their
 * registered addresses, before this operator listens.
 */
export async function assertAlone(producers: readonly Pick<Producer, 'operator' | 'peerAddress'>[]): Promise<void> {
  const places = new Map(producers.flatMap(placeOf).map((place) => [place.address.toString(), place]))
  const answering = async (): Promise<string | undefined> => {
    const answers = await Promise.all([...places.values()].map((place) => isAnswering(place, PATIENCE_MS, [place.address])))
    return [...places.keys()].find((_, at) => answers[at])
  }
  if ((await answering()) === undefined) return
  await sleep(ENDING_MS)
  const address = await answering()
  if (address === undefined) return
  const message = `another operator with the same keys answers at ${address}: stop it first, as two at once can get validators slashed`
  throw new AppError('TWIN', message, { address })
}
