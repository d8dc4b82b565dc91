// Writes transactions as a file for Safe's Transaction Builder, which sends them as one through `MultiSendCallOnly`.
// Source of the format: `BatchFile` and `checksum.ts` in apps/tx-builder of github.com/safe-global/safe-wallet-monorepo.
import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { getAddress, id, type JsonRpcProvider, ZeroAddress } from 'ethers'
import { readEach } from '#client/network.ts'
import { MAX_CALL_GAS } from '#client/rules/batch.ts'
import { DEPENDENT_GAS, REGISTRATION_GAS } from '#client/rules/gas.ts'
import { OpenPoolsError } from '#common/errors.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { printNote } from './print.ts'
import { simulate } from './simulate.ts'

/**
 * Says why `--safe-batch` cannot make one transaction of a command's calls. No file is written.
 * - SEVERAL_SENDERS: different accounts have to send the calls
 * - BATCH_TOO_LARGE: the calls need more gas than a transaction can have, or have to be sent in different blocks
 */
export class SafeBatchError extends OpenPoolsError<'SEVERAL_SENDERS' | 'BATCH_TOO_LARGE'> {}

export type BatchCall = {
  readonly chainId: bigint
  /** Undefined if any account can send it. */
  readonly sender?: string | undefined
  readonly to?: string | undefined
  readonly data: string
  /** Wei. */
  readonly value: bigint
}

type Json = string | number | boolean | null | readonly Json[] | JsonObject
type JsonObject = { readonly [key: string]: Json }

/** Safe hashes an object as its sorted keys in JSON, followed by their values with a comma after each. */
function toHashedText(value: Json | undefined): string {
  if (Array.isArray(value)) return `[${value.map(toHashedText)}]`
  if (value === null || typeof value !== 'object') return JSON.stringify(value)

  const keys = Object.keys(value).toSorted()
  const values = keys.map((key) => `${toHashedText(Reflect.get(value, key))},`)
  return `{${JSON.stringify(keys)}${values.join('')}}`
}

/** Returns the checksum of a batch that has none yet. It leaves out the name, which a user may change. */
export const computeChecksum = (batch: JsonObject & { readonly meta: JsonObject }): string =>
  id(toHashedText({ ...batch, meta: { ...batch.meta, name: null } }))

/** Returns the gas of a call on its own. That is a little more than in a batch, where calls share their fixed costs. */
async function estimateGas(provider: JsonRpcProvider, call: BatchCall): Promise<bigint> {
  try {
    return BigInt(await simulate(provider, 'eth_estimateGas', { ...call, from: call.sender ?? ZeroAddress }))
  } catch {
    // It may need an earlier call of the batch, or ETH that the Safe lacks so far. No payment needs more than a registration.
    return call.value > 0n && call.data !== '0x' ? REGISTRATION_GAS : DEPENDENT_GAS
  }
}

/** @throws SafeBatchError BATCH_TOO_LARGE */
async function assertFits(rpcUrl: string, calls: readonly BatchCall[]): Promise<void> {
  const provider = await connectProvider(rpcUrl)
  const estimates = await readEach(calls, (call) => estimateGas(provider, call)).finally(() => provider.destroy())
  const gas = estimates.reduce((sum, estimate) => sum + estimate, 0n)
  if (gas <= MAX_CALL_GAS) return

  const fitting = (BigInt(calls.length) * MAX_CALL_GAS) / gas
  const problem = `these ${calls.length} calls need about ${gas} gas, and one transaction has room for about ${fitting} of them`
  const advice = 'Omit --safe-batch to send them one by one, or choose fewer if the command has --producer'
  const guess = estimates.includes(REGISTRATION_GAS)
    ? '. If the Safe lacks their ETH, fund it for a closer estimate'
    : ''
  throw new SafeBatchError('BATCH_TOO_LARGE', `${problem}, so no batch was written. ${advice}${guess}`)
}

/** @throws SafeBatchError SEVERAL_SENDERS */
function findSender(calls: readonly BatchCall[]): string | undefined {
  const senders = new Set(calls.flatMap(({ sender }) => (sender === undefined ? [] : getAddress(sender))))
  if (senders.size <= 1) return [...senders][0]

  const problem = `${senders.size} different accounts have to send these calls, but a batch has one sender`
  const advice = 'Choose the producers of one owner, or omit --safe-batch'
  throw new SafeBatchError('SEVERAL_SENDERS', `${problem}, so none was written. ${advice}`)
}

/** Leaves no part of a file behind. */
function createFile(path: string, text: string): void {
  const file = openSync(path, 'wx')

  try {
    writeFileSync(file, text)
  } catch (error) {
    rmSync(path)
    throw Object.assign(Object(error), { path })
  } finally {
    closeSync(file)
  }
}

/**
 * Writes calls into a new file, and says what to do with it. Without calls, it writes nothing.
 * @throws SafeBatchError, or the file system's error.
 */
export async function writeSafeBatch(
  { path, rpcUrl }: { readonly path: string; readonly rpcUrl: string },
  calls: readonly BatchCall[],
): Promise<void> {
  const [first] = calls
  if (first === undefined) return

  const sender = findSender(calls)
  if (calls.length > 1) await assertFits(rpcUrl, calls)

  const batch = {
    version: '1.0',
    chainId: String(first.chainId),
    createdAt: Date.now(),
    meta: { name: 'Open Pools', ...(sender !== undefined && { createdFromSafeAddress: sender }) },
    transactions: calls.map(({ to = '', value, data }) => ({ to: getAddress(to), value: String(value), data })),
  }
  const meta = { ...batch.meta, checksum: computeChecksum(batch) }
  createFile(path, `${JSON.stringify({ ...batch, meta }, null, 2)}\n`)

  const safe = sender === undefined ? 'any Safe' : `the Safe ${sender}`
  printNote(`Wrote ${path}. Import it into the Transaction Builder of ${safe} on chain ${first.chainId}.`)
  printNote('The batch is one transaction, so one failing call reverts all of them.')
}
