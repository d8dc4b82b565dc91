// This folder has everything that reaches into libp2p's objects, because the library has no option
// for it. The patches bound what a peer can cost or disturb (docs/decisions/0021-bounded-work.md).
import { OpenPoolsError } from '#common/errors.ts'

/**
 * Says that the installed libp2p is not the one that the flood defence was written for, or could not be tested.
 * - LIBP2P_CHANGED: a method that the operator wraps is gone. Install the packages of the lock file
 * - TIMEOUT: the self-test at the start took too long. The operator tries again
 * - SELF_TEST_FAILED: the operator could not connect to itself on 127.0.0.1
 */
export class PatchError extends OpenPoolsError<'LIBP2P_CHANGED' | 'TIMEOUT' | 'SELF_TEST_FAILED'> {}

type Method = (...args: never[]) => unknown

/**
 * Returns a method of an object of libp2p, bound to it.
 * @throws PatchError if there is none.
 */
export function requireMethod<M extends Method>(target: object | undefined, name: string): M {
  const method: unknown = target && Reflect.get(target, name)
  if (typeof method === 'function') return method.bind(target)
  throw new PatchError(
    'LIBP2P_CHANGED',
    `the installed libp2p lacks the method ${name}: run npm ci, or review operator/adapters/p2p/patches`,
  )
}

/**
 * Replaces a method of one libp2p object with `wrap(original)`.
 * @throws PatchError if there is no such method, so that no limit silently disappears with a new version of the
 *   library.
 */
export function override<M extends Method>(target: object | undefined, name: string, wrap: (original: M) => M): void {
  const replacement = wrap(requireMethod<M>(target, name))
  Object.assign(target as object, { [name]: replacement })
}

/** Returns a proxy of `original` in which `members` replace the properties of the same names. */
export function withMembers<T extends object>(original: T, members: { readonly [Name in keyof T]?: unknown }): T {
  const get = (target: T, name: string | symbol): unknown => {
    const member: unknown = Reflect.get(Object.hasOwn(members, name) ? members : target, name)
    return typeof member === 'function' ? member.bind(target) : member
  }

  return new Proxy(original, { get })
}
