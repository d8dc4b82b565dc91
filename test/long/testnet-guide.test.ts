// Follows docs/testnet.md on the local chain, with the unchanged testnet.json. Only the epochs are shorter than Hoodi's.
import assert from 'node:assert/strict'
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, globSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { parseEther, Wallet } from 'ethers'
import { connectChain } from '#deploy/chain.ts'
import { startChain } from '#devnet/chain/start-chain.ts'
import { deriveWallet } from '#devnet/scenario/wallets.ts'
import { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { DutyWatch } from '#devnet/scenario/watch/duty-watch.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import { listCodeBlocks } from '../support/markdown.ts'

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
  const section = sections.find((text) => text.startsWith(heading)) ?? assert.fail(`the guide has no "${heading}"`)
  return listCodeBlocks(section).flatMap(({ code }) => code.split('\n'))
}

/** Repeats a step that a stalled machine has timed out. The commands finish their work when they are run again. */
async function retryOnTimeout<T>(step: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await step()
    } catch (error) {
      if (!/timed out|timeout/i.test(String(error))) throw error
      console.log(`trying again after: ${error}`)
    }
  }
}

/** The folder of a person's unpacked archive, that person's environment, and the key file's account. */
type Machine = { readonly cwd: string; readonly env: NodeJS.ProcessEnv; readonly address: string }

/** Creates a home directory, unpacks the archive of the folder `release` there, and makes a key file. */
function createMachine(home: string, release: string): Machine {
  // Hides this machine's Node, because a friend has none.
  const bin = join(home, 'bin')
  mkdirSync(bin, { recursive: true })
  writeFileSync(join(bin, 'node'), '#!/bin/sh\nexit 127\n', { mode: 0o755 })

  const env = { HOME: home, PATH: `${bin}:/usr/bin:/bin` }
  for (const file of globSync('*.tar.gz*', { cwd: release })) copyFileSync(join(release, file), join(home, file))

  const { address, privateKey } = Wallet.createRandom()
  const script = [...readCommands('Unpack the program'), ...readCommands('Make a key file'), 'pwd'].join('\n')
  const output = execFileSync('sh', ['-ec', script], {
    cwd: home,
    env,
    input: `${privateKey.slice(2)}\n`,
    encoding: 'utf8',
  })
  return { cwd: output.trim().split('\n').at(-1) ?? assert.fail(), env, address }
}

it('seven friends who follow docs/testnet.md, five of them without an open port, get to a first attestation', {
  timeout: 3_600_000,
}, async (t) => {
  const [build = '', deploy = '', stake = '', page = '', ...moreForFounder] = readCommands('The founder')
  const [init = '', register = '', run = '', status = '', ...moreForFriends] = readCommands('Each friend')
  assert.deepEqual([...moreForFounder, ...moreForFriends], [])

  const root = mkdtempSync(join(tmpdir(), 'open-pools-testnet-'))
  console.log(`the logs are in ${root}, which stays if the test fails`)

  const release = join(root, 'release')
  // All friends here have this machine's platform.
  execFileSync('sh', ['-c', `${build.replace('--platform all', '')} --to "$0"`, release])

  const founder = createMachine(join(root, 'founder'), release)
  const friends = Array.from({ length: FRIENDS }, (_, index) => createMachine(join(root, `friend-${index}`), release))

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

  async function fund({ address }: Machine, value: bigint): Promise<void> {
    const transfer = { to: address, value, nonce: nonce++, gasLimit: 21_000 }
    await retryOnTimeout(() => faucet.sendTransaction(transfer))
    await poll(async () => (await provider.getBalance(address)) > 0n || undefined)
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
  await Promise.all([fund(founder, FOUNDER_ETH), ...friends.map((friend) => fund(friend, FRIEND_ETH))])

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
      `--rpc-url ${rpcUrl} --beacon-url ${beaconUrl} --owner-key-file ~/hoodi.key --phrase-file phrase`,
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
  const expected = /0 of 7 producers have checked in \(5 registered\); 44 ETH more is needed; no one has an open port/
  await poll(async () => expected.test((await readWait()) ?? '') || undefined)

  const table = await execute(first, status)
  console.log(table)
  assert.match(table.replace(/\s+/g, ' '), expected)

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
