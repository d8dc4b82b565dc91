import crypto from 'node:crypto'
import { registerHooks, syncBuiltinESMExports } from 'node:module'
import type { TestContext } from 'node:test'
import { Type } from '@chainsafe/ssz'
import { keccak256 } from 'ethers/crypto'
import { createKeccak } from 'hash-wasm'
import { blst, herumi } from '#operator/protocol/bls/backend.ts'
import { calls as ecdsaCalls } from './counted-secp256k1.ts'

// The exports of an ES module cannot be mocked. So code that is loaded after this module gets a counting wrapper.
const COUNTED_SECP256K1 = import.meta.resolve('./counted-secp256k1.ts')
registerHooks({
  resolve: (specifier, context, next) => next(specifier === 'tiny-secp256k1' ? COUNTED_SECP256K1 : specifier, context),
})

/** Expensive operations, counted at the libraries' entry points, so that every path to them is included. */
export type Work = {
  /** Bytes read from messages. */
  decoded: number
  /** Bytes given to keccak256 and SHA-256, and how often. */
  hashed: number
  hashes: number
  /** Recoveries and signatures of secp256k1. */
  ecdsa: number
  /** Pairings. */
  pairings: number
  /** Points of BLS12-381 read and checked. */
  points: number
  /** Multiplications of such points. */
  multiplications: number
}

/**
 * The CPU microseconds of each operation, measured on a small machine. They only weight the counts: no test measures
 * time.
 */
const WEIGHTS: Readonly<Record<keyof Work, number>> = {
  decoded: 0.002,
  hashed: 0.005,
  hashes: 2,
  ecdsa: 250,
  pairings: 1_000,
  points: 60,
  multiplications: 100,
}

export const estimateMicroseconds = (work: Work): number =>
  Object.entries(work).reduce((sum, [kind, count]) => sum + count * WEIGHTS[kind as keyof Work], 0)

const none = (): Work => ({ decoded: 0, hashed: 0, hashes: 0, ecdsa: 0, pairings: 0, points: 0, multiplications: 0 })

const keccak = await createKeccak(256)

/** Counts all work of this process until the test ends. Returns a function that gives what came since it was last called. */
export function countWork(test: TestContext): () => Work {
  let work = none()
  const { deserialize } = Type.prototype
  test.mock.method(
    Type.prototype,
    'deserialize',
    function count(this: Type<unknown>, ...args: Parameters<typeof deserialize>) {
      work.decoded += args[0].length
      return deserialize.apply(this, args)
    },
  )

  const hashed = (bytes: number): void => {
    work.hashed += bytes
    work.hashes += 1
  }

  keccak256.register((data) => {
    hashed(data.length)
    return keccak.init().update(data).digest('binary')
  })

  const { hash } = crypto
  test.mock.method(crypto, 'hash', (...[algorithm, data, ...rest]: Parameters<typeof hash>) => {
    hashed(typeof data === 'string' ? data.length : data.byteLength)
    return hash(algorithm, data, ...rest)
  })
  syncBuiltinESMExports()
  test.after(() => {
    test.mock.restoreAll()
    syncBuiltinESMExports()
  })

  const counting =
    <A extends readonly unknown[], R>(kind: keyof Work, real: (...args: A) => R) =>
    (...args: A): R => {
      work[kind] += 1
      return real(...args)
    }

  ecdsaCalls.count = 0

  for (const name of ['verify', 'fastAggregateVerify'] as const) {
    test.mock.method(blst, name, counting<never, boolean>('pairings', blst[name]))
  }

  for (const name of ['PublicKey', 'Signature'] as const) {
    const real = blst[name]
    const fromBytes = counting('points', (bytes: Uint8Array, isChecked?: boolean) => real.fromBytes(bytes, isChecked))
    const counted = Object.create(real, { fromBytes: { value: fromBytes } })
    Object.defineProperty(blst, name, { value: counted, writable: true, configurable: true })
    test.after(() => Object.defineProperty(blst, name, { value: real, writable: true, configurable: true }))
  }

  const multiply = herumi.PublicKey.prototype.mul
  test.mock.method(
    herumi.PublicKey.prototype,
    'mul',
    function count(this: typeof herumi.PublicKey.prototype, ...args: Parameters<typeof multiply>) {
      work.multiplications += 1
      return multiply.apply(this, args)
    },
  )

  return () => {
    const done = { ...work, ecdsa: ecdsaCalls.count }
    ecdsaCalls.count = 0
    work = none()
    return done
  }
}
