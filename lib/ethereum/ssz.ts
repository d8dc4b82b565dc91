import { setHasher } from '@chainsafe/persistent-merkle-tree'
import { ssz } from '@lodestar/types'

// The default hasher needs minutes for a large state. Use the native one, or WebAssembly on platforms without a native
// build.
const { hasher } = await import('@chainsafe/persistent-merkle-tree/hasher/hashtree').catch(
  () => import('@chainsafe/persistent-merkle-tree/hasher/as-sha256'),
)
setHasher(hasher)

export { ssz }
