// The worker thread of `proof-calls.ts`. For each request id that it receives, it responds with the next call.

import '#ethereum/own-code-only.ts'
import { parentPort, workerData } from 'node:worker_threads'
import { getErrorMessage } from '#common/errors.ts'
import { toEpoch, toSlot } from '#common/parse.ts'
import { formatTime } from '#common/text.ts'
import { createReader, toTransactionRequest } from '#contracts/contracts.ts'
import { type Clients, describeBeaconLag, openClients } from '#upkeep/clients.ts'
import { getPeriodSeconds } from '#upkeep/state/periods.ts'
import { SnapshotSelector } from '#upkeep/state/snapshots.ts'
import { getSlotTimestamp } from '#upkeep/task.ts'
import { getNextProofCall } from '#upkeep/tasks/balance-proofs.ts'
import { readWithdrawalRequest } from '#upkeep/tasks/withdrawals.ts'
import type { ProofCall, ProofResponse } from './proof-calls.ts'

if (parentPort === null) throw new Error('this module runs as a worker thread only')

const port = parentPort
const config: Clients = workerData
const { signal } = new AbortController()
const snapshots = new SnapshotSelector()
let clients: ReturnType<typeof openClients> | undefined

const reportProgress = (notice: string): void => port.postMessage({ notice })

/** Connects at the first call, and again after a failed attempt. */
function connect(): ReturnType<typeof openClients> {
  clients ??= openClients(config, reportProgress, signal).catch((error: unknown) => {
    clients = undefined
    throw error
  })
  return clients
}

async function buildNextCall(requestId: bigint): Promise<ProofCall | undefined> {
  const { rpc, deployment, beacon, proofs } = await connect()
  const lag = await describeBeaconLag({ rpc, beacon }, signal)
  if (lag !== undefined) throw new Error(lag)

  const slot = (await beacon.getHeader('head', signal))?.slot ?? 0
  const head = { slot: toSlot(slot), epoch: toEpoch(Math.floor(slot / beacon.spec.slotsPerEpoch)) }
  const contracts = createReader({ rpc, deployment })
  // The payer only matters for gas estimates, which are the same for any sender.
  const payer = deployment.addresses.registry
  const context = { payer, contracts, beacon, proofs, snapshots, signal, ...head }
  const { requestedAt } = await readWithdrawalRequest(context, requestId)
  if (requestedAt === 0n) return undefined

  const since = Number(requestedAt) + getPeriodSeconds({ contracts: deployment }, 'minRequestAge')
  if (since > getSlotTimestamp(context))
    throw new Error(
      `no balance proof can pay request ${requestId} before ${formatTime(Number(since) * 1_000)}, so try again then`,
    )

  const call = await getNextProofCall(context, { since })
  if (call === undefined) return undefined

  const { to, data } = toTransactionRequest(deployment, call)
  return { to, data }
}

const post = (response: ProofResponse): void => port.postMessage(response)
port.on('message', (requestId: bigint) => {
  buildNextCall(requestId).then(
    (call) => post({ call }),
    (error: unknown) => post({ reason: getErrorMessage(error) }),
  )
})
port.postMessage('ready')
