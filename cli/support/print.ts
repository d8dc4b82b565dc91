import { rewriteHints } from '#operator/app/layout.ts'
import { rewriteCommandName } from './invocation.ts'

/** Prints a result as text, or as one JSON object. In JSON, a bigint becomes a decimal string. */
export function print(result: {
  readonly json: boolean
  readonly text: readonly string[]
  readonly data: object
}): void {
  const stringifyBigInt = (_key: string, value: unknown): unknown =>
    typeof value === 'bigint' ? value.toString() : value
  process.stdout.write(
    `${result.json ? rewriteHints(JSON.stringify(result.data, stringifyBigInt)) : rewriteCommandName(result.text.join('\n'))}\n`,
  )
}
