import type { Setup, Stage } from './context.ts'
import type { PlannedStage } from './report/screen.ts'

/** Runs a stage, and returns the context with the stage's results added. */
export type StageRunner = <Found extends Setup, Added>(
  stage: Stage<Found, Added>,
  context: Found,
) => Promise<Found & Added>

/**
 * A sequence of stages that is known before it runs, so that the screen can show what is still to come. The compiler
 * checks that each stage finds the results that it needs in `Context`.
 */
export class Story<Context extends Setup> {
  readonly plan: readonly PlannedStage[]
  readonly run: (setup: Setup, runStage: StageRunner) => Promise<Context>

  private constructor(plan: Story<Context>['plan'], run: Story<Context>['run']) {
    this.plan = plan
    this.run = run
  }

  static empty(): Story<Setup> {
    return new Story([], async (setup) => setup)
  }

  /** Returns this story with one more stage, which usually takes `epochs`. That is only used to show the time left. */
  add<Added>(stage: Stage<Context, Added>, { epochs }: { readonly epochs: number }): Story<Context & Added> {
    const plan = [...this.plan, { name: stage.name, epochs }]
    return new Story(plan, async (setup, runStage) => runStage(stage, await this.run(setup, runStage)))
  }
}
