import { FILES } from './files.ts'
import { PEERS } from './peers.ts'
import { REDIS } from './redis.ts'
import { REQUESTS } from './requests.ts'
import { SIGNER } from './signer.ts'
import type { Target } from './target.ts'

export const TARGETS: readonly Target[] = [...PEERS, ...SIGNER, ...REDIS, REQUESTS, ...FILES]
