import assert from 'node:assert/strict'
import { concat, dataLength, sha256, ZeroHash } from 'ethers'
import { MAX_CALL_BYTES, MAX_CALL_GAS } from '#client/rules/batch.ts'
import { SLASHINGS_PROOF_GAS } from '#client/rules/gas.ts'
import { at } from '#test/support/at.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { assertAtMost, assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { finalizeRequests, getSharePrice, shared, slash, tenPools } from '#test/support/network/fixtures.ts'
import { getEvents, getReceipt, type Network, NO_QUEUE, SMALL } from '#test/support/network/network.ts'
import { createUpkeep } from '#test/support/network/upkeep.ts'
import { completeBalanceProof } from '#upkeep/rescue/balance-proof.ts'
import { balanceProofTask, getNextProofCall, proveAllBalances } from '#upkeep/tasks/balance-proofs.ts'

const beforeGloas = shared({ parameters: SMALL, rules: { ...NO_QUEUE, layout: 'fixed' } }, (net) =>
  net.launch({ pools: 1, producers: 20 }),
)

async function slashAndReport(net: Network, poolIds: readonly number[]): Promise<void> {
  await slash(net, poolIds)
  await net.reportAll()
}

/** Slashes this much stake (wei) of other validators. */
const slashStrangers = ({ beacon }: Network, amount: bigint) =>
  beacon.slashStrangers(Number(amount) / 1e9 / beacon.rules.strangersStake)

async function proveAndReadPause(net: Network): Promise<boolean> {
  await net.ethereum.mine()
  await net.proveBalances()
  return net.stakingPool.isSlashingPaused()
}

for (const [layout, load] of [
  ['progressive', tenPools],
  ['fixed', beforeGloas],
] as const) {
  describe(`Accounting.proveSlashings, in the ${layout} layout`, () => {
    it('is required when a slashed pool exceeds the bonds, again for each snapshot', async () => {
      const net = await load()
      await slashAndReport(net, [1])

      for (const snapshotId of [await net.snapshot(), await net.snapshot()]) {
        const args = await net.buildProofArgs(snapshotId)
        await assertReverts(net.accounting.proveBalances(...args), 'SlashingsProofNeeded', snapshotId)

        const vector = await net.buildSlashingsArgs(snapshotId)
        await net.accounting.proveSlashings(...vector)
        await net.accounting.proveBalances(...args)
        assert.equal(await net.stakingPool.isSlashingPaused(), false)

        await assertReverts(net.accounting.proveSlashings(...vector), 'ObsoleteSnapshot')
      }
    })

    it('A05 A42 refuses a forged vector, and the vector of another state', async () => {
      const net = await load()
      const prove = net.accounting.proveSlashings
      const [, oldState, empty, oldBranch] = await net.buildSlashingsArgs(await net.snapshot())
      await slashAndReport(net, [1])

      const [id, state, leaves, branch] = await net.buildSlashingsArgs(await net.snapshot())
      const raised = leaves.with(-1, `0x${'00'.repeat(31)}01`)
      for (const forged of [empty, raised, leaves.toReversed()])
        await assertReverts(prove(id, state, forged, branch), 'LeafNotProven')

      const innerNodes = Array.from({ length: 1_024 }, (_, i) => sha256(concat(leaves.slice(2 * i, 2 * i + 2))))
      for (const forged of [[], innerNodes, [...leaves, ZeroHash]])
        await assertReverts(prove(id, state, forged, branch), 'WrongLeafCount')
      await assertReverts(prove(id, state, leaves, branch.slice(1)), 'BadBranchLength')
      await assertReverts(prove(id, oldState, empty, oldBranch), 'HeaderMismatch')
      await assertReverts(prove(id + 1n, state, leaves, branch), 'ObsoleteSnapshot')
    })
  })
}

describe('The expected penalty counts 1 ETH more than the slashed stake', () => {
  // With mainnet's threshold, the rewards of a few slots would move the result by more than this 1 ETH does.
  const totalLossThreshold = 10_000n * ETH
  const load = shared({ parameters: { ...SMALL, totalLossThreshold }, rules: NO_QUEUE }, async (net) => {
    await net.launch({ pools: 1, producers: 20 })
    await slashAndReport(net, [1])
    await net.proveBalances()
  })

  for (const [behaviour, margin, isPaused] of [
    ['so it pauses at the last whole ETH of slashed stake that the bonds cover', 0n, true],
    ['and no more, so it does not pause 1 ETH below the last whole ETH that the bonds cover', ETH, false],
  ] as const) {
    it(behaviour, async () => {
      const net = await load()
      const atRisk = BigInt((await net.getValidator(1)).balance) * GWEI
      const covered = (totalLossThreshold * (await net.stakingPool.balanceOf(net.producers))) / atRisk
      const slashedGwei = (covered - (covered % ETH) - margin) / GWEI
      const { state } = await net.ethereum.stateAt()

      net.beacon.addSlashings([{ epoch: net.beacon.epoch, amount: Number(slashedGwei - state.slashedStake) }])

      assert.equal(await proveAndReadPause(net), isPaused)
    })
  }
})

