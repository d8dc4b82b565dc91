import type { SealedStates } from './sealed-states.ts'

/** `saved` counts the calls of `save`, and `written` how many of them have been written. */
type Entry<State> = { state: State; saved: number; written: number; writing: Promise<void> | undefined }

/**
 * An in-memory cache of JSON values in front of `SealedStates`, which stores them encrypted. `find` sees a saved value
 * at once, while the write is asynchronous: the first write of a value has to create and fsync its key file.
 */
export function createDurableStates<State>(sealed: SealedStates) {
  const entries = new Map<string, Entry<State>>()

  const findEntry = (name: string): Entry<State> | undefined => {
    const cached = entries.get(name)
    if (cached !== undefined) return cached

    const bytes = sealed.load(name)
    if (bytes === undefined) return undefined

    // No schema check is needed: the encryption is authenticated, so this module has written the text.
    const loaded: Entry<State> = {
      state: JSON.parse(bytes.toString('utf8')) as State,
      saved: 0,
      written: 0,
      writing: undefined,
    }
    entries.set(name, loaded)
    return loaded
  }

  const setState = (name: string, state: State): Entry<State> => {
    const entry = findEntry(name) ?? { state, saved: 0, written: 0, writing: undefined }
    entry.state = state
    entries.set(name, entry)
    return entry
  }

  const write = async (name: string, entry: Entry<State>): Promise<void> => {
    const { saved } = entry
    await sealed.save(name, Buffer.from(JSON.stringify(entry.state), 'utf8'))
    entry.written = saved
  }

  const flushEntry = async (name: string, entry: Entry<State>): Promise<void> => {
    const { saved } = entry

    while (entry.written < saved) {
      entry.writing ??= write(name, entry).finally(() => {
        entry.writing = undefined
      })
      await entry.writing
    }
  }

  return {
    find: (name: string): State | undefined => findEntry(name)?.state,
    /**
     * Stores a value. It survives a crash of the process once the promise resolves. Saves that arrive during a write
     * are batched into the next one.
     */
    async save(name: string, state: State): Promise<void> {
      const entry = setState(name, state)
      entry.saved += 1
      await flushEntry(name, entry)
    },
    /**
     * Resolves once all earlier saves of this value would survive a crash of the process. Retries a write that has
     * failed.
     */
    async flush(name: string): Promise<void> {
      const entry = entries.get(name)
      if (entry !== undefined) await flushEntry(name, entry)
    },
    async erase(name: string): Promise<void> {
      entries.delete(name)
      await sealed.erase(name)
    },
  }
}
