import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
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

/** How many entries a state's long lists have. Only Heze has key registrations. */
type StateSize = {
  readonly fork: 'fulu' | 'heze'
  readonly validators: number
  readonly deposits: number
  readonly registrations: number
}

const POOLS = 300
/** Pools whose deposits wait in the queue. */
const WAITING = 200

/** Mainnet with a long entry queue, and a later mainnet whose active validators have registered keys (EIP-8483). */
export const STATE_SIZES: readonly StateSize[] = [
  { fork: 'fulu', validators: 2_100_000, deposits: 100_000, registrations: 0 },
  { fork: 'heze', validators: 2_400_000, deposits: WAITING, registrations: 900_000 },
]

/** The content of a field, which is written straight into the state. A copy would count toward the peak memory. */
type Content = { readonly length: number; readonly write: (target: Buffer) => void }

const repeat = (count: number, record: Uint8Array): Content => ({
  length: count * record.length,
  write: (target) => target.fill(record),
})

function createValidators(count: number): Content {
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
  return {
    length: count * VALIDATOR_BYTES,
    write(target) {
      target.fill(record)
      // The first four bytes of each public key are the validator's index, which makes the keys unique.
      for (let i = 0; i < count; i++) target.writeUInt32BE(i, i * VALIDATOR_BYTES)
    },
  }
}

const createQueue = (count: number): Content => ({
  length: count * DEPOSIT_BYTES,
  write(target) {
    for (let i = 0; i < count; i++) target.set(createPendingKey(i), i * DEPOSIT_BYTES)
  },
})

/** Returns the SSZ of a state of this size, made without a tree of objects. */
function createStateBytes({ fork, validators, deposits, registrations }: StateSize): Uint8Array {
  const type = ssz[fork].BeaconState as unknown as typeof ssz.fulu.BeaconState
  const emptyState = type.serialize(type.defaultValue())
  const ranges = type.getFieldRanges(
    new DataView(emptyState.buffer, emptyState.byteOffset, emptyState.byteLength),
    0,
    emptyState.byteLength,
  )
  const lists: Readonly<Record<string, Content>> = {
    validators: createValidators(validators),
    pendingDeposits: createQueue(deposits),
    balances: repeat(validators, new Uint8Array(8).fill(1)),
    inactivityScores: repeat(validators, new Uint8Array(8)),
    previousEpochParticipation: repeat(validators, Uint8Array.of(7)),
    currentEpochParticipation: repeat(validators, Uint8Array.of(7)),
    validatorPqRegistrations: repeat(registrations, new Uint8Array(ssz.heze.ValidatorPQRegistration.minSize).fill(3)),
  }

  const fields = Object.entries(type.fields).map(([name, { fixedSize }], i) => {
    const { start, end } = ranges[i] ?? { start: 0, end: 0 }
    const empty: Content = { length: end - start, write: (target) => target.set(emptyState.subarray(start, end)) }
    return { fixedSize, content: lists[name] ?? empty }
  })
  const fixedPartSize = fields.reduce((sum, { fixedSize }) => sum + (fixedSize ?? 4), 0)
  const size = fields.reduce(
    (sum, { fixedSize, content }) => sum + (fixedSize === null ? content.length : 0),
    fixedPartSize,
  )
  const bytes = Buffer.alloc(size)
  let fixedOffset = 0
  let offset = fixedPartSize

  for (const { fixedSize, content } of fields) {
    if (fixedSize === null) {
      bytes.writeUInt32LE(offset, fixedOffset)
      content.write(bytes.subarray(offset, offset + content.length))
      offset += content.length
      fixedOffset += 4
    } else {
      content.write(bytes.subarray(fixedOffset, fixedOffset + fixedSize))
      fixedOffset += fixedSize
    }
  }

  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** Opens a state and proves balances and pending deposits, as a balance proof does. */
function measure(size: StateSize): BenchResult {
  const { fork, validators, deposits, registrations } = size
  const bytes = createStateBytes(size)
  const start = process.cpuUsage()
  const state = openState({ fork, bytes, slotsPerEpoch: 32 })
  const opened = process.cpuUsage(start)
  state.proveBalances(Array.from({ length: POOLS }, (_, i) => toValidatorIndex(Math.floor((i * validators) / POOLS))))

  const proven = process.cpuUsage(start)
  const positions = Array.from({ length: WAITING }, (_, i) => {
    const publicKey = toPublicKey(bytesToHex(createPendingKey(Math.floor((i * deposits) / WAITING))))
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
    title: `Beacon state of ${fork} with ${validators.toLocaleString('en-US')} validators and ${registrations.toLocaleString('en-US')} key registrations (${Math.round(bytes.length / 1e6)} MB), opened for a balance proof of ${POOLS} pools`,
    figures: [
      figure('CPU to open it', [toMs(opened)], 'ms'),
      figure('CPU to prove the balances', [toMs(proven) - toMs(opened)], 'ms'),
      figure(`CPU to find and prove ${WAITING} pending deposits`, [toMs(queued) - toMs(proven)], 'ms'),
    ],
    notes: [`at most ${Math.round(process.resourceUsage().maxRSS / 1_024)} MB in use, including the generated state`],
  }
}

/** Measures a state in a process of its own, because the peak memory of a process includes all its earlier work. */
export async function benchState(size: StateSize): Promise<BenchResult> {
  const { stdout } = await promisify(execFile)(process.execPath, [import.meta.filename, JSON.stringify(size)])
  return JSON.parse(stdout) as BenchResult
}

if (import.meta.main) console.log(JSON.stringify(measure(JSON.parse(process.argv[2] ?? '') as StateSize)))
