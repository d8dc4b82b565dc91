// A work process that signs in each slot, when it is its turn. It signs a random root, so that any
// second signature for a slot contradicts the first.

import { randomBytes, randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { getErrorMessage } from '#common/errors.ts'
import type { Root, Slot } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { Heartbeats } from '#operator/adapters/p2p/heartbeats.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import type { RemoteSignerConfig } from '#operator/app/config.ts'
import { createLog } from '#operator/app/log.ts'
import { assertNoDoppelganger } from '#operator/app/node/doppelganger.ts'
import { runService } from '#operator/app/node/lifecycle.ts'
import { openSharedKeys } from '#operator/app/node/shared-keys.ts'
import { computeMessageDigest } from '#operator/protocol/messages/operator-messages.ts'
import { oneCluster, registeredAt } from '../adapters/peers.ts'
import { attestationRequest, blockRequest, getRequestRoot } from '../duty-messages.ts'
import { createPrepare } from '../signer-chain.ts'
import { NETWORK } from './signer-process.ts'

export type Settings = {
  readonly signerConfig: RemoteSignerConfig
  readonly leaseMs: number
  readonly slotMs: number
  readonly genesis: number
  /** The port of a peer that takes connections and says nothing. A look for a doppelganger waits for it. */
  readonly silentPort: number | undefined
}
/** What the process says, a line each. */
export type WorkerEvent =
  | { readonly kind: 'ready' }
  | { readonly kind: 'refused'; readonly reason: string }
  | {
      readonly kind: 'attestation' | 'block' | 'message'
      readonly slot: number
      readonly at: number
      readonly root: string
      readonly signature: string
    }

const emit = (line: WorkerEvent): void => void process.stdout.write(`${JSON.stringify(line)}\n`)
const { signerConfig, leaseMs, slotMs, genesis, silentPort } = JSON.parse(process.argv[2] ?? '') as Settings

await runService(createLog('warn'), async ({ log, lifecycle }) => {
  const { producers, seed, takeOver } = await openSharedKeys(signerConfig, { log, lifecycle, leaseMs })
  const [keys] = producers
  if (keys === undefined) throw new Error('expected a producer')
  emit({ kind: 'ready' })
  await takeOver({ network: NETWORK, canWork: () => true, enter: () => {} })

  if (silentPort !== undefined) {
    const heartbeats = new Heartbeats({ key: await privateKeyFromSeed(seed), network: 'test', since: Date.now() })
    const peers = oneCluster([await registeredAt(2, `/ip4/127.0.0.1/tcp/${silentPort}`)])
    await assertNoDoppelganger({ heartbeats, ownProducerIds: [], peers, listen: ['/ip4/127.0.0.1/tcp/0'], log })
  }

  for (;;) {
    const slot = Math.floor((Date.now() - genesis) / slotMs) as Slot

    const sign = async (
      kind: 'attestation' | 'block' | 'message',
      root: Root,
      by: () => Promise<string>,
    ): Promise<void> => {
      try {
        emit({ kind, slot, root, signature: await by(), at: Date.now() })
      } catch (error) {
        emit({ kind: 'refused', reason: getErrorMessage(error) })
      }
    }

    const message = createPrepare(slot, toRoot(bytesToHex(randomBytes(32))))
    await sign('message', computeMessageDigest(message), () => keys.operatorKey.sign(message))

    const mark = randomInt(2 ** 47)
    const attestation = attestationRequest(0, slot, { mark })
    const block = blockRequest(slot, { mark })
    await sign('attestation', getRequestRoot(attestation), () => keys.shares.sign(attestation))
    await sign('block', getRequestRoot(block), () => keys.shares.sign(block))
    await sleep(Math.max(1, genesis + (slot + 1) * slotMs - Date.now()))
  }
})
