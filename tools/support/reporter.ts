import { Readable } from 'node:stream'
import { spec, type TestEvent } from 'node:test/reporters'

/**
 * Reports like the "spec" reporter of node:test. Also lists the errors of files that failed as a
 * whole, and each skipped test or suite with its reason. The totals of "spec" leave skipped suites out.
 * With FAIL_ON_SKIP, a skip fails the process. hardhat.config.ts does the same for Mocha.
 */
export default async function* report(source: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const errors = new Map<string, string>()
  const failed: string[] = []
  const skipped: string[] = []

  async function* read() {
    for await (const event of source) {
      if (event.type === 'test:stderr' || event.type === 'test:diagnostic') {
        const { file, message } = event.data
        if (file !== undefined) errors.set(file, `${errors.get(file) ?? ''}${message}`)
      }

      if (event.type === 'test:fail' && event.data.name === event.data.file) failed.push(event.data.name)

      if (event.type === 'test:pass' && event.data.skip) {
        skipped.push(`${event.data.name} # ${event.data.skip === true ? 'no reason is given' : event.data.skip}`)
      }

      yield event
    }
  }

  yield* Readable.from(read()).compose(new spec())
  for (const line of skipped) yield `skipped: ${line}\n`

  if (skipped.length > 0 && process.env.FAIL_ON_SKIP) {
    process.exitCode = 1
    yield 'This run fails, because FAIL_ON_SKIP is set and tests were skipped.\n'
  }

  for (const file of failed) yield `\nerrors of ${file}:\n${errors.get(file) ?? 'none'}\n`
}