describe('The expected penalty, with mainnet.json', () => {
  it('adds up a full vector, in one transaction', async () => {
    const net = await tenPools()
    const slashings = Array.from({ length: 8_192 }, (_, age) => ({ epoch: net.beacon.epoch - age, amount: 32e9 + age }))
    net.beacon.addSlashings(slashings)
    await net.ethereum.mine()

    const snapshotId = await net.snapshot()
    const { state } = await net.ethereum.stateAt()
    const sent = await net.accounting.proveSlashings(...(await net.buildSlashingsArgs(snapshotId)))
    const { slashedStake } = at(await getEvents(sent, net.accounting, 'SlashingsProven'), 0)
    assert.equal(slashedStake, state.slashedStake * 10n ** 9n)

    assertNear(slashedStake, 8_192n * 32n * ETH, 33n * ETH)

    // After Glamsterdam a call pays at least 64 gas per byte (EIP-7976), and 110,000 for a new slot (EIP-8037).
    const bytes = dataLength(sent.data)
    const { gasUsed } = await getReceipt(sent)
    assert.ok(bytes < MAX_CALL_BYTES)
    assert.ok(21_000 + 64 * bytes + 110_000 <= SLASHINGS_PROOF_GAS)

    assertGasBelow(gasUsed + 110_000n, MAX_CALL_GAS)
  })

  it('A91 holds up no request when kept double votes slash one pool every 18 days', async () => {
    const net = await tenPools()
    await net.stake(50n * ETH)

    for (const poolId of [1, 2, 3]) {
      await slashAndReport(net, [poolId])

      const requestId = await net.request(10n * ETH)
      await finalizeRequests(net)
      assert.ok((await net.withdrawalQueue.request(requestId)).isPaid)

      await net.wait({ days: 18 })
    }

    assert.equal(await net.accounting.lastPausedAt(), 0n)
  })

  for (const [threshold, hasLeft] of [
    ['the bonds', false],
    ['the exit fee on all assets, once all producers have left', true],
  ] as const) {
    it(`pauses from the slashed stake at which it exceeds ${threshold}, and the upkeep predicts that`, async () => {
      const net = await tenPools()
      const upkeep = await createUpkeep(net)
      for (const { id, owner } of hasLeft ? net.members : [])
        await net.producers.connect(await net.as(owner)).leaveNetwork(id)
      await slashAndReport(net, [1])
      assert.equal(await proveAndReadPause(net), false)

      const limit = hasLeft
        ? ((await net.stakingPool.totalSupply()) * net.parameters.exitFee) / 10_000n
        : await net.stakingPool.balanceOf(net.producers)
      const edge = (net.parameters.totalLossThreshold * limit) / (480n * ETH)
      slashStrangers(net, (edge * 995n) / 1_000n - 480n * ETH)
      assert.equal(await proveAndReadPause(net), false)

      await net.wait({ epochs: 11 })
      assert.ok(!(await upkeep.settle()).includes('takeSnapshot'))

      slashStrangers(net, edge / 100n)
      assert.deepEqual(await upkeep.settle(), ['takeSnapshot', 'proveSlashings', 'proveBalances'])
      assert.equal(await net.stakingPool.isSlashingPaused(), true)
    })
  }

  it('is at most the pool’s balance, so bonds above that need no vector and no vector pauses them', async () => {
    const net = await tenPools()
    await net.register(70)
    net.beacon.slashStrangers(0.5)
    await slashAndReport(net, [1])
    await net.accounting.proveBalances(...(await net.buildProofArgs(await net.snapshot())))

    const snapshotId = await net.snapshot()
    await net.accounting.proveSlashings(...(await net.buildSlashingsArgs(snapshotId)))
    await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId)))
    assert.equal(await net.accounting.lastPausedAt(), 0n)
  })

  it('accepts an empty vector when the exit queue puts the penalty off for longer than the vector reaches', async () => {
    const net = await tenPools()
    net.beacon.change({ exitQueueDays: 100 })
    await slashAndReport(net, [1])
    await net.wait({ days: 40 })
    assert.equal(await proveAndReadPause(net), false)
  })

  it('A50 is the same whether the vector comes before or between the parts of a proof', async () => {
    for (const [part, isPaused] of [
      [0, false],
      [0.1, true],
    ] as const) {
      for (const vectorBefore of [1, 6]) {
        const net = await tenPools()
        net.beacon.slashStrangers(part)
        await slashAndReport(net, [1])

        const snapshotId = await net.snapshot()

        for (const first of [1, 6]) {
          if (first === vectorBefore) await net.accounting.proveSlashings(...(await net.buildSlashingsArgs(snapshotId)))
          await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId, first, 5)))
        }

        assert.equal(await net.stakingPool.isSlashingPaused(), isPaused)
      }
    }
  })

  it('A68 pauses early in a mass slashing that unfolds over days, but lets the first leavers go', async () => {
    const net = await tenPools()
    await net.stake(100n * ETH)

    const payments = []

    for (const poolId of [1, 2, 3, 4, 5]) {
      net.beacon.slashStrangers(0.01)
      await slashAndReport(net, [poolId])

      const requestId = await net.request(10n * ETH)
      await finalizeRequests(net)
      payments.push((await net.withdrawalQueue.request(requestId)).isPaid)
      await net.wait({ days: 1 })
    }

    assert.deepEqual(payments, [true, false, false, false, false])

    await net.advance({ days: 20 })

    const [early, late] = [await net.withdrawalQueue.request(1), await net.withdrawalQueue.request(2)]
    assertNear(early.claimable, 10n * ETH, ETH / 100n)
    assertNear(late.claimable, 10n * (await getSharePrice(net)), ETH / 50n)
    assertAtMost(late.claimable, (98n * ETH) / 10n)
  })

  it('A56 pays only older requests by a snapshot that was kept from before strangers were slashed', async () => {
    const net = await tenPools()
    await net.stake(100n * ETH)
    await slashAndReport(net, [1, 2])
    await net.request(10n * ETH)
    await net.wait({ epochs: 10 })

    const snapshot = await net.snapshot()
    net.beacon.slashStrangers(0.3)
    await net.request(10n * ETH)
    await net.wait({ epochs: 250 })
    await net.sendProof(await net.buildProofArgs(snapshot))
    assert.equal(await net.withdrawalQueue.nextRequestId(), 2n)
    assert.equal(await proveAndReadPause(net), true)
  })
})

