import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { connectPrivateChain, readChainFacts } from '#deploy/chain.ts'
import type { ChainFacts } from '#deploy/plan.ts'
import { rpcServer } from '#test/support/adapters/json-rpc.ts'
import { MAINNET_FACTS, MAINNET_SPEC, specServer } from '#test/support/chain/spec-server.ts'

/** Returns what is read from a beacon node with this spec. */
async function read(spec: object, path = ''): Promise<ChainFacts> {
  const server = specServer(spec, path)
  await server.start()

  try {
    return await readChainFacts(`${server.url}${path}`)
  } finally {
    await server.stop()
  }
}

describe('readChainFacts', () => {
  it('reads mainnet’s constants', async () => {
    assert.deepEqual(await read(MAINNET_SPEC), MAINNET_FACTS)
  })

  it('accepts SLOT_DURATION_MS instead of SECONDS_PER_SLOT, and a token in the URL’s path', async () => {
    const { SECONDS_PER_SLOT: _, ...newer } = MAINNET_SPEC
    const { secondsPerSlot } = await read({ ...newer, SLOT_DURATION_MS: '12000' }, '/v1/token')
    assert.equal(secondsPerSlot, 12n)
  })

  it('rejects a spec with a missing or invalid value, and names it', async () => {
    const { SECONDS_PER_SLOT: _, ...withoutSlotTime } = MAINNET_SPEC
    const { DEPOSIT_CONTRACT_ADDRESS: __, ...withoutDepositContract } = MAINNET_SPEC
    const refused: readonly (readonly [spec: object, code: string, message: RegExp])[] = [
      [withoutSlotTime, 'MALFORMED', /SECONDS_PER_SLOT/],
      [withoutDepositContract, 'BEACON_FACT_MISSING', /DEPOSIT_CONTRACT_ADDRESS .*got nothing/],
      [{ ...MAINNET_SPEC, SLOT_DURATION_MS: '500' }, 'BEACON_FACT_MISSING', /whole seconds, got 500 ms/],
      [{ ...MAINNET_SPEC, SHARD_COMMITTEE_PERIOD: 'many' }, 'BEACON_FACT_MISSING', /SHARD_COMMITTEE_PERIOD .*got many/],
      [{ ...MAINNET_SPEC, PENDING_PARTIAL_WITHDRAWALS_LIMIT: '100' }, 'BEACON_FACT_MISSING', /power of two .*got 100/],
      [{ ...MAINNET_SPEC, EPOCHS_PER_SLASHINGS_VECTOR: '12' }, 'BEACON_FACT_MISSING', /power of two .*got 12/],
      [{ ...MAINNET_SPEC, EPOCHS_PER_SLASHINGS_VECTOR: '2' }, 'BEACON_FACT_MISSING', /at least 4 .*got 2/],
    ]
    for (const [spec, code, message] of refused) await assert.rejects(read(spec), { code, message })
  })
})

it('connectPrivateChain rejects a public chain, and connects to a private one', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'key-'))
  const keyFile = join(dir, 'key')
  writeFileSync(keyFile, `0x${'01'.repeat(32)}`)
  t.after(() => rmSync(dir, { recursive: true }))

  const connectTo = async (chainId: number) => {
    const beacon = specServer({ ...MAINNET_SPEC, DEPOSIT_CHAIN_ID: String(chainId) })
    const execution = rpcServer({ eth_chainId: () => `0x${chainId.toString(16)}` })
    await Promise.all([beacon.start(), execution.start()])
    t.after(() => Promise.all([beacon.stop(), execution.stop()]))
    return connectPrivateChain({ rpcUrl: execution.url, beaconUrl: beacon.url }, { keyFile })
  }

  await assert.rejects(connectTo(1), { code: 'BAD_ARGUMENT', message: /chain 1 is public/ })

  const { account, provider, chain } = await connectTo(32_382)
  t.after(() => provider.destroy())
  assert.equal(account.provider, provider)
  assert.equal(chain.slotsPerEpoch, 32n)
})
