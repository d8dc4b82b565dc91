import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { network } from 'hardhat'
import { toPoolId, toProducerId } from '../../../../../ethereum/core/parse.ts'
import { openStore } from '../../../../../operator/adapters/store/sqlite.ts'
import { readBond } from '../../../../../operator/app/account/bond.ts'
import { readEarnings } from '../../../../../operator/app/account/earnings.ts'
import { noteBackup } from '../../../../../operator/app/last-backup.ts'
import { createStatusBoard, type StatusSources } from '../../../../../operator/app/status/board.ts'
import { createCeremonyStatistics } from '../../../../../operator/app/status/ceremony-statistics.ts'
import { createDutyStatistics } from '../../../../../operator/app/status/duty-statistics.ts'
import type { Readiness } from '../../../../../operator/app/status/readiness.ts'
import type { OperatorStatus } from '../../../../../operator/app/status.ts'
import { IProducerRegistry__factory } from '../../../../../typechain-types/factories/contracts/interfaces/IProducerRegistry__factory.ts'
import { createReader } from '../../../../../upkeep/contracts/contracts.ts'
import type { NetworkState, Pool } from '../../../../../upkeep/core/network.ts'
import type { ChainFollower } from '../../../../../upkeep/core/ports/chain.ts'
import { recordingLog } from '../../../../support/adapters/log.ts'
import { SimulatedChain } from '../../../../support/adapters/simulated-chain.ts'
import { startPool } from '../../../../support/network/pool-life.ts'
import { folderOf } from '../../signer/support.ts'

const POOL = toPoolId(1)

test('a producer sees its pools, what phase they are in, and what it has earned', async (t) => {
  const connection = await network.create()
  t.after(() => connection.close())
  const life = await startPool(connection)
  const chain = new SimulatedChain(connection, life.addresses.directory)
  let head = await chain.all('latest')
  const follower = {
    view: () => ({ head, finalized: head, headBlock: 9, finalizedBlock: 9, finalizedTimestamp: 0 }),
  } as unknown as ChainFollower
  const self = toProducerId(head.pools.get(POOL)?.members[0])
  const contracts = createReader({ rpc: chain.rpc, deployment: await chain.deployment() })
  const earnings = await readEarnings({ contracts, chain: follower, self })
  assert.deepEqual([...earnings.paidUntil.keys()], [POOL])
  assert.equal(earnings.pooledEth, 0n, 'no pay sheet came yet')
  assert.ok(earnings.counted > 0)

  const dataDir = folderOf(t)
  const records = [
    ...['missed', 'missed', 'missed', 'completed', 'running'].map((state) => ({ type: 'attestation', state, included: true })),
    { type: 'attestation', state: 'missed', included: false },
    { type: 'selection', state: 'completed' },
  ]
  const read = (known: typeof earnings | undefined, shares: readonly object[] = []): OperatorStatus => {
    const producer = {
      ...{ self, shares: { pools: () => shares }, earnings: () => known, bond: () => undefined, dutyRecords: () => records },
      ceremonies: createCeremonyStatistics(recordingLog()),
    }
    const versions = () => ({ beacon: ['Lodestar/v1.46.0', null], execution: [] })
    const sources = { dataDir, statistics: createDutyStatistics(), producers: [producer], chain: follower, versions }
    const readiness = {
      obstacles: () => [],
      state: 'running',
      healthOf: () => [{ state: 'up' }, { state: 'down' }],
      add() {},
    } as unknown as Readiness
    return createStatusBoard(sources as unknown as StatusSources, { readiness }).read()
  }
  const [pool] = read(earnings).pools
  assert.deepEqual(pool, {
    ...{
      poolId: POOL,
      producerId: self,
      phase: 'active',
      members: head.pools.get(POOL)?.members,
      publicKey: head.pools.get(POOL)?.publicKey,
    },
    ...{ validatorIndex: 0, share: false, paidUntil: earnings.paidUntil.get(POOL) },
  })
  const { beacon, execution } = read(earnings).endpoints
  assert.deepEqual(
    [...beacon, ...execution].map(({ version }) => version),
    ['Lodestar/v1.46.0', null, null, null],
  )
  assert.equal(read(earnings, [{ groupKey: pool?.publicKey }]).pools[0]?.share, true)
  assert.equal(read(earnings).producers[0]?.attendance, 0.25)

  assert.equal(read(earnings).backedUpAt, null, 'a signer process has the keys')
  mkdirSync(join(dataDir, 'signer'))
  assert.equal(read(earnings).backedUpAt, 0)
  await noteBackup(dataDir, '/mnt/backup')
  assert.ok((read(earnings).backedUpAt ?? 0) > 0)

  // Each reading stands for a new process.
  const bond = async () => {
    const store = openStore(join(dataDir, 'state.sqlite'))
    const found = await readBond({ contracts: { read: contracts.read, parameters }, store, self })
    store.close()
    return [found.missing, found.charged].map((wei) => (Number(wei) / 1e18).toFixed(2))
  }
  const { parameters } = await chain.deployment()
  assert.deepEqual(await bond(), ['0.00', '0.00'])
  const { ethers, networkHelpers } = connection
  await networkHelpers.setBalance(life.addresses.pools, 10n ** 20n)
  const registry = IProducerRegistry__factory.connect(life.addresses.producers, await ethers.getImpersonatedSigner(life.addresses.pools))
  await registry.charge([self], 10n ** 18n, 0)
  assert.deepEqual(await bond(), ['1.00', '1.00'])
  await registry.addBond(self, { value: 10n ** 18n / 2n })
  assert.deepEqual(await bond(), ['0.50', '1.00'])

  /** The same pool, earlier or later in its life. */
  const phaseWith = (change: Partial<Pool>): string | undefined => {
    const before = head
    head = { ...head, pools: new Map([[POOL, { ...head.pools.get(POOL), ...change } as Pool]]) } satisfies NetworkState
    const phase = read(undefined).pools[0]?.phase
    head = before
    return phase
  }
  const ceremony = { round: 1, attempt: 0, members: [self], since: 1 } as unknown as Pool['ceremony']
  assert.equal(phaseWith({}), 'filled')
  assert.equal(phaseWith({ isFilled: false }), 'spare')
  assert.equal(phaseWith({ isEnding: true }), 'ending')
  assert.equal(phaseWith({ publicKey: undefined, members: [], ceremony }), 'key generation')
})
