import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import { type ContractTransactionResponse, parseEther } from 'ethers'
import { network } from 'hardhat'
import { addPools, HIGH_CAPACITY } from '../support/clusters/crowds.ts'
import { getReceipt, type Network, NO_QUEUE, REQUEST_FEE, startNetwork } from '../support/network/network.ts'

const ACTIVE = 18_800
const QUEUED = 200
/** What a transaction may have: gas (EIP-7825), and bytes in public pools. */
const MAX_GAS = 16_777_216
const MAX_BYTES = 128 * 1024

/** Measures transactions. Each must leave a third of its gas to spare, for the prices after Glamsterdam. */
function meter() {
  const sums = { calls: 0, gas: 0, maxGas: 0, maxBytes: 0 }

  async function add(sending: Promise<ContractTransactionResponse>): Promise<void> {
    const gas = Number((await getReceipt(sending)).gasUsed)
    const bytes = (await sending).data.length / 2
    assert.ok(gas < (MAX_GAS * 2) / 3 && bytes < MAX_BYTES, `call ${sums.calls}: ${gas} gas, ${bytes} bytes`)

    const maxima = { maxGas: Math.max(sums.maxGas, gas), maxBytes: Math.max(sums.maxBytes, bytes) }
    Object.assign(sums, { calls: sums.calls + 1, gas: sums.gas + gas, ...maxima })
  }

  return { sums, add }
}

describe('a network of 19,000 pools, 200 of them in the entry queue', { timeout: 1_800_000 }, () => {
  let net: Network
  before(async () => {
    net = await startNetwork(await network.create(), { parameters: HIGH_CAPACITY, rules: NO_QUEUE })
    await net.launch()
    await addPools(net, { active: ACTIVE, queued: QUEUED })
  })

  it('A36 has its balances proven in calls that fit a transaction', async (test) => {
    const snapshotId = await net.snapshot()
    const { sums, add } = meter()
    for (let first = 1; first <= ACTIVE; first += 470)
      await add(net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId, first, 470))))

    const last = await net.buildProofArgs(snapshotId, ACTIVE + 1)
    assert.equal(last[3].queued.length, QUEUED)

    await add(net.accounting.proveBalances(...last))
    assert.equal(await net.accounting.lastProvenSnapshotId(), snapshotId)
    assert.ok((await net.stakingPool.balanceOf(net.staker)) >= net.parameters.maxPoolSize * BigInt(ACTIVE + QUEUED))

    test.diagnostic(JSON.stringify(sums))
  })

  it('A36 asks its pools for a run of 200,000 ETH in calls that fit their transactions', async (test) => {
    await net.request(parseEther('200000'))

    const { timestamp, state } = await net.ethereum.stateAt()
    const { sums, add } = meter()

    while ((await net.stakingPool.freeEther()) + (await net.poolWithdrawals.pendingEther()) < 0n) {
      const indices: number[] = []
      for (const poolId of await net.poolWithdrawals.candidates(20))
        indices.push(Number((await net.pools.pool(poolId)).validator))

      const records = indices.map((index) => state.validator(index))
      const fees = { value: REQUEST_FEE * 20n }
      await add(net.poolWithdrawals.withdrawFromPools(timestamp, state.state, records, state.balances(indices), fees))
      // Two requests per block keep their fee down (EIP-7002).
      await net.ethereum.mine(net.beacon.slot + 9)
    }

    await net.ethereum.mine()
    assert.equal([...net.beacon.validators.values()].filter(({ exit }) => exit !== Infinity).length, 416)

    test.diagnostic(JSON.stringify(sums))
  })
})
