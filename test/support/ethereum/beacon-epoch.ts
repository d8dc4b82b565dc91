import { getBytes } from 'ethers'
import { blst } from '#operator/protocol/bls/backend.ts'
import { depositSigningRoot } from '../contracts/deposits.ts'
import { type BeaconRules, DAY, GWEI_PER_ETH as ETH, getEpochLength, NEVER } from './beacon-rules.ts'

// The data of the simulated beacon chain, and the consensus spec's process_epoch (Electra, Gloas). Amounts are in gwei.

export const MIN_ACTIVATION_BALANCE = 32 * ETH
const EJECTION_BALANCE = 16 * ETH
const MAX_PENDING_DEPOSITS_PER_EPOCH = 16
const MIN_EPOCHS_TO_INACTIVITY_PENALTY = 4
/** The weights of the source and the target, which a missed attestation costs, among all weights. */
const MISSED_PART = 40 / 64

export type Validator = {
  readonly index: number
  readonly publicKey: string
  readonly withdrawalCredentials: string
  balance: number
  effectiveBalance: number
  /** Epochs, or NEVER. */
  eligible: number
  active: number
  exit: number
  withdrawable: number
  isSlashed: boolean
  /** A test sets this. The validator then misses all its duties. */
  isOffline: boolean
  inactivityScore: number
  /** All rewards and all penalties so far. */
  earned: number
  lost: number
}
/** A deposit without a signature counts as well signed. */
export type Deposit = {
  readonly publicKey: string
  readonly withdrawalCredentials: string
  readonly amount: number
  readonly signature?: string
}
export type PendingDeposit = Deposit & { readonly slot: number }
/** A number of entries of 32 ETH in a row, each for a new validator. */
type StrangersDeposits = { readonly strangers: number; readonly slot: number }
export type PendingPartial = { readonly publicKey: string; readonly amount: number; readonly withdrawable: number }

export type ChainState = {
  rules: BeaconRules
  slot: number
  finalizedEpoch: number
  isFinalityStalled: boolean
  registryLength: number
  /** By key. Strangers' validators are only a part of `registryLength`. */
  readonly validators: Map<string, Validator>
  readonly deposits: (PendingDeposit | StrangersDeposits)[]
  /** The sum of `deposits`. */
  queued: number
  depositBalanceToConsume: number
  earliestExitEpoch: number
  exitBalanceToConsume: number
  readonly partials: PendingPartial[]
  readonly slashings: { readonly epoch: number; readonly amount: number }[]
}

export const getEpoch = ({ slot, rules }: ChainState): number => Math.floor(slot / rules.preset.slotsPerEpoch)
export const isActive = ({ active, exit }: Validator, epoch: number): boolean => active <= epoch && epoch < exit
export const isCompounding = ({ withdrawalCredentials }: Deposit | Validator): boolean =>
  withdrawalCredentials.startsWith('0x02')
export const maxEffectiveBalance = (owned: Deposit | Validator): number =>
  isCompounding(owned) ? 2_048 * ETH : MIN_ACTIVATION_BALANCE
const computeEffectiveBalance = (owned: Deposit | Validator, balance: number) =>
  Math.min(balance - (balance % ETH), maxEffectiveBalance(owned))

export function lose(validator: Validator, amount: number): void {
  const lost = Math.min(Math.floor(amount), validator.balance)
  validator.balance -= lost
  validator.lost += lost
}

/** The spec's compute_exit_epoch_and_update_churn. */
export function computeExitEpoch(state: ChainState, amount: number): number {
  const epoch = getEpoch(state)
  const churn = Math.floor(state.rules.exitChurn * getEpochLength(state.rules, epoch).part)
  const earliest = epoch + 1 + state.rules.seedLookahead
  if (state.earliestExitEpoch < earliest)
    Object.assign(state, { earliestExitEpoch: earliest, exitBalanceToConsume: churn })

  const more = Math.max(0, Math.ceil((amount - state.exitBalanceToConsume) / churn))
  state.earliestExitEpoch += more
  state.exitBalanceToConsume += more * churn - amount
  return state.earliestExitEpoch
}

