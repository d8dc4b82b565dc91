// Lodestar's preset has to be set before any of its modules is loaded.
import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { JsonRpcProvider, parseEther, Wallet } from 'ethers'
import { POOL_STAGES } from '#client/stages.ts'
import { getErrorMessage } from '#common/errors.ts'
import { toEpoch, toPoolId } from '#common/parse.ts'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { createBeaconNode } from '#ethereum/beacon/node.ts'
import type { ProofCall, Proofs } from '#upkeep/ports/proofs.ts'
import { createProofs, createProverThread } from '#upkeep/proofs/prover.ts'
import { type Handler, sendJson, TestServer } from '../support/adapters/http.ts'
import { recordingLog } from '../support/adapters/log.ts'
import { ForkingChain } from '../support/chain/forking-chain.ts'
import { connectDeployer } from '../support/contracts/deployer.ts'
import { deployLive } from '../support/network/live-network.ts'

const PRODUCERS = 7
const POOL = toPoolId(1)
/** From slot to slot while a request to the beacon chain is shown: it is pending for some epochs only. */
const WATCHED_MS = 500
/** Epochs. The end comes within the time that the chain can catch up. */
const WIND_DOWN_AFTER = 64n
/** Epochs. The steps of this test take longer than those of operators. */
const LONG_TIMES = { deadline: 500n, checkInValidity: 500n, unbondingPeriod: 500n }
/** Until this slot the pool has to be drawn. */
const LAST_SLOT = 1_900
/** What penalties of a validator without operators may take from the stakers' ETH, at most. */
const MIN_PART = 0.98

type Ended = { readonly code: number | null; readonly stdout: string; readonly stderr: string }

