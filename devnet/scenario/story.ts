import type { PlannedStage } from './report/screen.ts'
import type { Setup, Stage } from './world.ts'

/** Runs a stage, and returns the world with the stage's results added. */
export type StageRunner = <Found extends Setup, Added>(
  stage: Stage<Found, Added>,
  world: Found,
) => Promise<Found & Added>

/**
 * A sequence of stages that is known before it runs, so that the screen can show what is still to come. The compiler
 * checks that each stage finds the results that it needs in `World`.
 */
export class Story<World extends Setup> {
  readonly plan: readonly PlannedStage[]
  readonly run: (setup: Setup, runStage: StageRunner) => Promise<World>

  private constructor(plan: Story<World>['plan'], run: Story<World>['run']) {
    this.plan = plan
    this.run = run
  }

  static empty(): Story<Setup> {
    return new Story([], async (setup) => setup)
  }

  /** Returns this story with one more stage, which usually takes `epochs`. That is only used to show the time left. */
  add<Added>(stage: Stage<World, Added>, { epochs }: { readonly epochs: number }): Story<World & Added> {
    const plan = [...this.plan, { name: stage.name, epochs }]
    return new Story(plan, async (setup, runStage) => runStage(stage, await this.run(setup, runStage)))
  }
}
