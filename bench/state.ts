import { toPublicKey, toValidatorIndex } from '#common/parse.ts'
import { DEPOSIT_BYTES } from '#ethereum/proofs/pending-deposits.ts'
import { openState } from '#ethereum/proofs/provable-state.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { ssz } from '#ethereum/ssz.ts'
import { type BenchResult, figure } from './support/figures.ts'

const VALIDATOR_BYTES = 121

/** Returns a key that no validator of the state has. */
function createPendingKey(position: number): Buffer {
  const key = Buffer.alloc(48, 9)
  key.writeUInt32BE(position, 44)
  return key
}

function encodeQueue(deposits: number): Uint8Array {
  const queue = new Uint8Array(deposits * DEPOSIT_BYTES)
  for (let i = 0; i < deposits; i++) queue.set(createPendingKey(i), i * DEPOSIT_BYTES)
  return queue
}

/** Returns the SSZ of a Fulu state of this size, made without a tree of objects. */
function createStateBytes(validators: number, deposits = 0): Uint8Array {
  const type = ssz.fulu.BeaconState
  const emptyState = type.serialize(type.defaultValue())
  const ranges = type.getFieldRanges(
    new DataView(emptyState.buffer, emptyState.byteOffset, emptyState.byteLength),
    0,
    emptyState.byteLength,
  )
  const record = ssz.phase0.Validator.serialize({
    pubkey: new Uint8Array(48).fill(7),
    withdrawalCredentials: new Uint8Array(32).fill(2),
    effectiveBalance: 32e9,
    slashed: false,
    activationEligibilityEpoch: 1,
    activationEpoch: 2,
    exitEpoch: Number.POSITIVE_INFINITY,
    withdrawableEpoch: Number.POSITIVE_INFINITY,
  })
  const lists: Readonly<Record<string, Uint8Array>> = {
    validators: new Uint8Array(validators * VALIDATOR_BYTES),
    pendingDeposits: encodeQueue(deposits),
    balances: new Uint8Array(validators * 8).fill(1),
    inactivityScores: new Uint8Array(validators * 8),
    previousEpochParticipation: new Uint8Array(validators).fill(7),
    currentEpochParticipation: new Uint8Array(validators).fill(7),
  }

  // The first four bytes of each public key are the validator's index, which makes the keys unique.
  for (let i = 0; i < validators; i++) {
    lists.validators?.set(record, i * VALIDATOR_BYTES)
    new DataView(lists.validators?.buffer ?? new ArrayBuffer()).setUint32(i * VALIDATOR_BYTES, i)
  }

  const fields = Object.entries(type.fields).map(([name, { fixedSize }], i) => {
    const range = ranges[i] ?? { start: 0, end: 0 }
    return { fixedSize, content: lists[name] ?? emptyState.subarray(range.start, range.end) }
  })
  const fixedPartSize = fields.reduce((sum, { fixedSize }) => sum + (fixedSize ?? 4), 0)
  const size = fields.reduce(
    (sum, { fixedSize, content }) => sum + (fixedSize === null ? content.length : 0),
    fixedPartSize,
  )
  const bytes = new Uint8Array(size)
  let fixedOffset = 0
  let offset = fixedPartSize

  for (const { fixedSize, content } of fields) {
    if (fixedSize === null) {
      new DataView(bytes.buffer).setUint32(fixedOffset, offset, true)
      bytes.set(content, offset)
      offset += content.length
      fixedOffset += 4
    } else {
      bytes.set(content, fixedOffset)
      fixedOffset += fixedSize
    }
  }

  return bytes
}

/** Opens a state of mainnet's size and proves balances and pending deposits, as a balance proof does. */
export async function benchState({
  validators = 2_100_000,
  pools = 300,
  deposits = 100_000,
  waiting = 200,
} = {}): Promise<BenchResult> {
  const bytes = createStateBytes(validators, deposits)
  const start = process.cpuUsage()
  const state = openState({ fork: 'fulu', bytes, slotsPerEpoch: 32 })
  const opened = process.cpuUsage(start)
  state.proveBalances(Array.from({ length: pools }, (_, i) => toValidatorIndex(Math.floor((i * validators) / pools))))

  const proven = process.cpuUsage(start)
  const positions = Array.from({ length: waiting }, (_, i) => {
    const publicKey = toPublicKey(bytesToHex(createPendingKey(Math.floor((i * deposits) / waiting))))
    // A prover first looks for a validator. It finds none here, but the search belongs to the cost.
    return (
      state.findValidatorIndex(publicKey) ??
      state.findDepositPosition({ publicKey, withdrawalCredentials: `0x${'00'.repeat(32)}`, amount: 0n }) ??
      -1
    )
  })
  state.provePendingDeposits(positions)

  const queued = process.cpuUsage(start)
  const toMs = ({ user, system }: NodeJS.CpuUsage) => (user + system) / 1e3
  return {
    name: 'state',
    title: `Beacon state of ${validators.toLocaleString('en-US')} validators (${Math.round(bytes.length / 1e6)} MB), opened for a balance proof of ${pools} pools`,
    figures: [
      figure('CPU to open it', [toMs(opened)], 'ms'),
      figure('CPU to prove the balances', [toMs(proven) - toMs(opened)], 'ms'),
      figure(`CPU to find and prove ${waiting} pending deposits`, [toMs(queued) - toMs(proven)], 'ms'),
    ],
    notes: [`at most ${Math.round(process.resourceUsage().maxRSS / 1_024)} MB in use, including the generated state`],
  }
}
