// Each command's batch works as one transaction of a real Safe, through Safe's own `MultiSendCallOnly`.
import assert from 'node:assert/strict'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, describe, it } from 'node:test'
import { getAddress, Wallet } from 'ethers'
import { computeChecksum } from '#cli/support/safe-batch.ts'
import { ETH } from '#test/support/browser/active-network.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { deploySafes } from '#test/support/browser/safe.ts'
import { createCommandCases } from '#test/support/command-cases.ts'
import { listCommandsWith } from '#test/support/commands.ts'
import { parseLines, readErrorLine } from '#test/support/json-output.ts'
import { memoryFolder } from '#test/support/memory-folder.ts'
import { windDown } from '#test/support/network/bad-days.ts'
import { finalizeRequests } from '#test/support/network/fixtures.ts'
import { SMALL } from '#test/support/network/network.ts'

const chain = await serveNetwork({ parameters: { ...SMALL, cdtMinLock: 1n } })
const { producers, stakingPool, wrappedBondEther, withdrawalQueue, cdt } = chain
const folder = memoryFolder('open-pools-safe-batch-')
const FILE = join(folder, 'batch.json')
const { createUser, init } = createCommandCases(chain, { ...chain, beaconUrl: '', folder })

const safeOwner = await chain.createUser(ETH)
const safe = await (await deploySafes(safeOwner))(safeOwner)
await chain.networkHelpers.setBalance(safe.address, 200n * ETH)
const user = await createUser()
await init(user, 2)

const restore = await chain.save()
afterEach(async () => {
  rmSync(FILE, { force: true })
  await restore()
})
after(() => {
  chain.close()
  rmSync(folder, { recursive: true })
})

const FROM = `--from ${safe.address}`
const OWNER = `--owner ${safe.address}`
const write = (line: string) => user.run(`${line} --print --safe-batch ${FILE} --json`)

/** Writes a command's batch, and has the Safe send it. Returns the number of its calls. */
async function execute(line: string): Promise<number> {
  const { status, stdout, stderr } = await write(line)
  assert.equal(status, 0, stderr)
  assert.match(stderr, /one failing call reverts all/)

  const { meta, ...batch } = JSON.parse(readFileSync(FILE, 'utf8'))
  const { checksum, ...hashed } = meta
  rmSync(FILE)
  assert.equal(checksum, computeChecksum({ ...batch, meta: hashed }))
  assert.equal(batch.chainId, String(chain.chainId))
  assert.deepEqual(
    batch.transactions,
    parseLines(stdout)
      .map(Object)
      .map(({ to, value, data }) => ({ to: getAddress(to), value, data })),
  )

  await safe.propose(batch.transactions)
  await safe.execute()
  return batch.transactions.length
}

async function register(): Promise<readonly bigint[]> {
  await execute(`register ${OWNER}`)

  const last = await producers.lastProducerId()
  return [last - 1n, last]
}

const readEach = async <T>(
  ids: readonly bigint[],
  select: (record: Awaited<ReturnType<typeof producers.producer>>) => T,
) => Promise.all(ids.map(async (id) => select(await producers.producer(id))))

async function stakeAndWrap(): Promise<void> {
  for (const line of ['stake 3', 'wrap 2']) await execute(`${line} ${FROM}`)
}

async function lockCdt(): Promise<number> {
  await chain.giveCdt(safe.address, ETH)
  return execute(`cdt lock 1 ${FROM}`)
}

/** Returns the ETH that the Safe gains by a command, to three decimals. */
async function measureIncome(line: string): Promise<string> {
  const before = await chain.provider.getBalance(safe.address)
  await execute(line)
  return (Number((await chain.provider.getBalance(safe.address)) - before) / 1e18).toFixed(3)
}

