import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Endpoints, Operator } from '#devnet/scenario/operators.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { readAccessKey } from '#operator/signer/keys/access-key.ts'
import type { RunningCluster } from '../processes/running-cluster.ts'
import type { FaultInjector } from './injector.ts'

type Setup = { readonly operator: Operator; readonly network: Endpoints; readonly redisPort: number }
type Process = ReturnType<RunningCluster['watchers']['processes']['start']>

export type Victim = Awaited<ReturnType<typeof startVictim>>

/** Starts an operator and its separate signer, whose every request goes through an injector. */
export async function startVictim(
  cluster: RunningCluster,
  injector: FaultInjector,
  { operator, network, redisPort }: Setup,
) {
  const { folder, watchers } = cluster
  const [signerPort = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
  const running = new Map<string, Process>()
  const getLogFile = (name: string): string => join(folder, `${name}.log`)

  const start = (name: string, flags: readonly string[]): void => {
    if (running.has(name)) return

    const args = [name, '--registry', network.registry, ...flags]
    const process = watchers.processes.start(name, 'cli/main.ts', args, getLogFile(name), { env: injector.env })
    running.set(name, process)
    process.ended.then(() => running.delete(name)).catch(() => undefined)
  }

  const signerFlags = [
    ...['--data-dir', operator.dataDir, '--password-file', operator.owner.passwordFile],
    ...['--signer-port', String(signerPort), '--backup-dir', join(folder, 'backup')],
    ...['--rpc-url', await injector.proxyHttp('signer-client', network.executionUrl)],
  ]
  start('signer', signerFlags)

  const keyFile = join(operator.dataDir, 'signer-access.key')
  await cluster.eventually(async () => existsSync(keyFile) || undefined)
  mkdirSync(join(folder, 'worker'))

  const operatorFlags = [
    ...['--data-dir', join(folder, 'worker'), '--http-port', String(operator.httpPort)],
    ...['--signer', await injector.proxySigner(signerPort, readAccessKey(keyFile)), '--signer-key-file', keyFile],
    ...['--rpc-url', await injector.proxyHttp('client', network.executionUrl)],
    ...['--beacon-url', await injector.proxyHttp('beacon', network.beaconUrl)],
    ...['--redis-url', await injector.proxyRedis(redisPort)],
  ]
  start('run', operatorFlags)
  return {
    readStatus: () => cluster.readStatus(operator),
    /** Returns the last lines of the processes that have ended. Undefined while both run. */
    readLastWords(): string | undefined {
      const ended = ['signer', 'run'].filter((name) => !running.has(name))
      return ended.length === 0
        ? undefined
        : ended.map((name) => readFileSync(getLogFile(name), 'utf8').slice(-2_000)).join()
    },
    /** Starts the processes that have ended, as a service manager does. */
    revive(): void {
      start('signer', signerFlags)
      start('run', operatorFlags)
    },
    /** Empties the data directory of the stopped operator. The signer keeps its own. */
    eraseOperatorState(): void {
      rmSync(join(folder, 'worker'), { recursive: true })
      mkdirSync(join(folder, 'worker'))
    },
    async stopOperator(): Promise<void> {
      const process = running.get('run')
      process?.signal('SIGTERM')
      await process?.ended
      running.delete('run')
    },
  }
}
