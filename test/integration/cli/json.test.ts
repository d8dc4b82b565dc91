// Every command with --json prints what the reference declares, and fails with an error line.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import type { Field } from '#cli/json/fields.ts'
import { JSON_OUTPUTS } from '#cli/json/outputs.ts'
import { PRINTED_TRANSACTION } from '#cli/json/transaction.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { at } from '#test/support/at.ts'
import { ETH } from '#test/support/browser/active-network.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { MAINNET_SPEC, specServer } from '#test/support/chain/spec-server.ts'
import { createCommandCases } from '#test/support/command-cases.ts'
import { listCommandsWith } from '#test/support/commands.ts'
import { listMismatches, parseLines, readErrorLine } from '#test/support/json-output.ts'
import { memoryFolder } from '#test/support/memory-folder.ts'
import { type Ended, openpools, openpoolsShared } from '#test/support/processes/operator-process.ts'
import { RunningCluster } from '#test/support/processes/running-cluster.ts'

const chain = await serveNetwork({ base: 'devnet', parameters: { cdtMinLock: 1n }, pools: 0, producers: 9 })
const beacon = specServer({ ...MAINNET_SPEC, DEPOSIT_CHAIN_ID: '31337' })
await beacon.start()

const folder = memoryFolder('open-pools-json-')
const restoreChain = await chain.save()
after(async () => {
  chain.close()
  await beacon.stop()
  rmSync(folder, { recursive: true })
})

const [closedPort] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
const API_KEY = 'a1b2c3d4e5f6a7b8'
const DEAD_URL = `http://127.0.0.1:${closedPort}/${API_KEY}`
const NODE_FLAGS = ['--rpc-url', '--beacon-url', '--url']
const OUTPUTS: Readonly<Record<string, Field>> = JSON_OUTPUTS

const { createUser, init, cases: senders } = createCommandCases(chain, { ...chain, beaconUrl: beacon.url, folder })

async function requestWithdrawal(user: Awaited<ReturnType<typeof createUser>>): Promise<string> {
  for (const line of ['stake 2', 'wrap 0.5', 'withdraw 0.5']) await user.succeed(line)
  return ''
}

/** The commands that need only an execution client. Each case prepares a new user, and returns the arguments. */
const CASES: typeof senders = {
  ...senders,
  balance: requestWithdrawal,
  history: requestWithdrawal,
  requests: requestWithdrawal,
  async 'cdt earned'(user) {
    await senders['cdt claim']?.(user)
    return ''
  },
  init: async ({ path }) => `--light-kdf --phrase-file ${path}.phrase`,
  'replace-peer-key': (user) => init(user, 1).then(() => ''),
}

/** The commands that need a real beacon node or operator, with their arguments. They run in this order. */
const LIVE_CASES: Readonly<Record<string, string>> = {
  status: '',
  doctor: '',
  verify: '',
  'prove-balances': '',
  rescue: 'all',
  'slashing-protection export': `--to ${folder}/records.json`,
  'slashing-protection import': `--from ${folder}/records.json`,
  restore: '',
}
/** These need the keys for themselves. */
const WITH_STOPPED_OPERATOR = /^(slashing-protection|restore)/
/** These can fail after their result: the test's machine may have little memory, and its parameters are its own. */
const FAILURES_AFTER_RESULT: Readonly<Record<string, string>> = { doctor: 'PROBLEMS_FOUND', verify: 'NOT_VERIFIED' }

