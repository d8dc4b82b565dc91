import assert from 'node:assert/strict'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { InvalidArgumentError } from 'commander'
import { parseHost, parsePath, shellQuote } from '#cli/support/arguments.ts'
import { parseBeaconUrl, parseRedisUrl, parseUrl } from '#cli/support/flags.ts'

it('parsePath expands ~ and resolves relative paths', () => {
  assert.equal(parsePath('~'), homedir())
  assert.equal(parsePath('~/.op1'), join(homedir(), '.op1'))
  assert.equal(parsePath('/data/~/x'), '/data/~/x')
  assert.ok(parsePath('./~odd').endsWith('/~odd'))
  for (const text of ['', ' ', '~somebody/.op1', '$HOME/.op1'])
    assert.throws(() => parsePath(text), InvalidArgumentError, text)
})

it('assertNoShellArtifacts rejects quotes, comments and placeholders around a value', () => {
  const readers = [
    [parsePath, "/srv/Bob's pools #1"],
    [parseUrl, 'http://node:8545/key'],
    [parseBeaconUrl, 'http://node:5052/key'],
    [parseRedisUrl, 'redis://:pa$s@redis/0'],
  ] as const

  for (const [read, typed] of readers) {
    const good = typed.replace(' #', '#')
    assert.equal(read(good), good)

    const before = [' ', '"', '=', '\uFEFF'].map((start) => start + good)
    const after = ['\r', ' ', '"', '\u200B', ' # mine', '/$USER', '/$(whoami)', '/…'].map((end) => good + end)

    for (const text of [...before, ...after, `"${good}"`, `'${good}'`, `“${good}”`, '--json', '<folder>']) {
      assert.throws(
        () => read(text),
        { code: 'commander.invalidArgument', message: /^Expected the value alone/ },
        JSON.stringify(text),
      )
    }
  }

  for (const text of ['file:///data', '%h/.op1']) assert.throws(() => parsePath(text), InvalidArgumentError, text)
  for (const separator of [' ', ';'])
    assert.throws(() => parseUrl(`http://a/${separator}http://b/`), InvalidArgumentError)
})

it('parsePath never echoes a secret that was typed instead of a path', () => {
  for (const secret of [
    `0x${'5c'.repeat(32)}`,
    '5C'.repeat(32),
    '5c'.repeat(31),
    `PRIVATE_KEY=0x${'5c'.repeat(32)}`,
    `${'test '.repeat(11)}junk`,
    `"0x${'5c'.repeat(32)}"\r`,
  ]) {
    assert.throws(
      () => parsePath(secret),
      (error: Error) =>
        !(error instanceof InvalidArgumentError) &&
        /got the secret itself/.test(error.message) &&
        !error.message.includes(secret),
    )
  }
})

it('parseHost accepts an IP address or a name, and nothing that would bind all interfaces by accident', () => {
  for (const text of ['127.0.0.1', '0.0.0.0', '::1', 'localhost', 'node-1.example']) assert.equal(parseHost(text), text)

  for (const text of ['', ' ', '127.0.0', '127.0.0.1:8645', 'http://localhost', '*', '-a']) {
    assert.throws(() => parseHost(text), InvalidArgumentError, `took ${JSON.stringify(text)}`)
  }
})

it('parseHost accepts a label of 63 characters, but not a private key', () => {
  assert.doesNotThrow(() => parseHost(`${'a'.repeat(63)}.example`))
  assert.throws(() => parseHost('5c'.repeat(32)), InvalidArgumentError)
})

it('shellQuote quotes a word only if a shell needs it', () => {
  assert.equal(shellQuote('/home/me/.open-pools'), '/home/me/.open-pools')
  assert.equal(shellQuote('/home/me/my pools'), "'/home/me/my pools'")
  assert.equal(shellQuote("/it's $HOME"), "'/it'\\''s $HOME'")
  assert.equal(shellQuote(''), "''")
})