/** The spec's initiate_validator_exit. */
export function initiateExit(state: ChainState, validator: Validator): void {
  if (validator.exit !== NEVER) return
  validator.exit = computeExitEpoch(state, validator.effectiveBalance)
  validator.withdrawable = validator.exit + state.rules.withdrawabilityDelay
}

/** Lets strangers deposit and exit until both queues are as long as the rules say. */
export function fillQueues(state: ChainState): void {
  const { rules } = state
  const epoch = getEpoch(state)
  const { seconds, part } = getEpochLength(rules, epoch)
  const target = ((rules.entryQueueDays * DAY) / seconds) * rules.depositChurn * part
  const strangers = Math.ceil((target - state.queued) / MIN_ACTIVATION_BALANCE)

  if (strangers > 0) {
    state.deposits.push({ strangers, slot: state.slot })
    state.queued += strangers * MIN_ACTIVATION_BALANCE
  }

  const lastTaken = epoch + rules.seedLookahead + Math.ceil((rules.exitQueueDays * DAY) / seconds)
  if (state.earliestExitEpoch <= lastTaken)
    Object.assign(state, { earliestExitEpoch: lastTaken, exitBalanceToConsume: 0 })
}

/** Ends the state's epoch. */
export function processEpoch(state: ChainState): void {
  const { rules, validators } = state
  const epoch = getEpoch(state)
  if (!state.isFinalityStalled) state.finalizedEpoch = Math.max(state.finalizedEpoch, epoch + 1 - rules.finalityLag)

  const isLeaking = epoch - 1 - state.finalizedEpoch > MIN_EPOCHS_TO_INACTIVITY_PENALTY
  const rate = (rules.reward * getEpochLength(rules, epoch).part) / 1e6
  const due: Validator[] = []

  for (const validator of validators.values()) {
    if (isActive(validator, epoch) || (validator.isSlashed && epoch < validator.withdrawable))
      reward(validator, rate, isLeaking)
    updateRecord(state, validator, epoch)
    if (validator.isSlashed && epoch + rules.epochsPerSlashingsVector / 2 === validator.withdrawable)
      due.push(validator)
  }

  if (due.length > 0) processSlashings(state, due)
  joinStrangers(state)
  processPendingDeposits(state)

  for (const validator of validators.values()) {
    const { balance, effectiveBalance } = validator
    if (balance + ETH / 4 < effectiveBalance || effectiveBalance + 1.25 * ETH < balance)
      validator.effectiveBalance = computeEffectiveBalance(validator, balance)
  }
}

/** Pays for an epoch's duties, or punishes. Nobody earns while the chain leaks. */
function reward(validator: Validator, rate: number, isLeaking: boolean): void {
  const isAbsent = validator.isOffline || validator.isSlashed
  validator.inactivityScore = Math.max(0, validator.inactivityScore + (isAbsent ? 4 : -1) - (isLeaking ? 0 : 16))

  if (isAbsent)
    lose(validator, validator.effectiveBalance * (rate * MISSED_PART + validator.inactivityScore / 4 / 2 ** 24))
  else if (!isLeaking) {
    const gain = Math.floor(validator.effectiveBalance * rate)
    validator.balance += gain
    validator.earned += gain
  }
}

/** The spec's process_registry_updates, for one validator. */
function updateRecord(state: ChainState, validator: Validator, epoch: number): void {
  if (validator.eligible === NEVER && validator.effectiveBalance >= MIN_ACTIVATION_BALANCE)
    validator.eligible = epoch + 1
  else if (isActive(validator, epoch) && validator.effectiveBalance <= EJECTION_BALANCE) initiateExit(state, validator)
  else if (validator.active === NEVER && validator.eligible <= state.finalizedEpoch)
    validator.active = epoch + 1 + state.rules.seedLookahead
}

/** The correlated penalty: the more was slashed at about the same time, the more each loses. */
function processSlashings(state: ChainState, due: readonly Validator[]): void {
  const epoch = getEpoch(state)
  const recent = state.slashings.filter((slashing) => slashing.epoch > epoch - state.rules.epochsPerSlashingsVector)
  const slashed = recent.reduce((sum, { amount }) => sum + amount, 0)
  const active = [...state.validators.values()].filter((validator) => isActive(validator, epoch))
  const total = Math.max(
    ETH,
    state.rules.strangersStake + active.reduce((sum, { effectiveBalance }) => sum + effectiveBalance, 0),
  )
  const perEth = Math.floor(Math.min(3 * slashed, total) / Math.floor(total / ETH))
  for (const validator of due) lose(validator, perEth * (validator.effectiveBalance / ETH))
}

