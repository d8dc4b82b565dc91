// Rehearses the end of a network at Izar, on the real contracts with mainnet.json, and with real operators, commands and
// page. Nobody reads a document: each user runs only what a command or the page has named.
// The operators' nodes are simulated, and their clock is scripted. SHOW_COMMANDS=1 prints all that the users read.
import assert from 'node:assert/strict'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, describe, it, type TestContext } from 'node:test'
import { formatEther, JsonRpcProvider, parseEther } from 'ethers'
import { network } from 'hardhat'
import { getInterface } from '#client/abi/contracts.ts'
import { formatTime } from '#common/text.ts'
import { until } from '#test/support/adapters/wait.ts'
import { at } from '#test/support/at.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { openVisit } from '#test/support/browser/visit.ts'
import { createIzarNode } from '#test/support/izar/beacon-node.ts'
import {
  createUser,
  makePoolWithShares,
  type Producer,
  registerProducers,
  type User,
} from '#test/support/izar/producers.ts'
import { serveScriptedChain } from '#test/support/izar/scripted-chain.ts'
import { memoryFolder } from '#test/support/memory-folder.ts'
import { slash } from '#test/support/network/bad-days.ts'
import { NO_QUEUE, startNetwork } from '#test/support/network/network.ts'
import { OperatorProcess } from '#test/support/processes/operator-process.ts'

const OPERATORS = 4
const STAKE = parseEther('30')
/** What a user may spend on gas during the whole ending, at 1 gwei. */
const GAS = parseEther('0.02')
/** An operator declares only after it has followed the chain for 144 epochs, with no gap of more than two. */
const GRACE_STEPS = 144 / 2
/** Advice that nobody can follow after Izar, and promises that it breaks. */
const UNTRUE =
  /newer release|is stuck|is down|Earliest payout|This term at most|can be drawn|\d+ signing|Keep the operator running until/

const folder = memoryFolder('open-pools-izar-')
const homes = join(folder, 'homes')
const connection = await network.create({ override: { initialDate: '2026-11-20T12:00:00Z' } })
const net = await startNetwork(connection, { rules: { ...NO_QUEUE, sweepDays: 0.1 } })
const chain = await serveScriptedChain(net, join(folder, 'clock'))
const { beacon, stakingPool, parameters } = net
after(async () => {
  await chain.close()
  rmSync(folder, { recursive: true })
})

const setting = { net, chain, folder: homes }
const producers: Producer[] = []
for (let number = 1; number <= OPERATORS; number++)
  producers.push(await registerProducers(setting, `producer-${number}`, Number(parameters.minProducers) / OPERATORS))

const producer = at(producers, 0)
const staker = await createUser(setting, 'staker')
const visitor = await createUser(setting, 'visitor')

// Both pools are 45 days into their first term, so their rotations fall due between the fork and the wind-down.
await chain.change(async () => {
  await net.launch()
  await net.stake(2n * parameters.maxPoolSize - (await stakingPool.freeEther()))
  await net.activate([await makePoolWithShares(net, producers), await makePoolWithShares(net, producers)])
  for (const { address } of [staker, visitor]) await stakingPool.connect(net.staker).transfer(address, STAKE)
  await net.advance({ days: 44 })
  await net.checkIn()
})

const restoreChain = await chain.change(net.save)
cpSync(homes, `${homes}.saved`, { recursive: true })

/** Returns the commands that a text names, without their "openpools". */
const listAdvised = (text: string): string[] => [...text.matchAll(/"openpools ([^"]+)"/g)].map(([, line = '']) => line)

/** Runs a command that a text has named, and returns its output. */
function follow(user: User, text: string, line: string): Promise<string> {
  assert.ok(listAdvised(text).includes(line), `"${line}" is not advised in: ${text}`)
  return user.succeed(`${line} --yes`)
}

/** Returns an account's ETH with its stake, and for a producer with its bonds and its operator's ETH. */
async function readWealth(user: User | Producer): Promise<{ ether: bigint; staked: bigint }> {
  const accounts = 'operator' in user ? [user.address, user.operator] : [user.address]
  let ether = 0n
  let shares = 0n

  for (const account of accounts) {
    ether += await net.ethers.provider.getBalance(account)
    shares += await stakingPool.sharesOf(account)
  }

  for (const id of 'dirs' in user ? user.dirs.keys() : []) shares += (await net.producers.producer(id)).shares
  return { ether, staked: await stakingPool.getPooledEthByShares(shares) }
}

