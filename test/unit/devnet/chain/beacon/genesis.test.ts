import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { SLOTS_PER_EPOCH } from '@lodestar/params'
import { type CachedBeaconStateElectra, processSlots } from '@lodestar/state-transition'
import { ssz } from '@lodestar/types'
import { chainConfig } from '#devnet/chain/beacon/config.ts'
import { createGenesisState } from '#devnet/chain/beacon/genesis.ts'
import { LocalKeys } from '#devnet/chain/beacon/local-keys.ts'
import { DEFAULT_OPTIONS, NO_GLOAS } from '#devnet/chain/options.ts'

const { pubkeys } = new LocalKeys(8)
const hash = `0x${'11'.repeat(32)}`
const logsBloom = `0x${'00'.repeat(256)}`
const block = {
  hash,
  stateRoot: hash,
  receiptsRoot: hash,
  logsBloom,
  gasLimit: '0x1',
  timestamp: '0x1',
  baseFeePerGas: '0x1',
}

/** Returns the epochs that a top-up of epoch 9 waits, on a chain that finalizes in time. */
function countEpochsInQueue(entryQueueEpochs: number, gloasEpoch = NO_GLOAS): number {
  const config = chainConfig({ slotSeconds: 1, validators: pubkeys.length, gloasEpoch })
  let { state } = createGenesisState({ chainConfig: config, genesisTime: 0, pubkeys, block, entryQueueEpochs })
  state = processSlots(state, 9 * SLOTS_PER_EPOCH + 1) as CachedBeaconStateElectra
  state.depositRequestsStartIndex = 0n

  const { pubkey } = state.validators.getReadonly(0)
  const topUp = { ...ssz.electra.PendingDeposit.defaultValue(), pubkey, amount: 100e9, slot: state.slot }
  state.pendingDeposits.push(ssz.electra.PendingDeposit.toViewDU(topUp))

  for (let epoch = 9; epoch < 30; epoch++) {
    if (state.balances.get(0) > 100e9) return epoch - 9
    state.finalizedCheckpoint.epoch = epoch - 1
    state.commit()
    state = processSlots(state, (epoch + 1) * SLOTS_PER_EPOCH) as CachedBeaconStateElectra
  }

  return assert.fail('the deposit was never credited')
}

describe('createGenesisState', () => {
  it('creates an entry queue that delays a deposit by entryQueueEpochs beyond finality, also after Gloas', () => {
    assert.equal(countEpochsInQueue(0), 3)
    assert.equal(countEpochsInQueue(1), 4)
    assert.equal(countEpochsInQueue(DEFAULT_OPTIONS.entryQueueEpochs), 6)
    assert.equal(countEpochsInQueue(3, 2), 6)
  })
})