/** Joins the newest entries of strangers that are final, as their slots matter no more. A queue of 51 days would have 11,000 entries. */
function joinStrangers({ deposits, finalizedEpoch, rules }: ChainState): void {
  const isFinal = ({ slot }: { readonly slot: number }) => slot <= finalizedEpoch * rules.preset.slotsPerEpoch

  for (let at = deposits.findLastIndex(isFinal); at > 0; at--) {
    const before = deposits[at - 1]
    const entry = deposits[at]
    if (before === undefined || entry === undefined || !('strangers' in before && 'strangers' in entry)) return
    deposits.splice(at - 1, 2, { strangers: before.strangers + entry.strangers, slot: entry.slot })
  }
}

/** A deposit to an exiting validator goes to the back of the queue, until the validator is withdrawable. */
function processPendingDeposits(state: ChainState): void {
  const { rules, deposits } = state
  const epoch = getEpoch(state)
  let available = state.depositBalanceToConsume + Math.floor(rules.depositChurn * getEpochLength(rules, epoch).part)
  state.depositBalanceToConsume = 0

  const postponed: PendingDeposit[] = []

  for (let taken = 0; taken < MAX_PENDING_DEPOSITS_PER_EPOCH; taken++) {
    const [first] = deposits
    if (first === undefined || first.slot > state.finalizedEpoch * rules.preset.slotsPerEpoch) break

    const amount = 'strangers' in first ? MIN_ACTIVATION_BALANCE : first.amount
    const { exit = NEVER, withdrawable = NEVER } =
      ('strangers' in first ? undefined : state.validators.get(first.publicKey)) ?? {}

    if (exit === NEVER) {
      if (amount > available) {
        state.depositBalanceToConsume = available
        break
      }

      available -= amount
    }

    if ('strangers' in first && first.strangers > 1) deposits[0] = { strangers: first.strangers - 1, slot: first.slot }
    else deposits.shift()
    if ('strangers' in first) state.registryLength++
    else if (exit === NEVER || withdrawable <= epoch) applyDeposit(state, first)
    else postponed.push(first)
    state.queued -= amount
  }

  for (const deposit of postponed) enqueue(state, deposit)
}

export function enqueue(state: ChainState, deposit: PendingDeposit): void {
  state.deposits.push(deposit)
  state.queued += deposit.amount
}

/** Only a key's first deposit decides its credentials, and only its signature is checked. */
function applyDeposit(state: ChainState, deposit: Deposit): void {
  const { publicKey, withdrawalCredentials, amount } = deposit
  const known = state.validators.get(publicKey)

  if (known !== undefined) known.balance += amount
  else if (isSigned(deposit, state.rules.genesisForkVersion)) {
    state.validators.set(publicKey, {
      index: state.registryLength++,
      publicKey,
      withdrawalCredentials,
      balance: amount,
      effectiveBalance: computeEffectiveBalance(deposit, amount),
      eligible: NEVER,
      active: NEVER,
      exit: NEVER,
      withdrawable: NEVER,
      isSlashed: false,
      isOffline: false,
      inactivityScore: 0,
      earned: 0,
      lost: 0,
    })
  }
}

function isSigned(
  { publicKey, withdrawalCredentials, amount, signature }: Deposit,
  genesisForkVersion: string | undefined,
): boolean {
  if (signature === undefined || genesisForkVersion === undefined) return true

  const root = depositSigningRoot({
    publicKey,
    credentials: withdrawalCredentials,
    gwei: BigInt(amount),
    genesisForkVersion,
  })

  try {
    return blst.verify(
      root,
      blst.PublicKey.fromBytes(getBytes(publicKey), true),
      blst.Signature.fromBytes(getBytes(signature), true),
    )
  } catch {
    return false
  }
}