async function stop(operator: OperatorProcess): Promise<void> {
  await operator.stop()
  if (process.env.SHOW_COMMANDS) console.log(`[operator]\n${operator.output}`)
}

/** Takes the network back to the day before Izar. Returns the steps of one rehearsal. */
async function rehearse(t: TestContext, prepare: () => Promise<unknown> = async () => {}) {
  rmSync(homes, { recursive: true })
  cpSync(`${homes}.saved`, homes, { recursive: true })
  await chain.change(
    () =>
      restoreChain()
        .then(prepare)
        .then(() => net.ethereum.mine()),
    { isReset: true },
  )

  const izarEpoch = beacon.epoch + 16
  const node = createIzarNode(net, chain, izarEpoch)
  await node.server.start()
  for (const { env } of [...producers, staker]) env.OPENPOOLS_BEACON_URL = node.server.url

  const running = new Map<Producer, OperatorProcess>()
  t.after(async () => {
    for (const operator of running.values()) await stop(operator)
    await node.server.stop()
  })

  /** Moves both chains, and waits until each operator has seen the new block. */
  async function step(move: () => Promise<unknown>): Promise<void> {
    await chain.change(move)

    const { block } = chain.getHead()
    for (const operator of running.values())
      await until('an operator follows', async () => ((await operator.status())?.head.block ?? 0) >= block)
  }

  const skipEpochs = (epochs: number) => step(() => net.ethereum.mine(beacon.slot + epochs * 32))

  /** Skips to a time, and then some single epochs, in which the chain finalizes and failing tasks become findings. */
  async function skipTo(time: number): Promise<void> {
    await step(() => net.wait({ seconds: time - net.ethereum.now }))
    for (let epoch = 0; epoch < 6; epoch++) await skipEpochs(1)
  }

  const izarAt = net.ethereum.getSlotTime(izarEpoch * 32)
  const wealth = new Map<User, Awaited<ReturnType<typeof readWealth>>>()
  let firstBlock = 0

  return {
    node,
    running,
    step,
    skipEpochs,
    skipToDay: (day: number) => skipTo(izarAt + day * 86_400),
    async start(...chosen: readonly Producer[]): Promise<void> {
      for (const user of chosen) running.set(user, new OperatorProcess({ args: [], ...user }))
      for (const user of chosen) await running.get(user)?.until('it runs', ({ state }) => state === 'running')
    },
    async stop(user: Producer): Promise<void> {
      await stop(running.get(user) ?? assert.fail())
      running.delete(user)
    },
    async fork(): Promise<void> {
      await step(() => net.toEpoch(izarEpoch).then(() => beacon.removeBls({ delay: 2_048 })))
      firstBlock = chain.getHead().block
      for (const user of [producer, staker, visitor]) wealth.set(user, await readWealth(user))
    },
    /** Asserts that an account now holds as ETH a part (0 to 1) of what it had staked at the fork, less gas. */
    async assertPaid(user: User, part = 1): Promise<void> {
      const before = wealth.get(user) ?? assert.fail('the chain has not forked')
      const { ether, staked } = await readWealth(user)
      const gained = ether - before.ether
      const message = `${formatEther(gained)} ETH for a stake of ${formatEther(before.staked)} ETH`
      t.diagnostic(message)

      assert.ok(before.staked >= STAKE && Number(gained + GAS) >= Number(before.staked) * part, message)
      assert.equal(staked, 0n)
    },
    /** Returns the contracts' functions that operators have called since the fork. */
    async listOperatorCalls(): Promise<ReadonlySet<string>> {
      const calls = new Set<string>()

      for (let number = firstBlock; number <= chain.getHead().block; number++) {
        for (const sent of (await net.ethers.provider.getBlock(number, true))?.prefetchedTransactions ?? []) {
          const name = Object.entries(net.addresses).find(([, address]) => address === sent.to)?.[0]
          if (name === undefined || !producers.some(({ operator }) => operator === sent.from.toLowerCase())) continue
          calls.add(`${name}.${getInterface(name as keyof typeof net.addresses).parseTransaction(sent)?.name}`)
        }
      }

      return calls
    },
  }
}

type Rehearsal = Awaited<ReturnType<typeof rehearse>>

/** Returns the series that a critical alert of alerts.yml would fire on. */
async function listCritical(operator: OperatorProcess): Promise<string[]> {
  const series =
    /^openpools_(findings\{.*(critical|NO_QUORUM|POOL_STOPPED).*\} [1-9]|chain_split_epochs_total [1-9]|missing_fork_timestamp_seconds \d).*$/gm
  return (await operator.metrics()).match(series) ?? []
}