const CASES: Readonly<Record<string, () => Promise<void>>> = {
  async stake() {
    assert.equal(await measureIncome(`stake 3 ${FROM}`), '-3.000')
    assert.ok((await stakingPool.balanceOf(safe.address)) > 2n * ETH)
  },
  async wrap() {
    await stakeAndWrap()
    assert.ok((await wrappedBondEther.balanceOf(safe.address)) > ETH)
  },
  async unwrap() {
    await stakeAndWrap()
    await execute(`unwrap all ${FROM}`)
    assert.equal(await wrappedBondEther.balanceOf(safe.address), 0n)
  },
  async withdraw() {
    await stakeAndWrap()
    assert.equal(await execute(`withdraw 2.5 ${FROM}`), 2)
    assert.equal(await withdrawalQueue.balanceOf(safe.address), 1n)
  },
  async claim() {
    for (const line of ['stake 3', 'withdraw 2']) await execute(`${line} ${FROM}`)
    await chain.ethereum.mine()
    await finalizeRequests(chain)
    assert.equal(await measureIncome(`claim ${FROM}`), '1.999')
  },
  async 'cdt lock'() {
    assert.equal(await lockCdt(), 2)
    assert.equal(await cdt.balanceOf(safe.address), 0n)
  },
  async 'cdt claim'() {
    await lockCdt()
    await chain.earn(ETH / 10n)
    await execute(`cdt claim 1 ${FROM}`)
    assert.ok((await stakingPool.balanceOf(safe.address)) > 0n)
  },
  async 'cdt unlock'() {
    await lockCdt()
    await chain.wait({ days: 1 })
    await execute(`cdt unlock 1 1 ${FROM}`)
    assert.equal(await cdt.balanceOf(safe.address), ETH)
  },
  async register() {
    assert.deepEqual(await readEach(await register(), ({ owner }) => owner), [safe.address, safe.address])
  },
  async 'add-bond'() {
    const ids = await register()
    await producers.connect(await chain.as(chain.addresses.pools)).penalize([...ids], ETH / 10n, 2)
    await execute(`add-bond --all ${OWNER}`)
    assert.deepEqual(await readEach(ids, ({ penalties }) => penalties), [0n, 0n])
  },
  async leave() {
    const ids = await register()
    await execute('leave --all')
    await windDown(chain)
    await execute('leave --take-bond --all')
    assert.deepEqual(await readEach(ids, ({ isBondWithdrawn }) => isBondWithdrawn), [true, true])
  },
  async 'change-owner'() {
    const ids = await register()
    await execute(`change-owner ${user.address}`)
    for (const line of ['change-owner --accept --owner-key-file KEY', `change-owner ${safe.address}`])
      await user.succeed(line.replace('KEY', `${user.path}.key`))
    await execute(`change-owner --accept ${OWNER}`)
    assert.deepEqual(await readEach(ids, ({ owner }) => owner), [safe.address, safe.address])
  },
  async 'wind-down declare'() {
    await chain.wait({ days: 29 })
    await execute(`wind-down declare ${FROM}`)
    assert.equal(await stakingPool.isWoundDown(), true)
  },
  async 'wind-down exit'() {
    await windDown(chain)
    // The Safe has to take the unused fee back.
    assert.equal(await measureIncome(`wind-down exit --max-request-fee 999999 ${FROM}`), '-0.000')
  },
  async 'wind-down redeem'() {
    await stakeAndWrap()
    await execute(`withdraw 0.5 ${FROM}`)
    await windDown(chain)
    await chain.networkHelpers.setBalance(chain.addresses.stakingPool, await stakingPool.totalSupply())
    assert.equal(await measureIncome(`wind-down redeem ${FROM}`), '3.000')
  },
}

it('each command with --print has a case, unless a Safe cannot send its transactions as one', () => {
  assert.deepEqual(Object.keys(CASES).toSorted(), listCommandsWith('--safe-batch').toSorted())
  assert.deepEqual(
    listCommandsWith('--print').filter((name) => !(name in CASES)),
    ['rescue', 'prove-balances', 'cancel', 'deploy'],
  )
})

for (const [name, check] of Object.entries(CASES)) it(`a Safe sends the batch of ${name}`, check)

describe('--safe-batch', () => {
  async function readRefusal(ending: ReturnType<typeof write>): Promise<string> {
    const ended = await ending
    assert.equal(ended.stdout, '')
    assert.equal(existsSync(FILE), false)
    return readErrorLine(ended).code
  }

  it('refuses 25 registrations, and names a number that fits', async () => {
    const owner = await createUser()
    await init(owner, 25)

    const ending = owner.run(`register ${OWNER} --safe-batch ${FILE} --json`)

    assert.equal(await readRefusal(ending), 'BATCH_TOO_LARGE')
    const fitting = Number(/room for about (\d+)/.exec((await ending).stderr)?.[1])
    const calls = parseLines((await owner.run(`register ${OWNER} --print`)).stdout).map(Object)
    await safe.propose(calls.slice(0, fitting))
    const gas = Number((await chain.provider.getTransactionReceipt(await safe.execute()))?.gasUsed)
    assert.ok(gas > 2 ** 23 && gas < 2 ** 24, `${fitting} registrations took ${gas} gas`)
  })

  it('refuses calls of different senders', async () => {
    const [id] = await register()

    assert.equal(await readRefusal(write(`leave --producer 1 --producer ${id}`)), 'SEVERAL_SENDERS')
  })

  it('refuses to take the sender from a key file', async () => {
    assert.equal(await readRefusal(write('stake 1')), 'USAGE')
  })

  it('writes registrations for a Safe that has no ETH yet', async () => {
    const owner = await createUser()
    await init(owner, 3)

    const { stderr } = await owner.run(`register --owner ${Wallet.createRandom().address} --safe-batch ${FILE}`)

    assert.equal(existsSync(FILE), true, stderr)
  })

  it('writes no file if there is nothing to send', async () => {
    await register()

    const { status } = await write(`add-bond --all ${OWNER}`)

    assert.equal(status, 0)
    assert.equal(existsSync(FILE), false)
  })

  it('refuses an old batch even if there is nothing to send', async () => {
    await register()
    writeFileSync(FILE, 'old')

    const ended = await write(`add-bond --all ${OWNER}`)

    assert.match(readErrorLine(ended).message, /already exists/)
    assert.equal(readFileSync(FILE, 'utf8'), 'old')
  })
})