describe('openpools rescue, on a real chain whose operators are all gone', { timeout: 1_200_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-rescue-'))
  const staker = Wallet.createRandom()
  const running = new Set<ChildProcess>()
  const ended = new AbortController()
  let chain: ForkingChain
  let provider: JsonRpcProvider
  let network: Awaited<ReturnType<typeof deployLive>>

  /** Starts `openpools` for the staker. */
  function stake(...args: readonly string[]): { readonly child: ChildProcess; readonly end: Promise<Ended> } {
    const flags = [
      '--rpc-url',
      chain.executionUrl,
      '--registry',
      network.addresses.registry,
      '--key-file',
      join(folder, 'key'),
    ]
    const yes = args[0] === 'balance' ? [] : ['--yes']
    const child = spawn(process.execPath, ['cli/main.ts', ...args, ...flags, ...yes], {
      env: createCleanEnv(),
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    running.add(child)

    const texts = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const)
      child[name]?.setEncoding('utf8').on('data', (text: string) => (texts[name] += text))

    const end = new Promise<Ended>((resolve) => child.on('close', (code) => resolve({ code, ...texts })))
    return { child, end: end.finally(() => running.delete(child)) }
  }

  const rescue = (...args: readonly string[]) => stake('rescue', '--beacon-url', chain.beaconUrl, ...args)

  const forwardToBeaconNode: Handler = (request, response, body) => {
    const { accept = '*/*', 'content-type': type = 'application/json' } = request.headers
    const post = request.method === 'POST' ? { method: 'POST', body } : {}
    fetch(`${chain.beaconUrl}${request.url}`, { headers: { accept, 'content-type': type }, ...post })
      .then(async (answer) => {
        const forwardedHeaders = ['content-type', 'eth-consensus-version'].map((name) => [
          name,
          answer.headers.get(name) ?? '',
        ])
        response.writeHead(answer.status, Object.fromEntries(forwardedHeaders))
        response.end(new Uint8Array(await answer.arrayBuffer()))
      })
      .catch(() => response.destroy())
  }

  /** Proves a call and sends it, as soon as the contract takes it. */
  async function sendProven(proofs: Proofs, call: ProofCall): Promise<void> {
    for (let reason = ''; ; await sleep(WATCHED_MS)) {
      ended.signal.throwIfAborted()

      try {
        const proven = await proofs.prove(call)

        if (proven !== undefined) {
          await network.send(network[proven.contract as 'pools' | 'clusters'], proven.method, proven.args)
          return
        }
      } catch (error) {
        reason = getErrorMessage(error)
      }

      if (chain.slot > LAST_SLOT) assert.fail(`${call.kind} was not taken in time: ${reason}`)
    }
  }

  before(async () => {
    chain = await ForkingChain.start({ slotsBehind: 2_000, paceMs: 100 })
    provider = new JsonRpcProvider(chain.executionUrl, undefined, { pollingInterval: 50, cacheTimeout: -1 })

    const spec = await loadBeaconSpec(chain.beaconUrl)
    const beacon = createBeaconNode({ url: chain.beaconUrl, spec, log: recordingLog() })
    const proofs = createProofs({
      beacon,
      requestProof: createProverThread({ urls: [chain.beaconUrl], spec }, ended.signal),
    })
    writeFileSync(join(folder, 'key'), staker.privateKey)
    await (await connectDeployer(provider).sendTransaction({ to: staker.address, value: parseEther('101') })).wait()
    network = await deployLive({
      provider,
      beaconUrl: chain.beaconUrl,
      choices: { windDownAfter: WIND_DOWN_AFTER, ...LONG_TIMES },
    })

    // The last that producers do: a pool gets its key, and deposits the staker's ETH.
    for (let count = 0; count < PRODUCERS; count++) await network.register()
    await network.checkIn()

    const { code, stderr } = await stake('stake', '97').end
    assert.equal(code, 0, stderr)

    const { clusters, pools, send } = network
    while (
      !(await pools.requestPool.staticCall().then(
        () => true,
        () => false,
      ))
    )
      await sleep(WATCHED_MS)
    await send(pools, 'requestPool', [])

    while ((await clusters.getCeremony(POOL)).members.length === 0) {
      await sendProven(proofs, {
        kind: 'draw',
        maxCandidates: 128,
        seedEpoch: toEpoch(await clusters.getSeedEpoch(await clusters.nextDrawId())),
      })
    }

    // A deposit has to reach the very next block.
    chain.paceMs = 2 * WATCHED_MS
    // Nobody reports the validator: the rescue has to.
    await network.deposit(POOL, await network.completeDkg(POOL))
  })

  after(async () => {
    ended.abort()
    for (const child of running) child.kill('SIGKILL')
    provider?.destroy()
    await chain?.stop()
    rmSync(folder, { recursive: true, force: true })
  })

  it('gets a part out of a living pool, also for wbETH, though it is stopped and started again', async (t) => {
    const { withdrawalQueue, poolWithdrawals, pools, stakingPool } = network
    chain.paceMs = WATCHED_MS

    const wrapped = await stake('wrap', '50').end
    assert.equal(wrapped.code, 0, wrapped.stderr)

    // The beacon node is first asked after the approval. A request that appears then must not replace the approved one.
    let otherRequest: Promise<Ended> | undefined
    const node = new TestServer((...args) => {
      otherRequest ??= stake('withdraw', '0.5').end
      void otherRequest.then(() => forwardToBeaconNode(...args))
    })
    await node.start()
    t.after(() => node.stop())

    const first = stake('rescue', '--beacon-url', node.url, '59.5')
    const countRequests = async () => (await withdrawalQueue.requestsOf(staker.address, 1, 9)).length
    while (first.child.exitCode === null && (await countRequests()) < 2) await sleep(WATCHED_MS)
    first.child.kill('SIGTERM')

    const interrupted = await first.end
    assert.equal(await countRequests(), 2, interrupted.stdout + interrupted.stderr)

    const before = await provider.getBalance(staker.address)
    const { code, stdout, stderr } = await rescue('59.5').end
    assert.equal(code, 0, stdout + stderr)
    assert.match(stdout, /requested withdrawals from the validators \(gas: .*\n(.*\n)*claimed \S+ ETH/)
    assert.ok((await provider.getBalance(staker.address)) - before > parseEther('59'))
    assert.ok(
      (await stakingPool.balanceOf(staker.address)) < parseEther('0.01'),
      'what the request does not need stays wrapped',
    )
    assert.equal(POOL_STAGES[Number((await pools.pool(POOL)).stage)], 'indexed')
    assert.equal((await poolWithdrawals.lastBeaconWithdrawal(POOL)).isExit, false)
  })

  it('gets all the rest, and the validator exits for it', async () => {
    const { poolWithdrawals } = network
    const { code, stdout, stderr } = await rescue('--json').end
    assert.equal(code, 0, stdout + stderr)

    const { paid, steps } = JSON.parse(stdout) as {
      readonly paid: string
      readonly steps: readonly { readonly call: string }[]
    }
    assert.ok(Number(paid) > MIN_PART * Number(parseEther('37')), paid)
    assert.ok(steps.some(({ call }) => call === 'accounting.proveBalances'))
    assert.equal((await poolWithdrawals.lastBeaconWithdrawal(POOL)).isExit, true)

    const left = await stake('balance', '--json').end
    assert.equal((JSON.parse(left.stdout) as { readonly balance: string }).balance, '0')
  })

  it('gets a part of all ETH after the end of the network, and an open request back', async () => {
    const { stakingPool, windDown } = network

    for (const args of [
      ['stake', '1'],
      ['withdraw', '0.5'],
    ]) {
      const { code, stderr } = await stake(...args).end
      assert.equal(code, 0, stderr)
    }

    const held = (await stakingPool.balanceOf(staker.address)) + parseEther('0.5')
    chain.paceMs = 0

    const mayEnd = () =>
      windDown.declare.staticCall().then(
        () => true,
        () => false,
      )
    while (!(await mayEnd())) await sleep(WATCHED_MS)
    // This node gives no states, so nothing can be counted.
    const node = new TestServer((request, response, body) => {
      if (request.url?.includes('/debug/')) return sendJson(response, { code: 404, message: 'state not found' }, 404)
      forwardToBeaconNode(request, response, body)
    })
    await node.start()

    const stuck = stake('rescue', '--beacon-url', node.url)
    stuck.child.stdout?.on('data', (text: string) => /--declare-wind-down/.test(text) && stuck.child.kill())
    assert.match((await stuck.end).stdout, /asked for .*took a snapshot.*is stuck: no proof/s)
    assert.equal(await stakingPool.isWoundDown(), false)

    const { code, stdout, stderr } = await stake('rescue', '--beacon-url', node.url, '--json', '--declare-wind-down')
      .end
    await node.stop()
    assert.equal(code, 0, stdout + stderr)

    const { paid, steps } = JSON.parse(stdout) as {
      readonly paid: string
      readonly steps: readonly { readonly call: string }[]
    }
    // Only the proof of a snapshot shows that the node gives no states.
    assert.deepEqual(
      steps
        .map(({ call }) => call)
        .filter((call) => call !== 'accounting.takeSnapshot')
        .slice(0, 3),
      ['windDown.declare', 'withdrawalQueue.reclaimShares', 'withdrawalQueue.reclaimShares'],
    )
    assert.equal(steps.at(-1)?.call, 'windDown.redeem')
    assert.ok(Number(paid) > MIN_PART * Number(held), `${paid} of ${held}`)
    assert.equal(await stakingPool.sharesOf(staker.address), 0n)
  })
})