/** Waits until `status` matches, and returns it. Asserts that no operator pages its producer, or says anything untrue. */
async function readStatus({ running }: Rehearsal, expected: RegExp): Promise<string> {
  let text = ''
  await until(`status says ${expected}`, async () => {
    text = await producer.succeed('status --verbose')
    return expected.test(text)
  })

  for (const operator of running.values()) assert.deepEqual(await listCritical(operator), [])

  const summary = await producer.succeed('status')
  assert.match(summary, /^ ?Izar has ended the network\./)
  assert.doesNotMatch(summary, UNTRUE)
  return summary
}

/** Opens the page with the visitor's wallet. */
async function openPage(t: TestContext) {
  const provider = new JsonRpcProvider(chain.rpcUrl, undefined, { staticNetwork: true, cacheTimeout: -1 })
  const user = visitor.wallet.connect(provider)
  const visit = await openVisit({ chainId: net.chainId, registry: net.addresses.registry, ...chain, user })
  t.after(() => visit.close().finally(() => provider.destroy()))
  await visit.ensureConnected()

  return {
    ...visit,
    async read(screen: string, expected: string | RegExp): Promise<string> {
      await visit.to(screen)
      await visit.waitForText(expected)
      const text = (await visit.page.locator('main').textContent()) ?? ''
      if (process.env.SHOW_COMMANDS) console.log(`[page] #${screen}\n${text}`)
      return text
    },
    async redeem(): Promise<void> {
      await visit.to('stake')
      await visit.button('Redeem my ETH').click()
      await visit.waitForText('The ETH is in your account.')
    },
  }
}

const readWindDownDate = async () => formatTime(Number(await net.windDown.declarableFrom()) * 1_000)

