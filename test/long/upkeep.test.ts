// Lodestar's preset has to be set before any of its modules is loaded.
import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { SecretKey } from '@chainsafe/blst'
import { HDNodeWallet, JsonRpcProvider, NonceManager, parseEther } from 'ethers'
import { POOL_STAGES } from '#client/rules/stages.ts'
import { toValidatorIndex } from '#common/parse.ts'
import { MNEMONIC } from '#devnet/chain/execution/constants.ts'
import { slashProposer } from '#devnet/collusion.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { type BeaconNodeClient, createBeaconNode } from '#ethereum/beacon/node.ts'
import type { AnchoredState } from '#ethereum/proofs/anchored-state.ts'
import { recordingLog } from '../support/adapters/log.ts'
import { ForkingChain } from '../support/chain/forking-chain.ts'
import { StateRecord } from '../support/chain/state-record.ts'
import { deployLive } from '../support/network/live-network.ts'
import { startOperators } from '../support/network/upkeep-operators.ts'

const PRODUCERS = 7
/** The others are dead: their turns pass. */
const OPERATORS = 4
const PACE_MS = 300
const MAX_SLOTS = 400
const GWEI = 10n ** 9n
const FULL = parseEther('96')
const FIRST = 1
const SECOND = 2
const BOTH = [FIRST, SECOND]
/** Epochs. Nobody here checks in again, or ends a term. */
const LONG = 10_000n

