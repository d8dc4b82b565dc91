import assert from 'node:assert/strict'
import { network } from 'hardhat'
import type { NetworkConnection } from 'hardhat/types/network'
import { randomAction } from '../../support/network/draws-actions.ts'
import { ContractLife, performAlike } from '../../support/network/draws-life.ts'
import { type Act, type Drawn, DrawsModel, type LifeParameters, TIMES } from '../../support/network/draws-model.ts'
import { randomInt, useSeed } from '../../support/randomness.ts'

/** `DRAW_LIVES=200` for the long run. */
const LIVES = Number(process.env.DRAW_LIVES ?? 3)
const ACTS = 80

/** A model and the contracts side by side. */
class Life {
  readonly model: DrawsModel
  readonly chain: ContractLife
  epoch = 1

  private constructor(parameters: LifeParameters, chain: ContractLife) {
    this.model = new DrawsModel(parameters)
    this.chain = chain
  }

  static async start(connection: NetworkConnection, seed: number): Promise<Life> {
    const size = seed % 3 === 0 ? 7 : 4
    const parameters = { seed, size, meanSeats: 40, minProducers: size + 1, joinAge: 1 + (seed % 3) }
    const life = new Life(parameters, await ContractLife.start(connection, parameters))
    for (let i = 0; i < size + 4; i++) await life.perform({ epoch: 1, do: 'register', producer: 0 })
    life.epoch += parameters.joinAge
    return life
  }

  perform(act: Act): Promise<Act> {
    return performAlike(act, [this.model, this.chain])
  }

  /** Whatever people do, for a while. */
  async act(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.epoch += randomInt(2)
      await this.perform(randomAction(this.model, this.epoch))
    }
  }

  canDraw(): boolean {
    return this.model.queue.length > 0 && this.model.seedEpoch() < this.epoch
  }

  async draw(): Promise<Drawn> {
    const act = await this.perform({ epoch: this.epoch, do: 'draw', pool: 0, seedEpoch: 0, drawn: null })
    return act.do === 'draw' ? act.drawn : null
  }
}

describe('Draws in random lives', function () {
  this.timeout(900_000)
  for (let seed = 0; seed < LIVES; seed++) {
    it(`A27 agree with the model, and every bond comes free in the end: life ${seed}`, async () => {
      const reset = useSeed(`draws ${seed}`)
      const life = await Life.start(await network.create(), seed)
      for (let i = 0; i < ACTS; i++) {
        await life.act(1)
        while (life.canDraw() && randomInt(2) === 0) await life.draw()
      }
      await life.chain.finish()
      reset()
    })

    it(`A34 nothing that anybody does after a request changes its draw: life ${seed}`, async () => {
      const reset = useSeed(`futures ${seed}`)
      const connection = await network.create()
      const life = await Life.start(connection, seed)
      while (life.model.queue.length < 3 && life.epoch < 200) {
        await life.act(5)
        while (life.canDraw() && randomInt(2) === 0) await life.draw()
      }
      const count = life.model.queue.length
      assert.ok(count >= 3, `expected three open draws, got ${count}`)

      // One future: nobody does anything more.
      const snapshot = await connection.networkHelpers.takeSnapshot()
      const drawn: Drawn[] = []
      const later = life.epoch + TIMES.seedDelay + 2
      for (let i = 0; i < count; i++) {
        const act = await life.chain.perform({ epoch: later, do: 'draw', pool: 0, seedEpoch: 0, drawn: null })
        drawn.push(act.do === 'draw' ? act.drawn : null)
      }
      await snapshot.restore()

      // Another one: everybody tries everything, from the same block on.
      await life.act(40)
      life.epoch = Math.max(life.epoch, later)
      for (const expected of drawn) {
        const actual = await life.draw()
        if (actual !== 'closed') assert.deepEqual(actual, expected)
      }
      reset()
    })
  }
})
