// What `rescue` may do about a wind-down. Its beacon node serves no states, so it can build no proof.
import assert from 'node:assert/strict'
import { globSync, readFileSync, rmSync } from 'node:fs'
import { after, it, type TestContext } from 'node:test'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { ETH } from '#test/support/browser/active-network.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { presentWithoutStates } from '#test/support/chain/spec-server.ts'
import { createCommandCases } from '#test/support/command-cases.ts'
import { memoryFolder } from '#test/support/memory-folder.ts'
import { openpoolsShared } from '#test/support/processes/operator-process.ts'

const DAY = 86_400
// The beacon node tells today's time, so the chain starts early enough to be unproven for a long time by now.
const initialDate = new Date(Date.now() - 500 * DAY * 1_000).toISOString()
const chain = await serveNetwork({ base: 'devnet', pools: 0, producers: 9, initialDate })
const beacon = await presentWithoutStates()
const folder = memoryFolder('open-pools-wind-down-')
const user = await createCommandCases(chain, { ...chain, beaconUrl: beacon.url, folder }).createUser()
await user.succeed('stake 10')
await user.succeed('withdraw 1')
await chain.networkHelpers.time.increaseTo(Math.floor(Date.now() / 1_000) - 60)
await chain.accounting.takeSnapshot()

const restore = await chain.save()
after(async () => {
  chain.close()
  await beacon.stop()
  rmSync(folder, { recursive: true })
})

function rescue(t: TestContext, line: string, { url } = beacon) {
  t.after(restore)

  const args = `rescue ${line} --yes --beacon-url ${url}`.split(' ')
  return openpoolsShared(args, user.env, { stopAt: /retrying|asked for/ })
}

const assertStakeKept = async () => assert.ok((await chain.stakingPool.balanceOf(user.address)) > 8n * ETH)

/** Returns a beacon node that changes the chain before its first answer, which the command needs after the approval. */
async function changeAfterApproval(t: TestContext, change: () => Promise<unknown>): Promise<TestServer> {
  let changed: Promise<unknown> | undefined
  const node = new TestServer(({ url }, response) => {
    changed ??= change()
    changed
      .then(() => fetch(`${beacon.url}${url}`))
      .then(async (answer) => sendJson(response, await answer.json(), answer.status))
      .catch(() => response.destroy())
  })
  await node.start()
  t.after(() => node.stop())

  return node
}

it('only the command "wind-down" can declare a wind-down', () => {
  const declaring = globSync('{lib/upkeep/rescue,lib/upkeep/staker,cli}/**/*.ts').filter((file) =>
    /\bdeclareWindDown\(|windDownTask|method: 'declare'/.test(readFileSync(file, 'utf8')),
  )
  assert.deepEqual(declaring, ['cli/staker/wind-down.ts'])
})

it('a stuck rescue names the command instead of declaring a wind-down', async (t) => {
  const { stdout } = await rescue(t, '1')

  assert.equal(await chain.stakingPool.isWoundDown(), false)
  assert.match(
    stdout,
    /is stuck: no proof.*newest release.*--beacon-url.*stop the rescue.*wind-down declare.*all holders.*retrying/s,
  )
})

it('a staker who follows the advice of a stuck rescue redeems the whole stake', async (t) => {
  const declaration = /then run "openpools (.*?)"/.exec((await rescue(t, '1')).stdout)?.[1] ?? assert.fail()
  const next = /Next, run "openpools (.*?)"/.exec((await user.succeed(declaration)).stdout)?.[1] ?? assert.fail()

  const { stdout } = await user.succeed(next)

  assert.equal(await chain.stakingPool.sharesOf(user.address), 0n)
  assert.match(stdout, /ETH paid to .*100% /s)
})

it('rescue no longer accepts --declare-wind-down', async (t) => {
  const { stderr } = await rescue(t, '1 --declare-wind-down')

  assert.match(stderr, /unknown option/)
})

it('a stuck rescue with --print names the command instead of printing a declaration', async (t) => {
  const { stdout, stderr } = await rescue(t, '1 --print')

  assert.equal(stdout, '')
  assert.match(stderr, /wind-down declare/)
})

it('wind-down declare --print prints the declaration under a warning', async () => {
  const { stdout, stderr } = await user.succeed('wind-down declare --print')

  assert.equal(JSON.parse(stdout).to, chain.addresses.windDown)
  assert.match(stderr, /all holders/)
})

for (const line of ['1', '1 --print']) {
  it(`rescue ${line} surrenders nothing after a wind-down`, async (t) => {
    await chain.windDown.declare()

    const { status, stdout, stderr } = await rescue(t, line)

    assert.equal(status, 1)
    assert.equal(stdout, '')
    assert.match(stderr, /rescue all/)

    await assertStakeKept()
  })
}

it('rescue 1 surrenders nothing if the wind-down comes after its summary', async (t) => {
  const node = await changeAfterApproval(t, () => chain.windDown.declare())

  const { stderr } = await rescue(t, '1', node)

  assert.match(stderr, /^Rescue .*is wound down, so/s)

  await assertStakeKept()
})

it('rescue all redeems the whole stake after a wind-down, as its summary says', async (t) => {
  await chain.windDown.declare()

  const { stderr } = await rescue(t, 'all')

  assert.equal(await chain.stakingPool.sharesOf(user.address), 0n)
  assert.match(stderr, /is wound down.*redeems all of your bETH/)
})

it('rescue all neither requests nor declares if its summary has shown a redemption', async (t) => {
  await chain.windDown.declare()

  await rescue(t, 'all', await changeAfterApproval(t, restore))

  assert.equal(await chain.stakingPool.isWoundDown(), false)

  await assertStakeKept()
})
