import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { type Filter, parseEther } from 'ethers'
import { getAccountHistory } from '#client/ledger/account.ts'
import { getPenalties } from '#client/ledger/penalties.ts'
import { checkDeposit, explainError } from '#client/messages/refusals.ts'
import { getLatestView, type Network, openNetwork } from '#client/network.ts'
import { getPoolStates, getPools, getTermEnd } from '#client/reads/pool-lifecycle.ts'
import { getPriceHistory } from '#client/reads/price-history.ts'
import { getClaimablePay, getPaidTerms, getPoolTerms } from '#client/reads/producers.ts'
import { computeReserves, openLastBalanceProof } from '#client/reads/proof-of-reserves.ts'
import { computeExitFee, computeLossCover, getOverview, getWithdrawalRequests } from '#client/reads/queries.ts'
import { getEpochStartTime } from '#client/rules/epochs.ts'
import { at } from '#test/support/at.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { deploySafes } from '#test/support/browser/safe.ts'
import { readWholeProof } from '#test/support/last-proof.ts'
import { move } from '#test/support/network/fixtures.ts'
import { SMALL } from '#test/support/network/network.ts'

const ETH = parseEther('1')
const DAY = 86_400

describe('the client against the real contracts', () => {
  let chain: ServedNetwork
  let network: Network
  let restore: () => Promise<void>

  before(async () => {
    chain = await serveNetwork({ parameters: { ...SMALL, maxPoolSize: 96n * ETH }, pools: 3 })
    network = await openNetwork(chain.provider, chain.addresses.registry)
    restore = await chain.save()
  })
  beforeEach(() => restore())
  after(() => chain?.close())

  async function readState() {
    const view = await getLatestView(network)
    return { view, seen: await getOverview(network, view) }
  }

  /** Returns the client's prediction for a deposit, and its explanation of the contract's real revert. */
  async function getRefusals(amount: bigint) {
    const { seen: overview } = await readState()
    const sent = chain.provider.call({
      to: chain.addresses.stakingPool,
      data: '0xd0e30db0',
      value: amount,
      from: chain.staker.address,
    })
    return [checkDeposit(network, overview, amount), await sent.then(() => undefined, explainError)] as const
  }

  it('getPoolStates and getPools return the same stages and amounts', async () => {
    await chain.stake(192n * ETH)
    await chain.makePools()
    await chain.requestPool()

    const { view, seen: overview } = await readState()
    const states = await getPoolStates(view)
    const stages = ['indexed', 'indexed', 'indexed', 'deposited', 'requested']
    assert.deepEqual(
      states,
      stages.map((stage, index) => ({ id: index + 1, stage, sent: 96n * ETH })),
    )
    assert.deepEqual(
      (await getPools(view, [1, 2, 3, 4, 5])).map(({ id, stage, amount }) => ({ id, stage, sent: amount * 10n ** 9n })),
      states,
    )
    assert.equal(overview.allocatedEther, 96n * ETH)
  })

  it('computeExitFee is exact, and a request is ready only after a proof that is minRequestAge later', async () => {
    await chain.stake(10n * ETH)
    await chain.request(ETH)

    const stageNow = async () => {
      const { view, seen: overview } = await readState()
      return at(await getWithdrawalRequests(view, overview, chain.staker.address), 0)
    }

    await chain.proveBalances()
    assert.equal((await stageNow()).stage, 'awaitingProof')

    await chain.wait({ seconds: network.minRequestAge })
    await chain.proveBalances()

    const { stage, claimable } = await stageNow()
    assert.equal(stage, 'ready')
    assert.equal(claimable, ETH - computeExitFee(network, ETH))

    const { earned, rows } = await getAccountHistory(network, (await readState()).view, chain.staker.address)
    const netDeposits = rows.reduce((sum, row) => sum + (row.type === 'deposit' ? row.stakeChange : 0n), 0n)
    assert.equal(netDeposits + earned, claimable + (await chain.stakingPool.balanceOf(chain.staker)))
  })

  it('getAccountHistory and getPenalties throw if the node leaves logs out without an error', async (t) => {
    await chain.stake(ETH)

    const { view } = await readState()
    const getLogs = network.provider.getLogs.bind(network.provider)
    let isRetained = (block: number) => block < view.block.number
    t.mock.method(network.provider, 'getLogs', async (filter: Filter) =>
      (await getLogs(filter)).filter(({ blockNumber }) => isRetained(blockNumber)),
    )

    const expected = { code: 'HISTORY_PRUNED', message: /does not serve old logs/ }
    await assert.rejects(getAccountHistory(network, view, chain.staker.address), {
      code: 'HISTORY_PRUNED',
      data: { check: 'the account’s shares' },
    })
    isRetained = (block) => block === view.block.number
    // An account that has withdrawn everything looks like one that has never staked.
    await assert.rejects(getAccountHistory(network, view, `0x${'ab'.repeat(20)}`), expected)
    await assert.rejects(getPenalties({ ...network }, view, 1), expected)
  })

  it('checkDeposit and the contract give the same reason above maxDeposit and for a stale price', async () => {
    const { maxDeposit } = (await readState()).seen
    assert.deepEqual(await getRefusals(maxDeposit), [undefined, undefined])

    const [before, after] = await getRefusals(maxDeposit + ETH)
    assert.match(before ?? '', /can be staked now/)
    assert.equal(after, before)

    await chain.wait({ seconds: network.staleAfter + DAY })
    for (const message of await getRefusals(ETH)) assert.match(message ?? '', /^The price is stale/)
  })

  it('checkDeposit and the contract give the same reason during a slashing pause', async () => {
    chain.beacon.slashStrangers(0.1)
    for (const poolId of [1, 2, 3]) chain.beacon.slash(await chain.pools.publicKey(poolId))
    await chain.wait({ epochs: 1 })
    await chain.reportAll()
    await chain.proveBalances()
    assert.equal((await readState()).seen.isSlashingPaused, true)
    for (const message of await getRefusals(ETH)) assert.match(message ?? '', /^A slashing pause is active/)
  })

  it('computeLossCover is the loss from which stakers lose', async () => {
    const lose = async (amount: bigint) => {
      await chain.stake(amount)

      const before = await chain.stakingPool.balanceOf(chain.staker)
      await chain.earn(-amount)
      return before - (await chain.stakingPool.balanceOf(chain.staker))
    }

    await chain.proveBalances()

    const cover = computeLossCover((await readState()).seen)
    assert.ok((await lose(cover - ETH / 100n)) <= 0n)

    await restore()
    assert.ok((await lose(cover + ETH / 100n)) > 0n)
  })

  it('getTermEnd is when a draw becomes possible, and getPaidTerms returns each member’s pay', async () => {
    const first = await readState()
    const pool = at(await getPools(first.view, [1]), 0)
    const { members } = pool
    const termEnd = getTermEnd(network, first.seen, pool) ?? assert.fail('no term')
    await chain.advance({ seconds: termEnd - chain.ethereum.now - 600 })
    await assert.rejects(chain.clusters.requestDraw(1), /TooEarly/)
    await chain.wait({ seconds: termEnd - chain.ethereum.now })
    await chain.rotate(1, { participation: [10_000, 9_750, 10_000, 10_000] })

    const { view, seen: overview } = await readState()
    const prices = [{ ...overview, time: 0 }]
    const [term, ...others] = await getPaidTerms(network, view, prices, at(members, 1))
    assert.equal(term?.poolId, 1)
    assert.equal(term?.participation, 0.975)
    assert.deepEqual(others, [])

    const missing = (term?.ether ?? 0n) - (await getClaimablePay(view, overview, at(members, 1))).ether
    assert.ok((term?.ether ?? 0n) > 0n && missing >= 0n && missing <= 2n, `${missing} wei differ`)

    const [paid] = await getPoolTerms(network, view, prices, 1)
    assert.deepEqual(paid?.members[1], { producerId: members[1], participation: 0.975, ether: term?.ether })

    const nonMember = [1, 2, 3, 4, 5, 6].find((id) => members.every((member) => member !== id)) ?? 0
    assert.deepEqual(await getPaidTerms(network, view, prices, nonMember), [])

    // Cached events of a reorganized chain are dropped.
    await restore()
    await chain.networkHelpers.mine(view.block.number - first.view.block.number + 1)

    const later = await readState()
    assert.deepEqual(await getPaidTerms(network, later.view, prices, at(members, 1)), [])
  })

  it('getPaidTerms keeps the value of a term’s pay after a loss', async () => {
    const [producerId = 0n] = (await chain.clusters.getTerm(1)).members
    await chain.advance({ epochs: network.term })
    await chain.rotate(1)

    const readTerms = async () => {
      const { view } = await readState()
      return getPaidTerms(network, view, await getPriceHistory(view), Number(producerId))
    }

    const before = await readTerms()
    await move(chain, 1, -computeLossCover((await readState()).seen) - 50n * ETH)
    await chain.proveBalances()

    assert.ok(at(before, 0).ether > 0n)
    assert.deepEqual(await readTerms(), before)
  })

  async function readReserves() {
    const { view, seen: overview } = await readState()
    const proof = (await readWholeProof(network, view, overview)) ?? assert.fail('expected a balance proof')
    const { netDeposits } = await chain.stakingPool.cashPosition()
    return { count: proof, seen: overview, netDeposits, sums: computeReserves(proof, overview, netDeposits) }
  }

  it('openLastBalanceProof reads each balance from overlapping calls, and computeReserves finds no difference', async () => {
    await chain.advance({ epochs: 3 })
    await chain.stake(100n * ETH)
    await chain.makePools()
    await chain.addRewards(ETH)
    await chain.wait({ epochs: 1 })

    const id = await chain.snapshot()
    const { state } = await chain.ethereum.stateAt((await chain.accounting.getSnapshot(id)).timestamp)
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 1, 2)))
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 2)))
    await chain.stake(5n * ETH)

    const { count: proof, seen: overview, netDeposits, sums } = await readReserves()

    const balanceOf = async (poolId: number) => {
      const index = Number((await chain.pools.pool(poolId)).validator)
      return (
        Buffer.from(at(state.balances([index]).leaves, 0).slice(2), 'hex').readBigUInt64LE(8 * (index % 4)) * 10n ** 9n
      )
    }

    assert.deepEqual(
      proof.pools.map(({ kind, amount }) => [kind, amount]),
      [...(await Promise.all([1, 2, 3].map(balanceOf))).map((amount) => ['validator', amount]), ['deposit', 96n * ETH]],
    )
    assert.equal(proof.transactions.length, 2)
    assert.deepEqual(sums.proven, proof.assets)
    assert.equal(sums.since, 5n * ETH)
    assert.equal(sums.difference, 0n)
    assert.ok(overview.reserve > 0n)
    assert.equal(
      computeReserves({ ...proof, pools: proof.pools.slice(0, 3) }, overview, netDeposits).difference,
      -96n * ETH,
    )
  })

  it('openLastBalanceProof reads a single pool from the later of two overlapping calls', async () => {
    await chain.ethereum.mine()

    const id = await chain.snapshot()
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 1, 2)))
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 2)))

    const { view, seen: overview } = await readState()
    const proof = await openLastBalanceProof(network, view, overview)
    const whole = await readWholeProof(network, view, overview)
    assert.deepEqual(await proof?.readPools(view, [3, 99]), [whole?.pools[2]])
  })

  it('openLastBalanceProof refuses a node that leaves out the log of a call', async (t) => {
    await chain.ethereum.mine()

    const id = await chain.snapshot()
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 1, 1)))
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 2)))

    const { view, seen: overview } = await readState()
    const getLogs = network.provider.getLogs.bind(network.provider)
    t.mock.method(network.provider, 'getLogs', async (filter: Filter) => (await getLogs(filter)).slice(1))
    await assert.rejects(openLastBalanceProof(network, view, overview), { code: 'HISTORY_PRUNED' })
  })

  it('openLastBalanceProof ignores calldata that went to another contract', async () => {
    const owner = await chain.createUser(ETH)
    const safe = await (await deploySafes(owner))(owner)
    await chain.ethereum.mine()

    const id = await chain.snapshot()
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 1, 1)))

    const { to, data } = await chain.accounting.proveBalances.populateTransaction(
      ...(await chain.buildProofArgs(id, 2)),
    )
    await safe.propose([{ to, data }])
    await safe.execute()

    const { count: proof, sums } = await readReserves()
    assert.deepEqual(
      proof.pools.map(({ kind }) => kind),
      ['validator', 'unread', 'unread'],
    )
    assert.equal(sums.unread / ETH, 192n)
    assert.equal(sums.difference, 0n)
  })

  it('openLastBalanceProof survives calldata that lacks a part which the contract does not read', async () => {
    await chain.ethereum.mine()

    const id = await chain.snapshot()
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 1, 1)))

    const { to, data } = await chain.accounting.proveBalances.populateTransaction(
      ...(await chain.buildProofArgs(id, 2)),
    )
    // The calldata ends with `payload`, which only the first call reads.
    await (await (await chain.createUser(ETH)).sendTransaction({ to, data: data.slice(0, -64) })).wait()
    assert.deepEqual(
      (await readReserves()).count.pools.map(({ kind }) => kind),
      ['validator', 'validator', 'validator'],
    )
  })

  it('getEpochStartTime agrees with the Clock contract', async () => {
    const { anchor } = (await readState()).seen
    assert.equal(anchor.epoch, Number(await chain.clock.epoch()))
    assert.equal(
      getEpochStartTime(anchor, anchor.epoch + 10),
      chain.ethereum.getSlotTime((anchor.epoch + 10) * network.slotsPerEpoch),
    )
  })
})
