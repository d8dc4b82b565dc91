import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { program } from '#devnet/chain/flags.ts'

/** Every flag with a value accepts this number, and none has it as its default. */
const NUMBER = '9'
/** The flags that need something else. */
const VALUES: Readonly<Record<string, string>> = { '--host': '127.0.0.9' }

function setVariable(t: TestContext, name: string, value: string): void {
  t.mock.property(process, 'env', { ...process.env, [name]: value })
}

const parse = (...args: readonly string[]) => ({ ...program.parse(args, { from: 'user' }).opts() })

describe('the flags of npm run chain', () => {
  for (const option of program.options) {
    const { long = '' } = option
    const variable = `CHAIN_${long.slice(2).replaceAll('-', '_').toUpperCase()}`

    if (option.isBoolean()) {
      it(`does not turn on ${long} for ${variable}=false`, (t) => {
        setVariable(t, variable, 'false')

        assert.equal(parse()[option.attributeName()], false)
      })
    } else {
      it(`reads ${long} from ${variable}`, (t) => {
        const value = VALUES[long] ?? NUMBER
        const byDefault = parse()
        const byFlag = parse(long, value)
        setVariable(t, variable, value)

        assert.deepEqual(parse(), byFlag)
        assert.notDeepEqual(byFlag, byDefault)
      })
    }
  }

  it('prefers a flag to its variable', (t) => {
    setVariable(t, 'CHAIN_SLOT_SECONDS', '9')

    assert.equal(parse('--slot-seconds', '3').slotSeconds, 3)
  })
})
