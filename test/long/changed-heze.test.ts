// Real operators on a chain whose Heze differs from the draft that this release knows.
import '#devnet/chain/preset.ts'
import assert from 'node:assert/strict'
import { globSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { after, it } from 'node:test'
import { MISSED_DUTY_REASONS } from '#client/operator/missed-duties.ts'
import type { Finding } from '#client/operator/status.ts'
import { type Operator, startOperator } from '#devnet/scenario/operators.ts'
import { createAccount } from '#devnet/scenario/wallets.ts'
import { type Change, HEZE_CHANGES } from '../support/chain/changed-heze.ts'
import { startChangedHezeNode } from '../support/chain/changed-heze-node.ts'
import { openpools } from '../support/processes/operator-process.ts'
import { RunningCluster, STAKER_INDEX } from '../support/processes/running-cluster.ts'

const BOTH_CAUSES = /the beacon node is faulty, or the fork needs a newer release/
/** The first rotation comes soon after the pool is active. */
const TERM_EPOCHS = 20n

const cluster = new RunningCluster()
after(() => cluster.stop())

const getLogFile = ({ dataDir }: Operator): string => join(dataDir, 'operator.log')

/** The operators have no backup, and a restart of all four can cost a block. */
const isCausedByTest = ({ code, cause }: Finding): boolean =>
  code === 'NO_BACKUP' || (code === 'BLOCK_LOST' && !cause.includes(MISSED_DUTY_REASONS.NO_BEACON_DATA.short))

async function restart(operator: Operator, { losesState = false } = {}): Promise<void> {
  operator.state = 'stopped'
  operator.process?.signal('SIGTERM')
  await operator.process?.ended
  if (losesState) for (const file of globSync(join(operator.dataDir, 'state.sqlite*'))) rmSync(file)
  startOperator(operator, cluster.parts.network, cluster.watchers)
}

/** Waits for the block with the next rotation. Returns the first slot of the new cluster. */
async function waitForRotation(): Promise<number> {
  const { contracts, slotsPerEpoch } = cluster.parts
  const { clusters } = contracts
  const takeover = await cluster.eventually(async () => {
    const terms = await clusters.queryFilter(clusters.filters.TermBegun(), 0)
    return terms.map(({ args }) => Number(args.takeover)).find((epoch) => epoch * slotsPerEpoch > cluster.slotNow())
  })
  return takeover * slotsPerEpoch
}

/** Starts a staker's rescue of 1 ETH, which also makes a balance proof due for the operators. */
async function startRescue(logFile: string) {
  const { chain, network } = cluster.parts
  const staker = await createAccount({ ...chain, name: 'staker', index: STAKER_INDEX, dataDir: cluster.folder })
  const args = [
    ...['rescue', '1', '--yes', '--registry', network.registry],
    ...['--rpc-url', network.executionUrl, '--beacon-url', network.beaconUrl],
    ...['--key-file', staker.keyFile, '--key-password-file', staker.passwordFile],
  ]
  return cluster.watchers.processes.start('rescue', 'cli/main.ts', args, logFile)
}

/** Returns the output of a rescue up to its first error. An earlier request may need no more proof, and is paid first. */
async function runRescueUntilError(logFile: string): Promise<string> {
  const readOutput = () => readFileSync(logFile, { encoding: 'utf8', flag: 'a+' })

  while (!readOutput().includes('; retrying')) {
    const rescue = await startRescue(logFile)
    let hasEnded = false
    void rescue.ended.then(() => (hasEnded = true))

    await cluster.eventually(async () => hasEnded || readOutput().includes('; retrying') || undefined)
    rescue.signal('SIGTERM')
    if ((await rescue.ended) === 1) break
  }

  return readOutput()
}

/** Waits for an operator with a lasting failure that names both causes. Returns it with its findings. */
const waitForDiagnosis = () =>
  cluster.eventually(async () => {
    for (const operator of cluster.parts.operators) {
      const findings = (await cluster.readStatus(operator))?.findings ?? []
      if (findings.some(({ code, cause }) => code.endsWith('TASK_FAILS') && BOTH_CAUSES.test(cause)))
        return { operator, findings }
    }

    return undefined
  })

it('a cluster under Heze', { timeout: 2_400_000 }, async (t) => {
  let change: Change | undefined
  await cluster.start({
    hezeEpoch: 3,
    choices: { term: TERM_EPOCHS },
    async getClientUrls(clients) {
      const proxy = await startChangedHezeNode(clients.beaconUrl, () => change)
      t.after(proxy.stop)
      return { ...clients, beaconUrl: proxy.url }
    },
  })
  await cluster.attestOn()

  const { chain, operators } = cluster.parts
  const head = await fetch(`${chain.beaconUrl}/eth/v2/beacon/blocks/head`)
  assert.equal(((await head.json()) as { version: string }).version, 'heze', 'the fork of the head')

  await t.test('keeps attesting if its blocks change between a rotation and its takeover', async () => {
    const takeoverSlot = await waitForRotation()
    change = HEZE_CHANGES['a further body field']

    await cluster.eventually(async () => cluster.slotNow() >= takeoverSlot || undefined)
    await cluster.attestOn()
  })

  await t.test('keeps attesting after all operators have also lost their stored state', async () => {
    await Promise.all(operators.map((operator) => restart(operator, { losesState: true })))

    await cluster.attestOn()
  })

  for (const [difference, next] of Object.entries(HEZE_CHANGES)) {
    await t.test(`if the final fork has ${difference}`, async (t) => {
      change = next

      await t.test('keeps attesting', () => cluster.attestOn())

      const logStarts = new Map(operators.map((operator) => [operator, statSync(getLogFile(operator)).size]))

      await t.test('keeps attesting after all operators have restarted', async () => {
        await Promise.all(operators.map((operator) => restart(operator)))
        await cluster.attestOn()
      })

      await t.test('rescue names both possible causes', async () => {
        const output = await runRescueUntilError(join(cluster.folder, `rescue with ${difference}.log`))

        assert.match(output, BOTH_CAUSES)
      })

      const { operator, findings } = await waitForDiagnosis()

      await t.test('status names both possible causes', async () => {
        const { stdout } = await openpools(['status', '--data-dir', operator.dataDir])

        assert.match(stdout.replace(/\s+/g, ' '), BOTH_CAUSES)
      })

      await t.test('status does not blame this machine', () => {
        const blamed = findings.filter(({ blame, severity }) => blame === 'machine' && severity !== 'info')

        assert.deepEqual(
          blamed.filter((finding) => !isCausedByTest(finding)),
          [],
        )
      })

      await t.test('the log names both possible causes', async () => {
        const readLog = () => readFileSync(getLogFile(operator)).subarray(logStarts.get(operator)).toString()

        await cluster.eventually(async () => BOTH_CAUSES.test(readLog()) || undefined)
      })
    })
  }

  await t.test('pays the withdrawal once the node serves the draft again', async () => {
    change = undefined

    const rescue = await startRescue(join(cluster.folder, 'rescue.log'))

    assert.equal(await rescue.ended, 0)
  })
})
