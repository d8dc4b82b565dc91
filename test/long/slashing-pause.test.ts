// Lodestar's preset has to be set before any of its modules is loaded.
import '../support/chain/long-slashings-vector.ts'
import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import type { SecretKey } from '@chainsafe/blst'
import { interopSecretKey } from '@lodestar/state-transition'
import { JsonRpcProvider, NonceManager, parseEther } from 'ethers'
import { BINDINGS } from '#deploy/plan.ts'
import { recoverPoolKey, slashProposer } from '#devnet/collusion.ts'
import { type FindingCode, isLogged } from '#operator/app/health/findings.ts'
import { at } from '../support/at.ts'
import { connectDeployer } from '../support/contracts/deployer.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'

const POOL = 1
const POOL_SIZE = parseEther('56')
const BOND = parseEther('10')
const STRANGERS = 48
const STRANGER_STAKE = parseEther('32')
const TOTAL_LOSS_THRESHOLD = (BigInt(STRANGERS) * STRANGER_STAKE + POOL_SIZE) / 18n
const SLOT_SECONDS = 4

// Four bonds of 10 ETH stand against a pool of 56. Slashed alone, it expects a penalty of 36 ETH, and with one stranger
// a total loss. The test only slashes and requests withdrawals. Each step goes on where the one before ended.
describe('the slashing pause with real operators', { timeout: 3_600_000 }, () => {
  const cluster = new RunningCluster()
  let provider: JsonRpcProvider
  let contracts: Awaited<ReturnType<typeof connect>>

  async function connect(registry: string) {
    const [addresses] = await BINDINGS.registry.connect(registry, provider).deployment()
    const staker = new NonceManager(connectDeployer(provider))
    return {
      stakingPool: BINDINGS.stakingPool.connect(addresses.stakingPool, staker),
      queue: BINDINGS.withdrawalQueue.connect(addresses.withdrawalQueue, staker),
      pools: BINDINGS.pools.connect(addresses.pools, provider),
      accounting: BINDINGS.accounting.connect(addresses.accounting, provider),
    }
  }

  const slash = (index: number, key: SecretKey): Promise<void> =>
    slashProposer(cluster.parts.chain.beaconUrl, { index, key, slot: cluster.slotNow() })

  /** Waits for a condition, and fails if the pool's correlated penalty comes first. */
  async function waitBeforePenalty(what: string, isDone: () => Promise<boolean>): Promise<void> {
    const { penaltyEpoch } = await contracts.pools.pool(POOL)
    await cluster.eventually(async () => {
      assert.ok(cluster.slotNow() / cluster.parts.slotsPerEpoch < penaltyEpoch, `expected ${what} before the penalty`)
      return (await isDone()) || undefined
    })
  }

  /** Returns the slashed stake (wei) that was proven for the last balance proof, or undefined if it needed none. */
  async function readProvenSlashings(): Promise<bigint | undefined> {
    const { accounting } = contracts
    const filter = accounting.filters.SlashingsProven(await accounting.lastProvenSnapshotId())
    return (await accounting.queryFilter(filter, 0))[0]?.args.slashedStake
  }

  /** Waits until each operator reports exactly this bad news, and returns their statuses. */
  const waitForNews = (expected: readonly FindingCode[]) =>
    Promise.all(
      cluster.parts.operators.map((operator) =>
        cluster.eventually(async () => {
          const status = await cluster.readStatus(operator)
          const news = status?.findings.filter(isLogged).map(({ code }) => code)
          // A proof is late for a moment whenever this machine is busy.
          return String(news?.filter((code) => code !== 'BALANCE_PROOF_LATE')) === String(expected) ? status : undefined
        }),
      ),
    )

  /** Waits until each operator has logged a finding. Returns how often each has. */
  const countLogLines = (code: FindingCode) =>
    Promise.all(
      cluster.parts.operators.map(({ dataDir }) =>
        cluster.eventually(async () => {
          const lines = readFileSync(join(dataDir, 'operator.log'), 'utf8').split('\n')
          return lines.filter((line) => line.includes(code)).length || undefined
        }),
      ),
    )

  const requestWithdrawal = async () =>
    (await contracts.queue.requestWithdrawal(parseEther('1'), { gasLimit: 1_000_000 })).wait()
  const isPaid = async (requestId: number) => (await contracts.queue.request(requestId)).isPaid

  before(async () => {
    await cluster.start({
      slotSeconds: SLOT_SECONDS,
      chainValidators: STRANGERS,
      choices: { bond: BOND, maxPoolSize: POOL_SIZE, totalLossThreshold: TOTAL_LOSS_THRESHOLD },
    })

    const { executionUrl, registry } = cluster.parts.network
    provider = new JsonRpcProvider(executionUrl, undefined, { pollingInterval: 500, cacheTimeout: -1 })
    contracts = await connect(registry)
    await (await contracts.stakingPool.deposit({ value: parseEther('3'), gasLimit: 1_000_000 })).wait()
  })

  after(async () => {
    provider?.destroy()
    await cluster.stop()
  })

  it('has no bad news right after the launch', async () => {
    for (const operator of cluster.parts.operators)
      assert.deepEqual((await cluster.readStatus(operator))?.findings.filter(isLogged), [])
  })

  it('reports an isolated slashing, proves the vector, and goes on paying requests', async () => {
    const { pools, accounting } = contracts
    const pool = { poolId: POOL, publicKey: await pools.publicKey(POOL), tweak: (await pools.keys(POOL)).tweak }
    await slash(at(cluster.parts.validators, 0), await recoverPoolKey(cluster.parts.operators, pool))
    await cluster.eventually(async () => (await pools.pool(POOL)).penaltyEpoch > 0n || undefined)
    await requestWithdrawal()
    await waitBeforePenalty('the payment', () => isPaid(1))
    assert.equal(await readProvenSlashings(), POOL_SIZE)
    assert.equal(await accounting.lastPausedAt(), 0n)
  })

  it('tells each member of the slashing and of its penalty', async () => {
    for (const { producers } of await waitForNews(['POOL_SLASHED', 'BOND_PENALIZED']))
      assert.ok(BigInt(producers[0]?.bond?.penalties ?? 0) > 0n)
  })

  it('pauses when a stranger is slashed too', async () => {
    const { stakingPool, queue } = contracts
    await slash(0, interopSecretKey(0))
    await waitBeforePenalty('the pause', () => stakingPool.isSlashingPaused())
    assert.equal(await readProvenSlashings(), POOL_SIZE + STRANGER_STAKE)

    await requestWithdrawal()
    assert.equal(await queue.finalize.staticCall(), 0n)
  })

  it('tells each operator of the pause, and leaves it ready to check in', async () => {
    for (const { ready, producers } of await waitForNews(['POOL_SLASHED', 'SLASHING_PAUSE', 'BOND_PENALIZED'])) {
      assert.equal(ready, true)
      assert.equal(producers[0]?.checkInObstacle, null)
    }
  })

  it('pays the waiting request only after the penalty, which the bonds bear', async () => {
    const { stakingPool, pools, queue } = contracts
    await cluster.eventually(async () => (await isPaid(2)) || undefined)
    assert.ok(cluster.slotNow() / cluster.parts.slotsPerEpoch >= (await pools.pool(POOL)).penaltyEpoch)
    assert.equal(await stakingPool.isSlashingPaused(), false)
    assert.equal(await readProvenSlashings(), undefined)
    assert.ok((await stakingPool.totalSupply()) < parseEther('50'))
    assert.ok((await queue.request(2)).claimable > parseEther('0.999'))
  })

  it('tells each operator of the loss that its bond has shared, and no longer of the pause', async () => {
    await waitForNews(['POOL_SLASHED', 'BOND_PENALIZED', 'BOND_SHARED_LOSS'])
  })

  for (const code of ['POOL_SLASHED', 'SLASHING_PAUSE', 'BOND_PENALIZED', 'BOND_SHARED_LOSS'] as const)
    it(`has one line for ${code} in each operator’s log`, async () =>
      assert.deepEqual(await countLogLines(code), [1, 1, 1, 1]))
})
