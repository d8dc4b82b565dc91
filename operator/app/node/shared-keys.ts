import { setTimeout as sleep } from 'node:timers/promises'
import type { Log } from '#common/log.ts'
import type { NetworkIdentity } from '#operator/adapters/chain/network-store.ts'
import type { LeaseDenial, ProcessHealth } from '#operator/adapters/lease/redis-lease.ts'
import { RemoteSignerError } from '#operator/adapters/remote-signer/calls.ts'
import { connectSigner, type RemoteSigner } from '#operator/adapters/remote-signer/connect.ts'
import { readAccessKey } from '#operator/signer/keys/access-key.ts'
import type { RemoteSignerConfig } from '../config.ts'
import { STANDING_BY } from '../health/health.ts'
import type { Lifecycle } from './lifecycle.ts'

type Host = {
  readonly lifecycle: Lifecycle
  readonly log: Log
  /** For tests: overrides `LEASE_MS` and `HEAD_START_MS`. */
  readonly leaseMs?: number
}

/** What a standby process needs to become the active one of the operator processes that share a signer. */
type TakeoverOptions = ProcessHealth & {
  readonly network: NetworkIdentity
  /** Called with what this process is waiting for. */
  readonly enter: (state: string) => void
}

export type SharedKeys = Pick<
  RemoteSigner,
  'producers' | 'seed' | 'lost' | 'backups' | 'listTasks' | 'verification'
> & {
  /** Resolves once this process is the active one, which the signer serves. */
  takeOver(work: TakeoverOptions): Promise<void>
}

const RETRY_MS = 1_000
/** How long a process that starts unhealthy leaves a free signer to the others. One mainnet slot, like the lease. */
const HEAD_START_MS = 12_000

/**
 * Resolves when this process is healthy, or after `timeoutMs`. So of several processes that start together, a healthy
 * one gets the work, and an unhealthy one still does it if there is no other.
 */
async function letHealthyGoFirst(
  { isHealthy = () => true, enter }: TakeoverOptions,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  const deadline = performance.now() + timeoutMs

  while (!isHealthy() && performance.now() < deadline) {
    enter('unhealthy, and waiting briefly in case another of its processes is healthy')
    await sleep(Math.min(RETRY_MS, timeoutMs), undefined, { signal })
  }
}

/** Connects as soon as the signer process answers. */
async function connect(
  { host, port, accessKeyFile }: RemoteSignerConfig,
  { lifecycle, log }: Host,
): Promise<RemoteSigner> {
  const accessKey = readAccessKey(accessKeyFile)

  for (;;) {
    try {
      return await connectSigner({ host, port, accessKey }, { onLost: lifecycle.fail, log })
    } catch (error) {
      if (!(error instanceof RemoteSignerError) || error.code !== 'UNREACHABLE') throw error
      log.warn('waiting for the signer process', { reason: error.message })
      await sleep(RETRY_MS, undefined, { signal: lifecycle.signal })
    }
  }
}

/**
 * Connects to a signer that several operator processes may share. This process exits when another one takes over, or
 * when the signer is gone. After its service manager has restarted it, it stands by.
 * @throws KeyFileError or RemoteSignerError
 */
export async function openSharedKeys(config: RemoteSignerConfig, host: Host): Promise<SharedKeys> {
  const { lifecycle, log, leaseMs } = host
  const { redisUrl: url } = config
  const remote = await connect(config, host)
  lifecycle.onStop('connection to the signer process', () => remote.close())

  const { producers, seed, lost, backups, listTasks, verification } = remote
  let hasLoggedStandby = false

  const standBy = (enter: TakeoverOptions['enter']): void => {
    if (!hasLoggedStandby) log.info(STANDING_BY)
    hasLoggedStandby = true
    enter(STANDING_BY)
  }

  const claim = async (fence: number, network: NetworkIdentity): Promise<void> => {
    await remote.claim(fence, network)
    log.info('this process is now active')
  }

  // Without Redis, each process claims the signer with the fencing token 0. The signer displaces a holder only for a
  // higher token, so the claim succeeds only while the signer is free. With rising tokens, two processes would displace
  // each other forever.
  const takeOverIfFree: SharedKeys['takeOver'] = async (work) => {
    const { network, enter } = work
    await letHealthyGoFirst(work, leaseMs ?? HEAD_START_MS, lifecycle.signal)

    for (;;) {
      try {
        return await claim(0, network)
      } catch (error) {
        if (!(error instanceof RemoteSignerError) || error.code !== 'FENCED') throw error
      }

      standBy(enter)
      await sleep(RETRY_MS, undefined, { signal: lifecycle.signal })
    }
  }

  if (url === undefined) return { producers, seed, lost, backups, listTasks, verification, takeOver: takeOverIfFree }

  // Only an operator with Redis loads its client.
  const { openLease } = await import('#operator/adapters/lease/redis-lease.ts')
  const onLost = (): void => lifecycle.fail('another process has taken over')
  const lease = openLease({
    url,
    name: producers[0]?.operatorKey.address ?? '',
    onLost,
    log,
    ...(leaseMs !== undefined && { leaseMs }),
  })
  lifecycle.onStop('lease', () => lease.release())

  const takeOver: SharedKeys['takeOver'] = async (work) => {
    const { network, enter, ...health } = work
    await letHealthyGoFirst(work, leaseMs ?? HEAD_START_MS, lifecycle.signal)

    const onWait = (denial: LeaseDenial): void =>
      denial.status === 'busy'
        ? standBy(enter)
        : enter(`waiting for Redis (check --redis-url, with its password): ${denial.reason}`)
    await claim(await lease.take({ ...health, onWait }, lifecycle.signal), network)
  }

  return { producers, seed, lost, backups, listTasks, verification, takeOver }
}
