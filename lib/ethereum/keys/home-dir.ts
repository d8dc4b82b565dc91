import { homedir } from 'node:os'

/** Returns the user's home directory. Undefined if there is none, as for a container's user without HOME. */
export function findHomeDir(): string | undefined {
  try {
    return homedir() || undefined
  } catch {
    return undefined
  }
}
