import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from 'commander'
import { createProgram } from '#cli/program.ts'

/** Five lines of a terminal with 80 columns. */
const MAX_PARAGRAPH_LENGTH = 400

const listCommands = (parent: Command): readonly Command[] =>
  parent.commands.flatMap((command) => [command, ...listCommands(command)])

describe('the help of each command', () => {
  const commands = listCommands(createProgram()).map((command) => ({
    name: command.name(),
    paragraphs: command.description().split('\n\n'),
  }))

  it('has no paragraph of more than five lines', () => {
    const tooLong = commands.filter(({ paragraphs }) => paragraphs.some(({ length }) => length > MAX_PARAGRAPH_LENGTH))

    assert.deepEqual(tooLong, [])
  })

  it('opens with a single sentence if it has several paragraphs', () => {
    const wordy = commands.filter(({ paragraphs }) => paragraphs.length > 1 && /\.\s/.test(paragraphs[0] ?? ''))

    assert.deepEqual(wordy, [])
  })
})
