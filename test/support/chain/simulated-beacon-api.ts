import type { Network } from '../network/network.ts'
import { MAINNET_GENESIS, MAINNET_SPEC } from './spec-server.ts'

const ROOT = `0x${'01'.repeat(32)}`

/**
 * Returns the `data` with which the Beacon API would describe the simulated beacon chain, or undefined for an unknown
 * path. That is enough for a rescue's first steps, but there are no blocks or states to build a proof from.
 */
export function answerBeaconRequest(
  { ethereum, beacon }: Pick<Network, 'ethereum' | 'beacon'>,
  url: string,
): object | undefined {
  const toEpoch = (epoch: number) => (Number.isFinite(epoch) ? String(epoch) : String(2n ** 64n - 1n))
  const checkpoint = { epoch: String(beacon.finalizedEpoch), root: ROOT }
  const roots = { parent_root: ROOT, state_root: ROOT, body_root: ROOT }
  const message = { slot: String(beacon.slot), proposer_index: '1', ...roots }
  if (url.endsWith('/spec')) return { ...MAINNET_SPEC, DEPOSIT_CHAIN_ID: '31337', PRESET_BASE: 'mainnet' }
  if (url.endsWith('/genesis')) return { ...MAINNET_GENESIS, genesis_time: String(ethereum.genesisTime) }
  if (url.includes('/headers/'))
    return { root: ROOT, canonical: true, header: { message, signature: `0x${'00'.repeat(96)}` } }
  if (url.endsWith('/finality_checkpoints'))
    return { previous_justified: checkpoint, current_justified: checkpoint, finalized: checkpoint }
  if (!url.endsWith('/validators')) return undefined
  return [...beacon.validators.values()].map((record) => ({
    index: String(record.index),
    balance: String(Math.floor(record.balance)),
    status: 'active_ongoing',
    validator: {
      pubkey: record.publicKey,
      withdrawal_credentials: record.withdrawalCredentials,
      effective_balance: String(record.effectiveBalance),
      slashed: record.isSlashed,
      activation_eligibility_epoch: toEpoch(record.eligible),
      activation_epoch: toEpoch(record.active),
      exit_epoch: toEpoch(record.exit),
      withdrawable_epoch: toEpoch(record.withdrawable),
    },
  }))
}
