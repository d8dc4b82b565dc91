// Follows docs/testnet.md on the local chain, with the unchanged testnet.json. Only the epochs are shorter than Hoodi's.
import assert from 'node:assert/strict'
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { parseEther, Wallet } from 'ethers'
import { connectChain } from '#deploy/chain.ts'
import { startChain } from '#devnet/chain/start-chain.ts'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { deriveWallet } from '#devnet/scenario/wallets.ts'
import { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { DutyWatch } from '#devnet/scenario/watch/duty-watch.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import type { OperatorStatus } from '#operator/app/status.ts'

const SLOT_SECONDS = Number(process.env.SLOT_SECONDS ?? 3)
const FRIENDS = 7
/** The last two, so that the network first has nobody with an open port. */
const FIRST_WITH_OPEN_PORT = 5
/** What the guide says that they need. */
const FRIEND_ETH = parseEther('4.2')
const FOUNDER_ETH = parseEther('37')
/** The chain's own validators. The pool's validator gets the next index. */
const VALIDATORS = 32
const POLL_MS = 3_000

/** Returns the commands under a heading of the guide. */
function readCommands(heading: string): readonly string[] {
  const sections = readFileSync('docs/testnet.md', 'utf8').split('\n## ')
  return sections.find((section) => section.startsWith(heading))?.match(/^\.\/openpools .*/gm) ?? []
}

/** Repeats a step that a stalled machine has timed out. The commands finish their work when they are run again. */
async function retryOnTimeout<T>(step: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await step()
    } catch (error) {
      if (!/no answer within|timeout/i.test(String(error))) throw error
      console.log(`trying again after: ${error}`)
    }
  }
}

/** A person's home directory and environment. */
type Machine = { readonly cwd: string; readonly env: NodeJS.ProcessEnv }

