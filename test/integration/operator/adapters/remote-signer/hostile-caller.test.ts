import assert from 'node:assert/strict'
import { createInterface } from 'node:readline'
import { duplexPair } from 'node:stream'
import { describe, it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { silentLog } from '#common/log.ts'
import { bytes, list, record, text } from '#common/schema.ts'
import { CALLS, type Call, type Response } from '#operator/adapters/remote-signer/calls.ts'
import { decodeLine, encodeLine } from '#operator/adapters/remote-signer/codec.ts'
import { type SignerServerOptions, serveKeys } from '#operator/adapters/remote-signer/serve.ts'
import { partialMock } from '#test/support/mock.ts'

const NETWORK = { chainId: '1', registry: `0x${'11'.repeat(20)}` }
const LISTED = Object.entries<Record<string, Call>>(CALLS).flatMap(([part, calls]) =>
  Object.entries(calls).map(([name, { schemas }]) => ({ call: `${part}.${name}`, schemas })),
)

/** Serves keys that have a function of any name. Each records its arguments, and calls `handler`. */
function connect(handler: () => unknown = () => 'done') {
  const reached: unknown[][] = []
  const note = (...args: unknown[]): unknown => reached.push(args) && handler()
  const anyFunction = new Proxy({}, { get: (_, name) => (name === 'pools' ? () => [] : note) })
  const keys = {
    ...Object.fromEntries(Object.keys(CALLS).map((part) => [part, anyFunction])),
    ...Object.fromEntries([...Object.keys(CALLS.records), 'close', 'restore'].map((name) => [name, note])),
    interchange: anyFunction,
    signingKey: {},
  }
  const served = partialMock<SignerServerOptions>({
    seed: new Uint8Array(),
    producers: new Map([[1, keys]]),
    lost: [],
    log: silentLog,
    backups: () => ({}),
    admit() {},
    onError() {},
  })
  const [callerEnd, signerEnd] = duplexPair()
  serveKeys(served)(signerEnd)

  const send = (call: string, args: readonly unknown[] = []) =>
    callerEnd.write(`${encodeLine({ id: 1, producer: 1, call, args })}\n`)
  callerEnd.write(`${encodeLine({ id: 1, call: 'claim', args: [0, NETWORK] })}\n`)
  return { callerEnd, signerEnd, reached, send }
}

async function createCaller(handler?: () => unknown) {
  const connection = connect(handler)
  const lines = createInterface(connection.callerEnd)[Symbol.asyncIterator]()
  const next = async (): Promise<Response> => decodeLine((await lines.next()).value ?? '') as Response
  // The greeting comes, and the answer of the claim.
  assert.equal((await next()).id, 0)
  assert.equal((await next()).failure, undefined)

  const request = (call: string, args?: readonly unknown[]): Promise<Response> => {
    connection.send(call, args)
    return next()
  }

  return { ...connection, request, next }
}

describe('serveKeys with a hostile caller that holds the lease', () => {
  it('calls no function that is not listed in CALLS', async () => {
    const { request, reached } = await createCaller()
    const hidden = ['close', 'restore', 'interchange.export', 'interchange.import', 'shares.check', 'shares.remove']
    const inherited = [
      '__proto__',
      'constructor',
      'shares.constructor',
      'shares.sync.call',
      'shares.__proto__',
      'records.toString',
      '',
    ]

    for (const call of [...hidden, ...hidden.map((name) => `records.${name}`), ...inherited]) {
      assert.equal((await request(call)).failure?.code, 'BAD_REQUEST', call)
    }

    assert.deepEqual(reached, [])
    assert.equal((await request('shares.sync', ['a further argument'])).result, 'done')
    assert.deepEqual(reached, [[]])
  })

  it('passes no invalid argument to any function, and quotes none in an error', async () => {
    const { request, reached } = await createCaller()
    const malformed = [
      undefined,
      null,
      -1,
      0.5,
      2 ** 53,
      true,
      'secret\u0000',
      [[{}]],
      { length: 1e9 },
      new Map([[0, 0]]),
      -1n,
    ]

    for (const { call, schemas } of LISTED.filter((listedCall) => listedCall.schemas.length > 0)) {
      for (const value of malformed) {
        const { failure } = await request(call, Array(schemas.length).fill(value))
        assert.equal(failure?.code, 'SCHEMA_MISMATCH', `${call} takes ${encodeLine(value)}`)
        assert.doesNotMatch(failure.message, /secret/)
      }
    }

    assert.deepEqual(reached, [])
  })

  it('passes only the fields of the schema, and allows no prototype pollution', async () => {
    const { callerEnd, next, reached } = await createCaller()
    const scope =
      '{"slot":1,"more":2,"__proto__":{"vote":{"sourceEpoch":9,"targetEpoch":9}},"constructor":{"prototype":{"x":1}}}'
    callerEnd.write(`{"id":1,"producer":1,"call":"operatorKey.reserveSlots","args":[${scope}]}\n`)
    await next()
    assert.deepEqual(reached, [[{ slot: 1 }]])
    assert.deepEqual(Object.keys(Object.prototype), [])
  })

  it('hides the message of an unexpected error', async () => {
    const { request } = await createCaller(() => JSON.parse('a secret'))
    const { failure } = await request('shares.sync')
    assert.deepEqual(failure, { code: 'CALL_FAILED', message: 'the signer failed: see its log for the reason' })
  })

  it('closes the connection for a line that would cost much time or memory', async () => {
    const lists = `${'['.repeat(1e5)}${']'.repeat(1e5)}`
    const values = [
      `{"$":"integer","is":"${'9'.repeat(1e6)}"}`,
      '{"$":"bytes","is":{"length":4e9}}',
      '{"$":"map","is":7}',
      lists,
    ]

    for (const value of values) {
      const { callerEnd, signerEnd, reached } = connect()
      callerEnd.resume().write(`{"id":1,"producer":1,"call":"shares.sync","args":[${value}]}\n`)
      while (!signerEnd.destroyed && reached.length === 0) await turn()
      assert.deepEqual(reached, [])
    }
  })

  it('stops reading while too many calls are open, or while responses are not read', async () => {
    const held = Promise.withResolvers<void>()
    const slow = connect(() => held.promise)
    const nonReading = connect(() => 'x'.repeat(1_000))
    slow.callerEnd.resume()
    for (let sent = 0; sent < 2_000; sent++) for (const { send } of [slow, nonReading]) send('shares.sync')
    for (let turns = 0; turns < 20; turns++) await turn()
    for (const { reached } of [slow, nonReading])
      assert.ok(reached.length > 0 && reached.length <= 512, `${reached.length} calls`)
    held.resolve()
    nonReading.callerEnd.resume()
    while (slow.reached.length + nonReading.reached.length < 4_000) await turn()
  })
})

it('a schema calls no getter, ignores inherited fields, and copies bytes and lists', () => {
  const named = record({ name: text(5) })
  assert.throws(() => named(Object.defineProperty({}, 'name', { get: assert.fail }), 'it'), { code: 'SCHEMA_MISMATCH' })
  assert.throws(() => named(Object.create({ name: 'x' }), 'it'), { code: 'SCHEMA_MISMATCH', data: { at: 'it.name' } })

  const original = [Uint8Array.of(1)]
  const copy = list(bytes(1), 1)(original, 'it')
  original[0]?.fill(2)
  assert.deepEqual(copy, [Uint8Array.of(1)])

  for (const wrong of [[Uint8Array.of(1, 2)], [Uint16Array.of(1)], [...original, ...original], Array(1)]) {
    assert.throws(() => list(bytes(1), 1)(wrong, 'it'), { code: 'SCHEMA_MISMATCH' })
  }
})
