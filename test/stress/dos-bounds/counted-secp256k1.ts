// Stands between the code and `tiny-secp256k1`, and counts its calls. `cost-meter.ts` puts it there.
import * as secp256k1 from 'tiny-secp256k1'

export * from 'tiny-secp256k1'

export const calls = { count: 0 }

export const recover: typeof secp256k1.recover = (...args) => {
  calls.count += 1
  return secp256k1.recover(...args)
}

export const signRecoverable: typeof secp256k1.signRecoverable = (...args) => {
  calls.count += 1
  return secp256k1.signRecoverable(...args)
}
