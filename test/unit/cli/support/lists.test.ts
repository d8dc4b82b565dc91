// No command drops a value of a repeated flag.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, Option } from 'commander'
import { createProgram } from '#cli/program.ts'
import { isList, refuseRepeatedFlags } from '#cli/support/lists.ts'
import { readSettings, SIGNER_FLAGS } from '#operator/app/signer/settings.ts'
import { listCommands } from '#test/support/commands.ts'

/** Each flag accepts both values of one of these pairs. */
const PAIRS = [
  ['2027', '2028'],
  ['3', '4'],
  ['https://a.example', 'https://b.example'],
  ['redis://a.example', 'redis://b.example'],
  [`0x${'11'.repeat(20)}`, `0x${'22'.repeat(20)}`],
  ['a.example', 'b.example'],
  ['a.example:1', 'b.example:1'],
  ['/ip4/203.0.113.7/tcp/1', '/ip4/203.0.113.7/tcp/2'],
]

function findValues({ argChoices, parseArg, long }: Option): readonly string[] {
  const isAccepted = (value: string): boolean => {
    try {
      parseArg?.(value, undefined)
      return true
    } catch {
      return false
    }
  }

  return argChoices ?? PAIRS.find((pair) => pair.every(isAccepted)) ?? assert.fail(`add values for ${long}`)
}

/** Returns a new command, which throws instead of ending the process. */
function openCommand(name: string): Command {
  const program = createProgram()
  refuseRepeatedFlags(program)

  const findChild = (parent: Command, word: string) => parent.commands.find((child) => child.name() === word) ?? parent
  return name
    .split(' ')
    .reduce(findChild, program)
    .exitOverride()
    .configureOutput({ writeErr() {}, outputError() {} })
}

const listFlags = (command: Command): readonly Option[] => command.options.filter(({ required }) => required)

for (const name of listCommands()) {
  describe(name, () => {
    for (const option of listFlags(openCommand(name))) {
      const { long = '' } = option
      const [first = '', second = ''] = findValues(option)

      if (isList(option)) {
        it(`adds up ${long}`, () => {
          const command = openCommand(name)

          command.parseOptions([long, first, `${long}=${second}`])

          assert.match(JSON.stringify(command.opts()[option.attributeName()]), new RegExp(`${first}.*${second}`))
        })
      } else {
        it(`takes the same ${long} twice, and refuses another`, () => {
          const command = openCommand(name)

          command.parseOptions([long, first, long, first])

          assert.throws(() => command.parseOptions([`${long}=${second}`]), { message: new RegExp(`${long} takes one`) })
        })
      }
    }
  })
}

it('two spellings of one address are the same value', () => {
  const address = '0x8626f6940E2eb28930eFb4CeF49B2d1F2C9C1199'

  assert.doesNotThrow(() => openCommand('stake').parseOptions(['--from', address, '--from', address.toLowerCase()]))
})

it('only nodes, builders and producers are lists', () => {
  const lists = listCommands().flatMap((name) => listFlags(openCommand(name)).filter(isList))

  assert.deepEqual(
    new Set(lists.map(({ long }) => long)),
    new Set(['--rpc-url', '--beacon-url', '--builder-url', '--producer']),
  )
})

for (const values of [
  ['none', 'https://a.example'],
  ['https://a.example', 'none'],
]) {
  it(`--builder-url refuses ${values.join(' before ')}`, () => {
    const args = values.flatMap((value) => ['--builder-url', value])

    assert.throws(() => openCommand('run').parseOptions(args), /got both/)
  })
}

describe('the signer, which parses its own flags,', () => {
  const env = {
    HOME: '/nonexistent',
    OPENPOOLS_RPC_URL: 'http://a.example',
    OPENPOOLS_REGISTRY: `0x${'11'.repeat(20)}`,
  }

  for (const option of listFlags(openCommand('signer')).filter((each) => !isList(each))) {
    const { long = '' } = option

    it(`refuses a second ${long}`, () => {
      const args = findValues(option).flatMap((value) => [long, value])

      assert.ok(SIGNER_FLAGS.some((flag) => long === `--${flag}`))
      assert.throws(() => readSettings(args, env), { message: new RegExp(`${long} takes one value`) })
    })
  }
})
