import { randomInt } from 'node:crypto'
import { prompt } from '#cli/support/prompt.ts'
import type { RecoveryPhrase } from '#operator/signer/keys/recovery-phrase.ts'
import { logLine } from './prompts.ts'

const WORDS_PER_ROW = 6
const WORDS_TO_CONFIRM = 3
/** Clears the screen and what has scrolled off it. */
const CLEAR_TERMINAL = '\x1b[H\x1b[2J\x1b[3J'

/**
 * Shows a new recovery phrase, clears the terminal, and prompts for some of its words. Repeats until the user gets them
 * right.
 * @throws ConfirmError DECLINED after Ctrl-C.
 */
export async function showAndConfirm(phrase: RecoveryPhrase): Promise<void> {
  const words = phrase.words.split(' ')
  const numbered = words.map((word, index) => `${String(index + 1).padStart(4)} ${word.padEnd(8)}`)

  for (;;) {
    logLine('\nYour recovery phrase. Write it down on paper: it is not stored, and will not be shown again.\n')
    for (let first = 0; first < words.length; first += WORDS_PER_ROW)
      logLine(
        numbered
          .slice(first, first + WORDS_PER_ROW)
          .join('')
          .trimEnd(),
      )
    logLine('')
    await prompt('Press Enter when you have written it down. ').finally(() => process.stderr.write(CLEAR_TERMINAL))
    if (await canRepeat(words)) return
    logLine('!! Wrong word. Compare what you wrote down with the phrase.')
  }
}

async function canRepeat(words: readonly string[]): Promise<boolean> {
  const indices = new Set<number>()
  while (indices.size < WORDS_TO_CONFIRM) indices.add(randomInt(words.length))

  for (const index of indices) {
    const typed = await prompt(`Word ${index + 1} of your phrase (not shown): `, true)
    if (typed.trim().toLowerCase() !== words[index]) return false
  }

  return true
}
