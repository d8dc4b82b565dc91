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
import { POOL_STAGES } from '#client/rules/stages.ts'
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

/** Returns a function that plays a stage of the story on its first call, and gives every caller the same outcome. */
function playOnce<Outcome>(play: () => Promise<Outcome>): () => Promise<Outcome> {
  let outcome: Promise<Outcome> | undefined
  return () => (outcome ??= play())
}

/** Returns the wei that `rescue --json` has paid, and the calls that it sent. Fails if the command has failed. */
function parseRescue({ code, stdout, stderr }: Ended): { readonly paid: number; readonly calls: readonly string[] } {
  assert.equal(code, 0, stdout + stderr)

  const { paid, steps } = JSON.parse(stdout) as { paid: string; steps: { call: string }[] }
  return { paid: Number(paid), calls: steps.map(({ call }) => call) }
}

describe('openpools rescue, on a real chain whose operators are all gone', { timeout: 1_200_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-rescue-'))
  const staker = Wallet.createRandom()
  const running = new Set<ChildProcess>()
  const servers: TestServer[] = []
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

  async function startServer(handler: Handler): Promise<TestServer> {
    const server = new TestServer(handler)
    await server.start()
    servers.push(server)
    return server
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
    for (const server of servers) await server.stop()
    provider?.destroy()
    await chain?.stop()
    rmSync(folder, { recursive: true, force: true })
  })

  // A real chain cannot go back. So each stage plays the stage before it, and records what its tests look at.
  const rescuePart = playOnce(async () => {
    const { withdrawalQueue, poolWithdrawals, pools, stakingPool } = network
    chain.paceMs = WATCHED_MS

    const wrapped = await stake('wrap', '50').end
    assert.equal(wrapped.code, 0, wrapped.stderr)

    // The beacon node is first asked after the approval. A request that appears then must not replace the approved one.
    let otherRequest: Promise<Ended> | undefined
    const node = await startServer((...args) => {
      otherRequest ??= stake('withdraw', '0.5').end
      void otherRequest.then(() => forwardToBeaconNode(...args))
    })

    const first = stake('rescue', '--beacon-url', node.url, '59.5')
    const countRequests = async () => (await withdrawalQueue.requestsOf(staker.address, 1, 9)).length
    while (first.child.exitCode === null && (await countRequests()) < 2) await sleep(WATCHED_MS)
    first.child.kill('SIGTERM')

    const interrupted = await first.end
    const requests = await countRequests()

    const before = await provider.getBalance(staker.address)
    const { code, stdout, stderr } = await rescue('59.5').end
    assert.equal(code, 0, stdout + stderr)

    return {
      interrupted,
      requests,
      stdout,
      received: (await provider.getBalance(staker.address)) - before,
      unwrapped: await stakingPool.balanceOf(staker.address),
      stage: POOL_STAGES[Number((await pools.pool(POOL)).stage)],
      isExit: (await poolWithdrawals.lastBeaconWithdrawal(POOL)).isExit,
    }
  })

  const rescueRest = playOnce(async () => {
    await rescuePart()

    const result = parseRescue(await rescue('--json').end)
    const { isExit } = await network.poolWithdrawals.lastBeaconWithdrawal(POOL)
    const { balance } = JSON.parse((await stake('balance', '--json').end).stdout) as { balance: string }
    return { ...result, isExit, balance }
  })

  const rescueWithoutStates = playOnce(async () => {
    await rescueRest()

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
    const node = await startServer((request, response, body) => {
      if (request.url?.includes('/debug/')) return sendJson(response, { code: 404, message: 'state not found' }, 404)
      forwardToBeaconNode(request, response, body)
    })

    const stuck = stake('rescue', '--beacon-url', node.url)
    stuck.child.stdout?.on('data', (text: string) => /wind-down declare/.test(text) && stuck.child.kill())

    const { stdout } = await stuck.end
    const whileStuck = { stdout, isWoundDown: await stakingPool.isWoundDown() }

    const declared = await stake('wind-down', 'declare').end
    // The only validator has exited by now. `rescue all` has to finish the job too, which the cases below check.
    assert.match(declared.stdout, /The ETH is back .*wind-down redeem/, declared.stderr)

    const result = parseRescue(await stake('rescue', 'all', '--beacon-url', node.url, '--json').end)
    return { ...result, whileStuck, held, shares: await stakingPool.sharesOf(staker.address) }
  })

  describe('for 59.5 of 97 ETH, of which 50 are wrapped', () => {
    it('makes the approved request, although another request appears meanwhile', async () => {
      const { requests, interrupted } = await rescuePart()

      assert.equal(requests, 2, interrupted.stdout + interrupted.stderr)
    })

    it('pays the staker after it was stopped and started again', async () => {
      const { received } = await rescuePart()

      assert.ok(received > parseEther('59'), `${received} wei`)
    })

    it('reports the withdrawal from the validator, and then the claim', async () => {
      const { stdout } = await rescuePart()

      assert.match(stdout, /requested withdrawals from the validators \(gas: .*\n(.*\n)*claimed \S+ ETH/)
    })

    it('unwraps only what the request needs', async () => {
      const { unwrapped } = await rescuePart()

      assert.ok(unwrapped < parseEther('0.01'), `${unwrapped} wei`)
    })

    it('keeps the validator running', async () => {
      const { stage, isExit } = await rescuePart()

      assert.deepEqual({ stage, isExit }, { stage: 'indexed', isExit: false })
    })
  })

  describe('for all the rest', () => {
    it('pays out the whole balance', async () => {
      const { paid, balance } = await rescueRest()

      assert.ok(paid > MIN_PART * Number(parseEther('37')), `${paid} wei`)
      assert.equal(balance, '0')
    })

    it('proves the balances itself', async () => {
      const { calls } = await rescueRest()

      assert.ok(calls.includes('accounting.proveBalances'), calls.join())
    })

    it('makes the validator exit', async () => {
      const { isExit } = await rescueRest()

      assert.equal(isExit, true)
    })
  })

  describe('with a beacon node that gives no states, when a wind-down is allowed', () => {
    it('says that it is stuck without a proof', async () => {
      const { whileStuck } = await rescueWithoutStates()

      assert.match(whileStuck.stdout, /asked for .*took a snapshot.*is stuck: no proof/s)
    })

    it('declares no wind-down by itself', async () => {
      const { whileStuck } = await rescueWithoutStates()

      assert.equal(whileStuck.isWoundDown, false)
    })

    it('takes both open requests back after the staker has declared the wind-down', async () => {
      const { calls } = await rescueWithoutStates()

      assert.deepEqual(calls.slice(0, 2), ['withdrawalQueue.reclaimShares', 'withdrawalQueue.reclaimShares'])
    })

    it('redeems all shares for their ETH in the end', async () => {
      const { calls, paid, held, shares } = await rescueWithoutStates()

      assert.equal(calls.at(-1), 'windDown.redeem')
      assert.ok(paid > MIN_PART * Number(held), `${paid} of ${held} wei`)
      assert.equal(shares, 0n)
    })
  })
})