it('seven friends who follow docs/testnet.md, five of them without an open port, get to a first attestation', {
  timeout: 3_600_000,
}, async (t) => {
  const [deploy = '', stake = '', page = '', ...moreForFounder] = readCommands('The founder')
  const [init = '', register = '', run = '', status = '', ...moreForFriends] = readCommands('Each friend')
  assert.deepEqual([...moreForFounder, ...moreForFriends], [])

  const root = mkdtempSync(join(tmpdir(), 'open-pools-testnet-'))
  console.log(`the logs are in ${root}, which stays if the test fails`)
  const chain = await startChain({ slotSeconds: SLOT_SECONDS, validators: VALIDATORS, entryQueueEpochs: 0 })
  const { executionUrl: rpcUrl, beaconUrl } = chain
  const { provider, chain: facts } = await retryOnTimeout(() => connectChain({ rpcUrl, beaconUrl }))
  const children: ChildProcess[] = []
  const stopChildren = () => Promise.all(children.map((child) => (child.kill() ? once(child, 'exit') : undefined)))
  t.after(async () => {
    await stopChildren()
    provider.destroy()
    await chain.stop()
  })

  const faucet = deriveWallet(chain.mnemonic, 0).connect(provider)
  let nonce = 0
  async function createMachine(name: string, value: bigint): Promise<Machine> {
    const cwd = join(root, name)
    mkdirSync(cwd)
    symlinkSync(resolve('openpools'), join(cwd, 'openpools'))
    const { address, privateKey } = Wallet.createRandom()
    writeFileSync(join(cwd, 'key.json'), privateKey, { mode: 0o600 })
    const transfer = { to: address, value, nonce: nonce++, gasLimit: 21_000 }
    await retryOnTimeout(() => faucet.sendTransaction(transfer))
    await poll(async () => (await provider.getBalance(address)) > 0n || undefined)
    return { cwd, env: { ...createCleanEnv(), HOME: cwd } }
  }
  let registry = ''
  const fillPlaceholders = (command: string): string =>
    command
      .replace('http://127.0.0.1:8545', rpcUrl)
      .replace('http://127.0.0.1:5052', beaconUrl)
      .replace('0x…', registry)
  const execute = async (machine: Machine, command: string): Promise<string> =>
    (
      await retryOnTimeout(() =>
        promisify(execFile)('sh', ['-c', fillPlaceholders(command)], { ...machine, signal: t.signal }),
      )
    ).stdout
  function start(machine: Machine, command: string): void {
    const log = openSync(join(machine.cwd, 'log'), 'a')
    children.push(spawn('sh', ['-c', `exec ${fillPlaceholders(command)}`], { ...machine, stdio: ['ignore', log, log] }))
  }
  async function poll<T>(read: () => Promise<T | undefined>): Promise<T> {
    for (;;) {
      for (const { exitCode, spawnargs } of children) assert.equal(exitCode, null, `${spawnargs.at(-1)} has ended`)
      const value = await retryOnTimeout(read)
      if (value !== undefined) return value
      await sleep(POLL_MS, undefined, { signal: t.signal })
    }
  }

  await poll(async () => (await provider.getBlockNumber()) > 0 || undefined)
  const [founder, friends] = await Promise.all([
    createMachine('founder', FOUNDER_ETH),
    Promise.all(Array.from({ length: FRIENDS }, (_, index) => createMachine(`friend-${index}`, FRIEND_ETH))),
  ])
  const deployed = await execute(founder, `${deploy} --yes`)
  console.log(deployed)
  registry = /0x[0-9a-f]{40}/i.exec(deployed)?.[0] ?? assert.fail(deployed)
  assert.equal(deployed.trim().split('\n').at(-1)?.trim(), fillPlaceholders(init))

  const [pagePort, ...ports] = await reserveFreePorts({ host: '127.0.0.1', count: 1 + 2 * FRIENDS })
  async function joinNetwork(friend: Machine): Promise<void> {
    const index = friends.indexOf(friend)
    const [httpPort, p2pPort] = ports.slice(2 * index)
    const hasOpenPort = index >= FIRST_WITH_OPEN_PORT
    // These flags stand for the answers to the prompts. All friends share one machine, and so cannot use the default ports.
    const answers = [
      `--rpc-url ${rpcUrl} --beacon-url ${beaconUrl} --owner-key-file key.json --phrase-file phrase`,
      `--address ${hasOpenPort ? `127.0.0.1:${p2pPort}` : 'none'} --http-port ${httpPort} --light-kdf --yes`,
    ]
    await execute(friend, `${init} ${answers.join(' ')}`)
    await execute(friend, `${register} --yes`)
    start(friend, hasOpenPort ? `${run} --listen /ip4/127.0.0.1/tcp/${p2pPort}` : run)
  }
  const [first = assert.fail()] = friends
  let lastWait: string | null | undefined
  /** Asks the first friend's operator over HTTP, because starting `status` that often would load the machine. */
  async function readWait(): Promise<string | null | undefined> {
    const response = await fetch(`http://127.0.0.1:${ports[0]}/status`).catch(() => undefined)
    const wait = response?.ok ? ((await response.json()) as OperatorStatus).networkWaitsFor : undefined
    if (wait !== lastWait) console.log(`${new Date().toISOString()} waits for: ${wait}`)
    lastWait = wait
    return wait
  }

  await Promise.all(friends.slice(0, FIRST_WITH_OPEN_PORT).map(joinNetwork))
  // An operator checks in only while others can reach it.
  const expected = /0 of 7 producers have checked in \(5 registered\); 44 ETH more are needed; nobody has an open port/
  await poll(async () => expected.test((await readWait()) ?? '') || undefined)
  const table = await execute(first, status)
  console.log(table)
  assert.match(table, expected)

  start(founder, `${page} --port ${pagePort}`)
  await Promise.all([execute(founder, `${stake} --yes`), ...friends.slice(FIRST_WITH_OPEN_PORT).map(joinNetwork)])

  const beacon = new BeaconApi(beaconUrl)
  const firstSlot = (await beacon.header('head'))?.slot ?? 0
  const duties = new DutyWatch(beacon, { slotsPerEpoch: Number(facts.slotsPerEpoch), firstSlot })
  const slot = await poll(async () => {
    await readWait()
    await duties.catchUp((await beacon.header('head'))?.slot ?? 0)
    return duties.findAttestation(VALIDATORS, firstSlot)
  })
  t.diagnostic(`all had joined in slot ${firstSlot}, and the first attestation was for slot ${slot}`)
  await poll(async () => (await readWait()) === null || undefined)
  assert.doesNotMatch(await execute(first, status), /no validator yet/)
  const served = await fetch(`http://127.0.0.1:${pagePort}/network.json`)
  assert.match(await served.text(), new RegExp(registry, 'i'))

  await stopChildren()
  rmSync(root, { recursive: true })
})
