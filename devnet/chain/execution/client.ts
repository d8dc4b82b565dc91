import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { createExecutionGenesis } from './genesis.ts'
import { jsonRpc } from './json-rpc.ts'

export type ExecutionClient = {
  readonly executionUrl: string
  readonly engineUrl: string
  readonly pid: number
  /** Settles when the process has ended, with the reason. */
  readonly ended: Promise<string>
  /** Kills the process. An orderly shutdown would take seconds, to save data that nobody reads. */
  readonly stop: () => Promise<void>
}

/** Patches that are preloaded into the client. Each explains at its top what it changes. */
const PRELOADED = [
  './exit-with-parent.mjs',
  './flush-compile-cache.mjs',
  './keep-alive.mjs',
  './rpc/like-geth.mjs',
  './params-cache.mjs',
  './state-cache.mjs',
  './slot-number.mjs',
] as const
/** The Engine API has no authentication here, and controls the chain. Only this machine may ever reach it. */
export const ENGINE_HOST = '127.0.0.1'
/** It takes seconds, and minutes on a very busy machine. */
const START_TIMEOUT_MS = 300_000
const POLL_MS = 100
/** While it starts, the client may accept a connection and never respond. */
const ANSWER_TIMEOUT_MS = 10_000

function waitForExit(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(`could not be started: ${error.message}`))
    child.once('exit', (code, signal) =>
      resolve(signal === null ? `ended with exit code ${code}` : `was ended by ${signal}`),
    )
  })
}

/**
 * Starts EthereumJS as the execution client of a fresh chain with a single node. Resolves when its
 * JSON-RPC and its Engine API answer.
 * @param options.genesisTime timestamp of block 0, unix seconds
 * @throws Error with the reason if the client ends before that.
 */
export async function startExecutionClient(options: {
  readonly dataDir: string
  readonly host: string
  readonly rpcPort: number
  readonly enginePort: number
  readonly genesisTime: number
  readonly stateHistory?: number | undefined
}): Promise<ExecutionClient> {
  const { dataDir, host } = options
  await mkdir(dataDir, { recursive: true })

  const genesisFile = join(dataDir, 'genesis.json')
  await writeFile(genesisFile, JSON.stringify(createExecutionGenesis(options.genesisTime)))

  const logFile = join(dataDir, 'execution.log')
  const log = openSync(logFile, 'w')
  const child = spawn(
    process.execPath,
    [
      ...PRELOADED.flatMap((module) => ['--import', import.meta.resolve(module)]),
      fileURLToPath(import.meta.resolve('@ethereumjs/client')),
      `--gethGenesis=${genesisFile}`,
      `--dataDir=${join(dataDir, 'execution')}`,
      '--rpc',
      `--rpcAddr=${host}`,
      `--rpcPort=${options.rpcPort}`,
      '--rpcCors=*',
      '--rpcEngine',
      `--rpcEngineAddr=${ENGINE_HOST}`,
      `--rpcEnginePort=${options.enginePort}`,
      '--rpcEngineAuth=false',
      // Without a sync mode, the client opens no port for peers.
      '--sync=none',
      '--isSingleNode',
      '--maxPeers=0',
      '--discV4=false',
      '--no-logFile',
      '--logLevel=warn',
      '--saveReceipts',
    ],
    {
      // Any relative paths that the client uses stay inside its data directory.
      cwd: dataDir,
      stdio: ['ignore', log, log, 'ipc'],
      env: { ...process.env, CHAIN_STATE_HISTORY: options.stateHistory?.toString() },
    },
  )
  closeSync(log)

  const ended = waitForExit(child)
  let running = true
  void ended.then(() => {
    running = false
  })

  const stop = async (): Promise<void> => {
    if (running) child.kill('SIGKILL')
    await ended
  }

  const executionUrl = `http://${host}:${options.rpcPort}`
  const engineUrl = `http://${ENGINE_HOST}:${options.enginePort}`
  const deadline = Date.now() + START_TIMEOUT_MS

  while (
    !(await isResponding(executionUrl, 'eth_chainId')) ||
    !(await isResponding(engineUrl, 'engine_exchangeCapabilities'))
  ) {
    if (!running)
      throw new Error(`The execution client ${await ended} before it was ready; its output is in ${logFile}`)

    if (Date.now() > deadline) {
      await stop()
      throw new Error(`The execution client did not answer within ${START_TIMEOUT_MS} ms; its output is in ${logFile}`)
    }

    await Promise.race([sleep(POLL_MS), ended])
  }

  // Triggers flush-compile-cache.mjs. A send error is ignored: if the client has just exited, `ended` reports it.
  child.send('ready', () => {})
  return { executionUrl, engineUrl, pid: child.pid ?? 0, ended, stop }
}

async function isResponding(url: string, method: string): Promise<boolean> {
  try {
    await jsonRpc(url, ANSWER_TIMEOUT_MS)(method, method === 'engine_exchangeCapabilities' ? [[]] : [])
    return true
  } catch {
    return false
  }
}