// Two pools live on a chain that runs, and operators do whatever is due. The test stakes, asks for ETH, and signs for the clusters. The first
// pool gives ETH back, and then exits. The second is slashed. Each test goes on where the one before ended.
describe('upkeep on a real chain', { timeout: 1_800_000 }, () => {
  let chain: ForkingChain
  let provider: JsonRpcProvider
  let beacon: BeaconNodeClient
  let network: Awaited<ReturnType<typeof deployLive>>
  let states: StateRecord
  let done: ReadonlyMap<string, number>
  const log = recordingLog()
  const stop = new AbortController()
  const keys = new Map<number, SecretKey>()
  const readStage = async (id: number) => POOL_STAGES[Number((await network.pools.pool(id)).stage)]

  /** Returns the first answer that there is. Busy machines make slots slowly, so the limit is in slots. */
  async function eventually<T>(what: string, ask: () => Promise<T | undefined | false>): Promise<T> {
    for (const last = chain.slot + MAX_SLOTS; chain.slot < last; await sleep(PACE_MS / 2)) {
      const answer = await ask()
      if (answer !== undefined && answer !== false) return answer
    }

    return assert.fail(
      `${what}: not in time, at slot ${chain.slot}. The operators logged:\n${log.lines.slice(-300).join('\n')}`,
    )
  }

  async function sumBalances({ state }: AnchoredState, ...ids: readonly number[]): Promise<bigint> {
    const pools = await Promise.all(ids.map((id) => network.pools.pool(id)))
    return pools.reduce((sum, { validator }) => sum + state.getBalance(toValidatorIndex(validator)) * GWEI, 0n)
  }

  /** Waits for a balance proof whose snapshot is younger than now. Returns what it found in pools, and the state that shows it. */
  async function nextCount() {
    const { accounting } = network
    const begun = await provider.getBlockNumber()
    return eventually('a balance proof', async () => {
      for (const { args, blockNumber: block } of await accounting.queryFilter(
        accounting.filters.BalanceProofCompleted(),
        begun,
      )) {
        const { balance, timestamp, blockNumber } = await accounting.getSnapshot(args.snapshotId)
        // A balance proof that was under way may end first.
        if (Number(blockNumber) <= begun) continue
        return { from: await states.before(Number(timestamp)), inPools: args.assets - balance, block }
      }

      return undefined
    })
  }

  before(async () => {
    chain = await ForkingChain.start({ slotsBehind: 3_000, paceMs: 0 })
    provider = new JsonRpcProvider(chain.executionUrl, undefined, { pollingInterval: 50, cacheTimeout: -1 })
    beacon = createBeaconNode({
      url: chain.beaconUrl,
      spec: await loadBeaconSpec(chain.beaconUrl),
      log: recordingLog(),
    })

    const choices = { term: LONG, deadline: LONG, checkInValidity: LONG, unbondingPeriod: LONG }
    network = await deployLive({ provider, beaconUrl: chain.beaconUrl, choices })

    const members = []
    for (let count = 0; count < PRODUCERS; count++) members.push(await network.register())
    await network.checkIn()
    await network.send(network.stakingPool, 'deposit', [], 2n * FULL - BigInt(PRODUCERS) * network.parameters.bond)

    const operators = members.slice(0, OPERATORS)
    const payer = new NonceManager(HDNodeWallet.fromPhrase(MNEMONIC, undefined, "m/44'/60'/0'/0/1").connect(provider))
    for (const { operator } of operators)
      await (await payer.sendTransaction({ to: operator, value: parseEther('10') })).wait()
    chain.paceMs = PACE_MS
    states = new StateRecord(beacon, stop.signal)

    const { executionUrl, beaconUrl } = chain
    const source = { executionUrl, beaconUrl, beacon, registry: network.addresses.registry, pollMs: PACE_MS / 2, log }
    done = await startOperators(operators, source, stop.signal)
  })

  after(async () => {
    stop.abort()
    provider?.destroy()
    await chain?.stop()
  })

  it('requests pools, and draws clusters with the RANDAO of the chain', async () => {
    for (const id of BOTH) {
      const { members: cluster } = await eventually('a cluster', async () => {
        const ceremony = await network.clusters.getCeremony(id)
        return ceremony.members.length > 0 && ceremony
      })
      assert.equal(new Set(cluster).size, 4)
    }
  })

  it('includes pools in balance proofs from their deposit on', async () => {
    const secrets = [await network.completeDkg(FIRST), await network.completeDkg(SECOND)]
    // A deposit has to reach the very next block.
    chain.paceMs = 2_000
    for (const [at, secret] of secrets.entries()) keys.set(at + 1, await network.deposit(at + 1, secret))
    chain.paceMs = PACE_MS

    // This chain has no entry queue, so the validators may have lost a little by then.
    const lost = 2n * FULL - (await nextCount()).inPools
    assert.ok(lost >= 0n && lost < parseEther('0.1'), `${lost} wei`)
  })

  it('reports the validators of the bound keys', async () => {
    for (const [id, key] of keys) {
      await eventually('an index', async () => (await readStage(id)) === 'indexed')
      chain.keys.add(toValidatorIndex((await network.pools.pool(id)).validator), key)
    }
  })

  it('proves what validators earn, so that bETH grows', async () => {
    const { stakingPool, staker } = network
    const before = await stakingPool.balanceOf(staker)
    const { from, inPools } = await nextCount()
    assert.equal(inPools, await sumBalances(from, FIRST, SECOND))

    await eventually('growth', async () => (await stakingPool.balanceOf(staker)) > before)
  })

  /** Asks for ETH. Returns the number of the request's block. */
  async function ask(amount: bigint): Promise<number> {
    const { withdrawalQueue, send } = network
    return (await send(withdrawalQueue, 'requestWithdrawal', [amount])).blockNumber
  }

  /** Waits until a request is paid, and claims it. */
  async function claim(requestId: number): Promise<bigint> {
    const { withdrawalQueue, send } = network
    await eventually(`payment of request ${requestId}`, async () => (await withdrawalQueue.request(requestId)).isPaid)

    const { logs } = await send(withdrawalQueue, 'claimWithdrawal', [requestId])
    const claimed = logs
      .map((each) => withdrawalQueue.interface.parseLog(each))
      .find((each) => each?.name === 'WithdrawalClaimed')
    return BigInt(claimed?.args.amount ?? 0n)
  }

  it('withdraws ETH from an active pool, and accounts for it exactly once at each block', async () => {
    const { stakingPool, poolWithdrawals } = network
    const requested = await ask((await stakingPool.cashPosition()).balance + parseEther('32'))
    const { amount, isExit } = await eventually('the request to the beacon chain', async () => {
      const request = await poolWithdrawals.lastBeaconWithdrawal(FIRST)
      return request.dueEpoch > 0n && request
    })
    assert.ok(!isExit && amount * GWEI > parseEther('31.9') && amount * GWEI <= parseEther('32'), `${amount} gwei`)

    const paid = await claim(1)
    assert.ok(paid > parseEther('31.9'))

    // What a snapshot in each of the blocks since then would have found, with what was paid.
    const sums: bigint[] = []

    for (let block = requested; block < (await provider.getBlockNumber()); block++) {
      const { balance, netDeposits } = await stakingPool.cashPosition({ blockTag: block })
      const { timestamp } = (await provider.getBlock(block + 1)) ?? assert.fail(`no block ${block + 1}`)
      sums.push(balance - netDeposits + (await sumBalances(await states.before(timestamp), FIRST, SECOND)))
    }

    const steps = sums.slice(1).map((sum, at) => sum - (sums[at] ?? 0n))
    for (const step of steps)
      assert.ok(step > -parseEther('0.1') && step < parseEther('0.1'), `${step} wei from a block to the next`)
  })

  it('ends a pool when a withdrawal needs nearly all of it, and penalizes nobody', async () => {
    const { pools, poolWithdrawals, clusters, producers, stakingPool } = network
    const cluster = await clusters.getMembers(FIRST)
    await ask((await stakingPool.cashPosition()).balance + parseEther('39'))
    await eventually('the exit', async () => (await readStage(FIRST)) !== 'indexed')
    assert.ok((await claim(2)) > parseEther('38.9'))

    await eventually('the end', async () => (await pools.pool(FIRST)).closed > 0n)
    assert.equal(await poolWithdrawals.pendingEther(), 0n)
    for (const id of cluster) assert.equal((await producers.producer(id)).penalties, 0n)
    assert.ok(await clusters.isRetired(FIRST))
  })

  it('reports a slashing, and proves the correlated penalty in the epoch in which it is applied', async () => {
    const { pools } = network
    const { validator } = await pools.pool(SECOND)
    const key = keys.get(SECOND) ?? assert.fail('no key')
    await slashProposer(chain.beaconUrl, { index: Number(validator), key, slot: chain.slot })
    await eventually('the report', async () => (await pools.pool(SECOND)).penaltyEpoch > 0n)

    const penaltyEpoch = Number((await pools.pool(SECOND)).penaltyEpoch)
    const balances = [penaltyEpoch - 1, penaltyEpoch].map(async (epoch) =>
      sumBalances(await states.getLastOfEpoch(epoch), SECOND),
    )
    const [before = 0n, after = 0n] = await Promise.all(balances)
    assert.ok(before > parseEther('95') && after < parseEther('90'), `${before} wei before, ${after} after`)

    await eventually('the end', async () => (await pools.pool(SECOND)).closed > 0n)
  })

  it('needs about one transaction for each thing that is due', async () => {
    const sent = (label: string): number => done.get(label) ?? 0
    // An operator learns of its own transaction a moment after the chain.
    const reports = await network.pools.queryFilter(network.pools.filters.PoolReported(), 0)
    await eventually('the last receipt', async () => sent('pools.report') >= reports.length)
    assert.deepEqual(sent('pools.requestPool'), Number(await network.pools.lastPoolId()))
    assert.equal(sent('pools.report'), reports.length)
    assert.ok(sent('accounting.proveBalances') <= sent('accounting.takeSnapshot') + 1, JSON.stringify([...done]))
  })
})
