import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { stripVTControlCharacters } from 'node:util'

/** What a user types at the prompt that matches. A function gets the prompt, and all output so far. */
export type Answer = readonly [prompt: RegExp, reply: string | ((prompt: string, output: string) => string)]

const PROMPT_END = /[:\].?] $/
/** Output that looks like a prompt is one if nothing follows it for this long. */
const UNKNOWN_PROMPT_MS = 120_000
const COMMAND_TIMEOUT_MS = 3_600_000
/** Characters at the end of the output that are searched for a prompt, and quoted in an error. */
const TAIL_LENGTH = 4_000

/**
 * Runs a program that is connected to a terminal, and answers its prompts. Returns its output without escape codes.
 * @param log receives the output as it comes
 * @throws Error if the program fails, rejects an answer, or shows a prompt that has no answer.
 */
export async function interact(
  [program = '', ...args]: readonly string[],
  answers: readonly Answer[],
  log: (text: string) => void,
): Promise<string> {
  const child = spawn(program, args, { timeout: COMMAND_TIMEOUT_MS, killSignal: 'SIGKILL' })
  const failure = Promise.withResolvers<string>()
  let output = ''
  let unanswered = ''
  let lastPrompt: string | undefined
  let timer: NodeJS.Timeout | undefined

  function onOutput(chunk: string): void {
    const text = stripVTControlCharacters(chunk).replaceAll('\r', '')
    log(text)
    output += text
    clearTimeout(timer)
    unanswered = (unanswered + text).slice(-TAIL_LENGTH)

    const prompt = unanswered.slice(unanswered.lastIndexOf('\n') + 1)
    if (!PROMPT_END.test(prompt)) return

    const [, reply] = answers.find(([pattern]) => pattern.test(prompt)) ?? []

    if (reply === undefined) {
      timer = setTimeout(() => failure.resolve('the test has no answer to the last prompt'), UNKNOWN_PROMPT_MS)
    } else if (prompt === lastPrompt && unanswered.includes('!!')) {
      failure.resolve('an answer was rejected')
    } else {
      lastPrompt = prompt
      unanswered = ''
      child.stdin.write(`${typeof reply === 'string' ? reply : reply(prompt, output)}\r`)
    }
  }

  child.stdout.setEncoding('utf8').on('data', onOutput)
  child.stderr.setEncoding('utf8').on('data', onOutput)

  const ended = once(child, 'close').then(([status, signal]) =>
    status === 0 ? undefined : `status ${status ?? signal}`,
  )
  const reason = await Promise.race([ended, failure.promise])
  clearTimeout(timer)
  if (reason !== undefined) throw new Error(`${reason}:\n${output.slice(-TAIL_LENGTH)}`)
  return output
}