describe('the end of a network at Izar', { skip: CHROMIUM === undefined && 'install Chromium' }, () => {
  it('with operators, one of them declares the wind-down, and everyone gets all their ETH', async (t) => {
    const ending = await rehearse(t)
    const page = await openPage(t)
    const date = await readWindDownDate()

    await t.test('before the fork, the clusters attest, and everyone hears of the ending', async () => {
      await ending.start(...producers)
      // A signer skips the epoch of its start, and the members need a moment to connect.
      await until('both pools attest', async () => {
        await ending.step(() => net.ethereum.mine(beacon.epoch * 32 + 63))
        const slot = beacon.slot + 4
        await until('the slot of the attestation is over', () => beacon.slot >= slot)
        return ending.node.attested.length >= 2
      })

      assert.match(await producer.succeed('status'), /network ends at Izar.*Keep this operator running.*16 signing/)
      assert.match((await staker.run('stake 1')).text, /ends when Ethereum’s Izar fork/)
      assert.match(await page.read('stake', 'Izar'), /wind-down returns your ETH/)
    })

    await ending.fork()

    await t.test('on day 1, the operator and the commands with a beacon node name the ending', async () => {
      await ending.skipToDay(1)

      assert.match(await readStatus(ending, /Izar has ended/), /Keep this operator running/)

      for (const line of ['prove-balances', 'rescue all', 'rescue 1']) {
        const { text } = await staker.run(`${line} --yes --json`)
        assert.match(text, new RegExp(`Izar fork has ended this network.*from ${date}.*NETWORK_ENDED`))
      }

      assert.equal(await net.ethers.provider.getTransactionCount(staker.address), 0)
    })

    await t.test('on day 8, a restarted operator runs again, and everyone reads the day of the wind-down', async () => {
      await ending.skipToDay(8)
      for (const user of producers.toSpliced(1, 1)) await ending.stop(user)
      await ending.start(producer)
      await ending.skipToDay(8.1)

      assert.match(await readStatus(ending, /proof is late/), new RegExp(`from ${date}.*wait for the wind-down`))
      assert.match(await staker.succeed('balance'), new RegExp(`unless Ethereum’s Izar.*from ${date}`))
      assert.match((await staker.run('withdraw all')).text, /Wait: Unknown/)
      assert.match((await staker.run('wind-down declare --yes')).text, new RegExp(`no wind-down before ${date}`))
      assert.doesNotMatch(await page.read('withdraw', date), /Declare the wind-down|expected/)
    })

    await t.test('a beacon node that really is down still pages the producer', async () => {
      const operator = ending.running.get(producer) ?? assert.fail()

      await ending.node.server.stop()
      await until('the alert', async () => /BEACON_NODE/.test((await listCritical(operator)).join()))
      await ending.node.server.start()
      await until('the alert ends', async () => (await listCritical(operator)).length === 0)
    })

    await t.test(
      'after 28 days, the restarted operator declares the wind-down, and none has begun a rotation',
      async () => {
        await ending.skipToDay(20)
        await ending.stop(at(producers, 1))
        await ending.skipToDay(28)
        for (let steps = 0; steps < 3 * GRACE_STEPS && !(await stakingPool.isWoundDown()); steps++)
          await ending.skipEpochs(2)

        const calls = [...(await ending.listOperatorCalls())].filter((call) => call !== 'producers.checkIn')
        assert.deepEqual(calls, ['windDown.declare'])
      },
    )

    await t.test('the producer follows "status" to its ETH', async () => {
      await ending.skipEpochs(1)
      const advice = await readStatus(ending, /is wound down/)

      const { text: refusal } = await producer.run(`${listAdvised(advice)[0]} --yes`)
      assert.match(refusal, /--producer/)

      for (const id of producer.dirs.keys())
        assert.doesNotMatch(await producer.succeed(`leave --take-bond --producer ${id} --yes`), UNTRUE)

      assert.match(await readStatus(ending, /Advice stop the operator/), /Advice stop the operator/)
      await ending.stop(producer)
      await follow(
        producer,
        advice.replace('ADDRESS', producer.address),
        `collect --to ${producer.address} --include-eth`,
      )
      await follow(producer, advice, 'wind-down redeem')
      await ending.assertPaid(producer)
    })

    await t.test('the staker follows "balance" to its ETH', async () => {
      assert.doesNotMatch(await follow(staker, await staker.succeed('balance'), 'rescue all'), UNTRUE)
      await ending.assertPaid(staker)
    })

    await t.test('the visitor redeems on the page', async () => {
      await page.redeem()
      await ending.assertPaid(visitor)
    })
  })

  it('without any operator, a visitor declares on the page, and everyone gets all their ETH', async (t) => {
    const ending = await rehearse(t)
    const page = await openPage(t)
    await ending.fork()
    await ending.skipToDay(29)

    await page.read('stake', 'Declare the wind-down if no balance proof can come')
    await page.page.getByLabel('end this network permanently').check()
    await page.button('Declare the wind-down').click()
    await page.waitForText('You can now redeem your share.')
    await page.redeem()

    await follow(staker, await staker.succeed('balance'), 'wind-down redeem')

    for (const id of producer.dirs.keys()) {
      const status = await producer.succeed(`leave --status --producer ${id}`)
      await follow(producer, status, `leave --take-bond --producer ${id}`)
    }

    await follow(producer, await producer.succeed('balance'), 'wind-down redeem')

    for (const user of [visitor, staker, producer]) await ending.assertPaid(user)
  })

  it('in a slashing pause, only a staker’s command declares, and the stakers get their ETH from the bonds', async (t) => {
    // The slashed pool loses 3 × 9.5% of its 480 ETH, which is a little more than the 128 ETH of bonds.
    const ending = await rehearse(t, () => {
      beacon.slashStrangers(0.095)
      return slash(net, 1)
    })
    assert.equal(await stakingPool.isSlashingPaused(), true)

    const page = await openPage(t)
    await ending.start(producer)
    await ending.fork()
    await ending.skipToDay(29)
    for (let steps = 0; steps < 1.5 * GRACE_STEPS; steps++) await ending.skipEpochs(2)

    const status = await readStatus(ending, /proof is late/)
    assert.match(status, /no operator declares the wind-down/)
    assert.doesNotMatch(status, /prove-balances/)
    assert.doesNotMatch(await page.read('withdraw', 'so no operator does it'), /Declare the wind-down/)
    assert.equal(await stakingPool.isWoundDown(), false)

    const declared = await follow(staker, (await staker.run('rescue all --yes')).text, 'wind-down declare')
    assert.match(declared, /burns 12\d\.\d+ ETH of bonds/)
    assert.equal(await net.producers.totalBondShares(), 0n)

    // The slashed pool's ETH stays on the beacon chain for 36 days.
    const rescued = await follow(staker, declared, 'rescue all')
    assert.match(rescued, /Run it again for any later ETH.* 1\d\.\d+ ETH paid.*So far, 5\d%/)
    assert.doesNotMatch(rescued, UNTRUE)

    await ending.skipToDay(40)
    assert.match(await readStatus(ending, /is wound down/), /all bonds were burned.*Stop the operator/)
    await staker.succeed('rescue all --yes')
    await page.redeem()

    for (const user of [staker, visitor]) await ending.assertPaid(user, 0.98)
  })
})