function assertDeclared(name: string, ended: Ended): void {
  if (ended.status !== 0) assert.equal(readErrorLine(ended).code, FAILURES_AFTER_RESULT[name], ended.stderr)
  else assert.doesNotMatch(ended.stderr, /^{"error"/m)

  const values = parseLines(ended.stdout)
  assert.equal(values.length, 1, ended.stderr)
  assert.deepEqual(listMismatches(values[0], OUTPUTS[name] ?? assert.fail()), [])
}

/** Returns the flags that point all of a command's nodes at a closed port. */
const listDeadNodes = (name: string): readonly string[] =>
  NODE_FLAGS.filter((flag) => listCommandsWith(flag).includes(name)).flatMap((flag) => [flag, DEAD_URL])

function assertUnreachable(name: string, ended: Ended): void {
  const expected = { doctor: 'PROBLEMS_FOUND', status: 'NO_ANSWER' }[name] ?? 'UNREACHABLE'
  assert.equal(readErrorLine(ended).code, expected, ended.stderr)
  assert.ok(!(ended.stdout + ended.stderr).includes(API_KEY), ended.stderr)
}

it('each command with --json has a declaration and a case', () => {
  const names = listCommandsWith('--json').toSorted()

  assert.deepEqual(Object.keys(OUTPUTS).toSorted(), names)
  assert.deepEqual([...Object.keys(CASES), ...Object.keys(LIVE_CASES)].toSorted(), names)
})

for (const name of listCommandsWith('--json')) {
  it(`${name} reports an unknown flag before --json as USAGE`, async () => {
    const ended = await openpoolsShared([...name.split(' '), '--no-such-flag', '--json'])

    assert.equal(readErrorLine(ended).code, 'USAGE')
    assert.equal(ended.stdout, '')
  })
}

for (const [name, prepare] of Object.entries(CASES)) {
  it(name, async (t) => {
    t.after(restoreChain)

    const user = await createUser()
    const line = `${name} ${await prepare(user)} --yes`.replace(/ +/g, ' ')
    const deadNodes = listDeadNodes(name)

    if (deadNodes.length > 0) {
      await t.test('reports a dead node', async () => {
        const withoutNodes = line.replace(/ --beacon-url \S+/, '')
        assertUnreachable(name, await user.run(`${withoutNodes} --json ${deadNodes.join(' ')}`))
      })
    }

    if (listCommandsWith('--print').includes(name)) {
      await t.test('prints only declared transactions with --print', async () => {
        const owner = name === 'register' ? ` --owner ${user.address}` : ''
        const { stdout, stderr } = await user.run(`${line} --print${owner}`)

        const transactions = parseLines(stdout)
        assert.notEqual(transactions.length, 0, stderr)
        assert.deepEqual(
          transactions.flatMap((transaction) => listMismatches(transaction, PRINTED_TRANSACTION)),
          [],
        )
      })
    }

    await t.test('prints its declared JSON', async () => assertDeclared(name, await user.run(`${line} --json`)))
  })
}

it('history prints its declared JSON for a producer', async () => {
  assertDeclared('history', await (await createUser()).run('history --producer 1 --json'))
})

it('balance values bETH and wBondETH together, at the block that it names', async (t) => {
  t.after(restoreChain)

  const user = await createUser()
  for (const line of ['stake 3', 'wrap 1']) await user.succeed(line)

  const { value, balance, block, time } = JSON.parse((await user.succeed('balance --json')).stdout)

  const latest = await chain.provider.getBlock('latest')
  assert.deepEqual({ value: BigInt(value), balance: BigInt(balance) }, { value: 3n * ETH, balance: 2n * ETH })
  assert.deepEqual({ block, time }, { block: latest?.number, time: latest?.timestamp })
})

describe('with a real beacon node and operator,', () => {
  const cluster = new RunningCluster()
  const getOperator = () => at(cluster.parts.operators, 0)

  function run(name: string, args: string, flags: readonly string[] = []): Promise<Ended> {
    const { dataDir, owner } = getOperator()
    const { executionUrl, beaconUrl, registry } = cluster.parts.network
    return openpools([...`${name} ${args} --yes --json`.split(/ +/), ...flags], {
      OPENPOOLS_DATA_DIR: dataDir,
      OPENPOOLS_PASSWORD_FILE: owner.passwordFile,
      OPENPOOLS_KEY_FILE: owner.keyFile,
      OPENPOOLS_KEY_PASSWORD_FILE: owner.passwordFile,
      OPENPOOLS_RPC_URL: executionUrl,
      OPENPOOLS_BEACON_URL: beaconUrl,
      OPENPOOLS_REGISTRY: registry,
    })
  }

  async function stopOperator(): Promise<void> {
    const operator = getOperator()
    operator.state = 'stopped'
    operator.process?.signal('SIGTERM')
    await operator.process?.ended
  }

  before(async () => {
    await cluster.start({ producers: [2, 2], pools: 0 })
    await cluster.eventually(async () => (await cluster.readStatus(getOperator()))?.producers.at(0)?.bond ?? undefined)
    assert.equal((await run('stake', '1')).status, 0)
  })
  after(() => cluster.stop())

  it('status warns once the operator reports a new owner of the bond', async () => {
    // The other cases use the first operator, and need its owner.
    const operator = at(cluster.parts.operators, 1)
    const { owner, producerId } = operator
    const thief = getOperator().owner
    const runStatus = () =>
      openpools(['status', '--json'], { OPENPOOLS_DATA_DIR: operator.dataDir, OPENPOOLS_OWNER: owner.address })
    const waitForOwner = ({ address }: typeof owner) =>
      cluster.eventually(async () => {
        const reported = (await cluster.readStatus(operator))?.producers.at(0)?.owner
        return reported === address.toLowerCase() || undefined
      })
    await waitForOwner(owner)
    const before = await runStatus()

    const getFlags = ({ keyFile, passwordFile }: typeof owner) => [
      ...['--data-dir', operator.dataDir, '--producer', String(producerId)],
      ...['--owner-key-file', keyFile, '--owner-password-file', passwordFile],
    ]
    assertDeclared('change-owner', await run('change-owner', thief.address, getFlags(owner)))
    assertDeclared('change-owner', await run('change-owner', '--accept', getFlags(thief)))
    await waitForOwner(thief)
    const after = await runStatus()

    assert.equal(before.stderr, '')
    assertDeclared('status', after)
    assert.match(after.stderr, new RegExp(`${owner.address} does not own producer ${producerId}\\b.*stolen`, 'is'))
  })

  for (const [name, args] of Object.entries(LIVE_CASES)) {
    it(name, async (t) => {
      if (WITH_STOPPED_OPERATOR.test(name)) await stopOperator()

      await t.test('reports a dead node', async () =>
        assertUnreachable(name, await run(name, args, listDeadNodes(name))),
      )
      await t.test('prints its declared JSON', async () => assertDeclared(name, await run(name, args)))
    })
  }
})
