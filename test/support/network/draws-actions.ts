import { at } from '../at.ts'
import { randomInt } from '../randomness.ts'
import type { Act, DrawsModel } from './draws-model.ts'

const pick = <T>(items: readonly T[]): T => at(items, randomInt(items.length))

/** Something that somebody can do now, or can try: to register, leave, ask for draws, fail or complete a ceremony. */
export function randomAction(model: DrawsModel, epoch: number): Act {
  const producer = pick(model.producers)
  const others: Act[] = [
    { epoch, do: 'register', producer: 0 },
    { epoch, do: 'requestPool', pool: null },
    { epoch, do: 'takeBond', producer: producer.id, ok: false },
    { epoch, do: 'dropPlaces', most: randomInt(1, 4), ok: false },
  ]
  if (!producer.isGone) {
    others.push({ epoch, do: 'addBond', producer: producer.id, tenths: 0, ok: false })
    others.push({ epoch, do: 'charge', producers: [producer.id], tenths: pick([1, 10, 25]) })
  }
  if (producer.leaving === Infinity) others.push({ epoch, do: 'leave', producer: producer.id })
  if (model.pools.length === 0) return pick(others)

  const pool = randomInt(1, model.pools.length + 1)
  const { members, next, draw, isClosed } = model.pool(pool)
  const ofPool: Act[] = [{ epoch, do: 'requestDraw', pool, ok: false }]
  if (members.length > 0) ofPool.push({ epoch, do: 'name', pool, producer: pick(members) })
  if (members.length > 0 && randomInt(10) === 0) ofPool.push({ epoch, do: 'close', pool })
  if (draw === undefined && next.length > 0 && !isClosed) {
    ofPool.push({ epoch, do: 'succeeded', pool }, { epoch, do: 'failed', pool })
    if (members.length === 0) ofPool.push({ epoch, do: 'replaceNext', pool, producers: [pick(next)] })
    else {
      const silent = members.slice(0, randomInt(3))
      ofPool.push({ epoch, do: 'force', pool, silent, keyless: randomInt(3) === 0 ? [pick(next)] : [], outcome: null })
    }
  }
  return pick(randomInt(3) === 0 ? others : ofPool)
}
