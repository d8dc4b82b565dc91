import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { exportRecords, importRecords } from '#cli/producer/slashing-protection/signing-records.ts'
import { MAINNET_GENESIS, slotNow } from '#test/support/chain/spec-server.ts'
import { createUsedSigner, startMainnet } from '#test/support/operator/commands.ts'

it('exportRecords and importRecords move all records between operators in the EIP-3076 format', async (t) => {
  const { folder, passwordFile, beaconUrl } = await startMainnet(t)

  const operator = async (name: string) => {
    const dataDir = join(folder, name)
    await createUsedSigner({ dataDir, password: 'correct horse battery', scryptCost: 1_024 })
    return { dataDir, passwordFile, beaconUrl }
  }

  const given = join(folder, 'given.json')
  const copied = join(folder, 'copied.json')
  const records = (genesis: string) => ({
    metadata: { interchange_format_version: '5', genesis_validators_root: genesis },
    data: [
      {
        pubkey: `0x${'ab'.repeat(48)}`,
        signed_blocks: [{ slot: String(slotNow() - 900), signing_root: `0x${'01'.repeat(32)}` }],
        signed_attestations: [{ source_epoch: '300000', target_epoch: '300001', signing_root: `0x${'02'.repeat(32)}` }],
      },
    ],
  })
  const first = await operator('first')
  const second = await operator('second')
  const right = records(MAINNET_GENESIS.genesis_validators_root)
  writeFileSync(given, JSON.stringify(right))
  await importRecords(first, given)
  await exportRecords(first, copied)
  assert.deepEqual(JSON.parse(readFileSync(copied, 'utf8')), right)

  await importRecords(second, copied)
  await exportRecords(second, copied)
  assert.deepEqual(JSON.parse(readFileSync(copied, 'utf8')), right)

  writeFileSync(given, JSON.stringify(records(`0x${'99'.repeat(32)}`)))
  await assert.rejects(importRecords(first, given), { code: 'OTHER_CHAIN' })
})
