import { signal } from '@preact/signals'
import type { FunctionComponent } from 'preact'
import { useEffect } from 'preact/hooks'

/** A screen. `subject` is what follows its name in the URL: "3" in `#pools/3`. */
export type Screen = FunctionComponent<{ readonly subject: string }>

/** Returns a screen whose code is fetched when it is first shown. */
export function lazyScreen(load: () => Promise<Screen>): Screen {
  const loaded = signal<Screen | undefined>(undefined)
  const hasFailed = signal(false)

  const fetchScreen = async () => {
    try {
      loaded.value = await load()
    } catch {
      hasFailed.value = true
    }
  }

  return function LazyScreen({ subject }) {
    useEffect(() => void fetchScreen(), [])

    const Loaded = loaded.value
    if (Loaded !== undefined) return <Loaded subject={subject} />
    return hasFailed.value ? <p class="card empty">This screen could not be loaded. Reload the page.</p> : null
  }
}
