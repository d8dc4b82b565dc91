// The checks of the operator and its account.

import { CHECK_IN_OBSTACLES } from '#client/operator/check-ins.ts'
import { formatEth } from '#common/amounts.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Address } from '#common/ids.ts'
import { formatTime } from '#common/text.ts'
import { LOW_BALANCE } from '#operator/app/health/limits.ts'
import { listProducerDirs } from '#operator/app/producer-dirs.ts'
import type { OperatorStatus, ProducerStatus } from '#operator/app/status.ts'
import { readPublicKeys } from '#operator/signer/open.ts'
import { parseQuantity } from '#rpc/quantity.ts'
import { redactUrl } from '#rpc/url.ts'
import { describeBackupStatus, readStatus } from '../status/table.ts'
import type { Line } from './line.ts'
import { connectReader, getFirstResponse, type Nodes } from './nodes.ts'

/** Returns 1 for a user who may not read the data directory. */
export function countProducers(dataDir: string): number {
  try {
    return listProducerDirs(dataDir).length
  } catch {
    return 1
  }
}

/** The operator's address, if it is known, and its network. */
type Account = { readonly operator: Address | undefined; readonly registry: Address }

/** Returns undefined without keys, and for a user who may not read them. */
export function readOperatorAddress(dataDir: string): Address | undefined {
  try {
    return readPublicKeys(dataDir).operatorAddress
  } catch {
    return undefined
  }
}

export async function checkGas(account: Account, clients: Nodes['clients'], signal: AbortSignal): Promise<Line> {
  const { operator: operatorAddress } = account
  const rpc = await getFirstResponse(clients)

  if (operatorAddress === undefined) {
    const advice = 'start the operator, or pass its --url. If you have no keys yet, run "openpools init"'
    return { what: 'gas', found: 'cannot be checked: no running operator reports its address', advice }
  }

  const balance = parseQuantity('eth_getBalance', await rpc.request('eth_getBalance', [operatorAddress, 'latest']))
  const finding = { what: 'gas', found: `the operator key holds ${formatEth(balance)}` }
  if (balance >= LOW_BALANCE) return finding

  const note = 'It needs none until you register: see "register --fund-operator"'
  if (await isUnregistered(account, clients, signal)) return { ...finding, found: `${finding.found}. ${note}` }
  return { ...finding, advice: `send ETH to ${operatorAddress}` }
}

/**
 * Reports a producer's last check-in: the on-chain statement that its operator is running. Only producers with a recent
 * one are drawn into clusters.
 */
export function describeCheckIn({ producerId, checkedInAt, checkInObstacle }: ProducerStatus): Line {
  const last = checkedInAt === null ? 'has never checked in' : `checked in at ${formatTime(checkedInAt)}`
  const finding = { what: 'check-in', found: `producer ${producerId} ${last}. It is drawn only while it checks in` }
  if (checkInObstacle !== null) return { ...finding, advice: CHECK_IN_OBSTACLES[checkInObstacle] }
  return checkedInAt === null
    ? {
        ...finding,
        advice: 'the operator checks in within minutes if it has ETH and fees are not too high',
        isUnproven: true,
      }
    : finding
}

type OperatorProbe =
  | { readonly isRunning: true; readonly status: OperatorStatus }
  | { readonly isRunning: false; readonly reason: string }

/** Reads the status of the running operator. If `own` is known, an operator with another address does not count. */
export async function probeOperator(
  { url, dataDir }: { readonly url: string; readonly dataDir: string },
  own: Address | undefined,
): Promise<OperatorProbe> {
  try {
    const status = await readStatus(url, dataDir)
    if (own === undefined || status.operator === own) return { isRunning: true, status }

    const reason = `an operator with different keys is responding at ${redactUrl(url)}: pass this operator’s --url`
    return { isRunning: false, reason }
  } catch (error) {
    return { isRunning: false, reason: getErrorMessage(error) }
  }
}

export function describeReadiness({ ready, findings }: OperatorStatus): readonly Line[] {
  // `doctor` judges this machine. Mere warnings about a cluster are for `status`.
  const relevant = findings.filter(({ subject, severity }) => subject !== 'cluster' || severity === 'critical')
  const lines = relevant.map(
    ({ subject, title, cause, advice, stops, isUnproven }): Line => ({
      what: subject,
      found: `${stops.includes('readiness') ? 'not ready: ' : ''}${title} (${cause})`,
      advice,
      ...(isUnproven && { isUnproven }),
    }),
  )
  return ready ? [{ what: 'operator', found: 'is running with its signer, and is ready' }, ...lines] : lines
}

export const describeBackup = (status: OperatorStatus | undefined): Line =>
  status === undefined
    ? { what: 'backup', found: 'only a running signer creates it', isUnproven: true }
    : { what: 'backup', found: describeBackupStatus(status, Date.now()) }

/**
 * Returns the finding for an operator that does not respond, which is a problem only once it is registered. The cause
 * may also be its signer: the operator serves no status until it has connected to the signer.
 */
export async function describeAbsence(
  reason: string,
  account: Account,
  clients: Nodes['clients'],
  signal: AbortSignal,
): Promise<Line> {
  if (await isUnregistered(account, clients, signal))
    return {
      what: 'operator',
      found: 'is not registered yet, so it does not have to run. Check again once it is running',
      isUnproven: true,
    }
  return { what: 'operator', found: 'is not running, or its signer is not', advice: reason }
}

/** Returns whether the chain confirms that the operator key is unregistered. False if the chain cannot be read. */
async function isUnregistered(
  { operator, registry }: Account,
  clients: Nodes['clients'],
  signal: AbortSignal,
): Promise<boolean> {
  if (operator === undefined) return false

  const call = { contract: 'producers', method: 'getProducerId', args: [operator] } as const
  const producer = await connectReader(registry, clients, signal)
    .then((reader) => reader.read(call))
    .catch(() => undefined)
  return producer === 0n
}
