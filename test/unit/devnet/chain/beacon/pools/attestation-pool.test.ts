import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { it } from 'node:test'
import { SecretKey } from '@chainsafe/blst'
import { BitArray } from '@chainsafe/ssz'
import { ssz } from '@lodestar/types'
import { AttestationPool } from '#devnet/chain/beacon/pools/attestation-pool.ts'

it('dropReshuffled drops only the attestations of committees that a late block has reshuffled', () => {
  const pool = new AttestationPool()
  const signature = SecretKey.fromKeygen(new Uint8Array(32).fill(1)).sign(new Uint8Array(32)).toBytes()
  const slots = [5, 7, 8, 11, 12, 15]

  for (const slot of slots) {
    const data = { ...ssz.phase0.AttestationData.defaultValue(), slot }
    pool.add({ data, committeeIndex: 0, bits: BitArray.fromBoolArray([true]), signature })
  }

  const listRetained = (): number[] => pool.all({}).map(({ data }) => data.slot)
  // A timely block of epoch 3 only changes the committees from epoch 5 on.
  pool.dropReshuffled(15)
  assert.deepEqual(listRetained(), slots)

  // A block of epoch 1 arrives after attestations of epoch 3.
  pool.dropReshuffled(6)
  assert.deepEqual(listRetained(), [5, 7, 8, 11])
})