describe('The report of a slashing, with mainnet.json', () => {
  it('A68 voids every earlier snapshot: untouched, with an empty vector, or half proven', async () => {
    const net = await tenPools()
    const { accounting } = net
    const [untouched, withVector] = [await net.snapshot(), await net.snapshot()]
    await accounting.proveSlashings(...(await net.buildSlashingsArgs(withVector)))
    net.beacon.slashStrangers(0.1)
    await slash(net, [2, 3])
    await net.report(2)

    const halfProven = await net.snapshot()
    await accounting.proveBalances(...(await net.buildProofArgs(halfProven, 1, 9)))
    await net.report(3)

    for (const id of [untouched, withVector, halfProven]) {
      await assertReverts(accounting.proveSlashings(...(await net.buildSlashingsArgs(id))), 'SnapshotVoided', id)
      await assertReverts(accounting.proveBalances(...(await net.buildProofArgs(id))), 'SnapshotVoided', id)
    }

    assert.equal(await proveAndReadPause(net), true)
  })

  it('A62 voids snapshots only once for each pool', async () => {
    const net = await tenPools()
    await slashAndReport(net, [1])
    await net.wait({ days: 50 })

    const snapshotId = await net.snapshot()
    await net.report(1)
    await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId)))
  })

  it('comes first in a staker’s balance proof, which then leaves its half-proven snapshot', async () => {
    const net = await tenPools()
    const upkeep = await createUpkeep(net)
    const target = { since: net.ethereum.now + 1 }
    await net.accounting.proveBalances(...(await net.buildProofArgs(await net.snapshot(), 1, 9)))
    assert.equal((await getNextProofCall(await upkeep.work(), target))?.method, 'proveBalances')

    await slash(net, [2, 3])
    await completeBalanceProof(await upkeep.work(), target)
    assert.deepEqual(
      upkeep.sent.map(({ method }) => method),
      ['report', 'report', 'takeSnapshot', 'proveSlashings', 'proveBalances'],
    )
  })

  it('makes an operator send all calls that start a pause in one turn', async () => {
    const net = await tenPools()
    const upkeep = await createUpkeep(net)
    await net.wait({ epochs: 11 })
    net.beacon.slashStrangers(0.1)
    await slashAndReport(net, [1])
    await balanceProofTask.run({ ...(await upkeep.work()), hasSent: () => upkeep.sent.length > 0 })
    assert.equal(await net.stakingPool.isSlashingPaused(), true)
  })

  it('A62 costs a prover one attempt and no backoff, each time that it front-runs the last call', async () => {
    const net = await tenPools()
    const upkeep = await createUpkeep(net)
    const target = { since: net.ethereum.now + 1 }
    const victims = [1, 2, 3, 4]

    for (let attempt = 0; attempt < 5; attempt++) {
      const context = await upkeep.work()

      const send: typeof context.send = async (call) => {
        if (call.method === 'proveBalances') await slashAndReport(net, victims.splice(0, 1))
        return context.send(call)
      }

      await proveAllBalances({ ...context, send }, target)
    }

    assert.deepEqual(victims, [])
    assert.ok((await net.stakingPool.lastProofAt()) >= target.since)
  })
})
