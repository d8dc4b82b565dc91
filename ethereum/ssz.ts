import { setHasher } from '@chainsafe/persistent-merkle-tree'
import { ssz } from '@lodestar/types'

// The default hasher takes minutes for a large network's state. The native one is not there for
// every machine.
const { hasher } = await import('@chainsafe/persistent-merkle-tree/hasher/hashtree').catch(
  () => import('@chainsafe/persistent-merkle-tree/hasher/as-sha256'),
)
setHasher(hasher)

export { ssz }
