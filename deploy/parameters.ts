import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { z } from 'zod'
import { unreadable } from '../ethereum/keys/file-errors.ts'
import { DeployError } from './errors.ts'
import { NETWORKS, type NetworkName } from './networks.ts'

const GWEI = 10n ** 9n
const ETHER = 10n ** 18n

/** An amount in wei, written as a decimal string. */
const wei = (least: bigint, most: bigint) =>
  z
    .string()
    .regex(/^\d{1,30}$/, 'expected wei as a decimal string')
    .transform(BigInt)
    .refine((amount) => amount >= least && amount <= most, `expected ${least} to ${most} wei`)

const whole = (least: number, most: number) => z.int().min(least).max(most).transform(BigInt)

/** Ten years of mainnet. */
const LONGEST = 821_250
const epochs = (least = 1, most = LONGEST) => whole(least, most)

/** One file's content: parameters by their unit. A deployment fixes them for ever. */
const groups = {
  wei: z.strictObject({
    /** The most that a pool is filled with. Ethereum credits a validator for up to 2,048 ETH. */
    poolMax: wei(32n * ETHER, 2_048n * ETHER),
    bond: wei(ETHER, 1_024n * ETHER),
    /** The full price of a fault; smaller faults cost a part of it. */
    seatCharge: wei(GWEI, 1_024n * ETHER),
    /**
     * Idle ETH up to which deposits are taken, whatever the pot's size. A pool is filled from 31
     * free ETH on.
     */
    maxIdle: wei(32n * ETHER, 2_048n * ETHER),
    minDeposit: wei(GWEI, ETHER),
    /** The smallest withdrawal request. */
    minRequest: wei(1n, ETHER),
    /** Paid in at deployment for shares that nobody owns. */
    deadShares: wei(1n, ETHER),
    /** Smallest units of CDT, a year. */
    cdtEmission: wei(0n, 10n ** 9n * ETHER),
  }),
  epochs: z.strictObject({
    joinAge: epochs(),
    fillWait: epochs(),
    countInterval: epochs(),
    releaseTime: epochs(),
    payPeriod: epochs(),
    rotationPeriod: epochs(),
    seatTail: epochs(),
    lostAfter: epochs(),
    seedDelay: epochs(),
    ceremonyDeadline: epochs(),
    /** Members named within this time are replaced together. */
    replaceWait: epochs(),
    /** After a ceremony that failed and named nobody. */
    retryWait: epochs(),
    cdtMinLock: epochs(),
    windDownAfter: epochs(),
    staleAfter: epochs(),
    /** A partial withdrawal stays pending for 256 epochs on mainnet. */
    showTime: epochs(1, 255),
    holdPause: epochs(),
  }),
  /** 10,000 are one. */
  basisPoints: z.strictObject({
    /** The part of gains that is not the stakers'. */
    fee: whole(0, 5_000),
    /** The part of `fee` for producers and upkeep. CDT lockers get the rest. */
    commission: whole(0, 10_000),
    /** The most of `fee` that pays for upkeep. It is taken out of `commission`. */
    maxUpkeep: whole(0, 10_000),
    /** The part of the pot that may lie idle, if that is more than `maxIdle`. */
    maxIdleShare: whole(0, 10_000),
    /**
     * No pool is requested if producers would have more seats than this on average. 10,000 are one
     * seat.
     */
    meanSeats: whole(10_000, 1_000_000),
  }),
  partsPerMillion: z.strictObject({
    /** The most by which the pot grows in an epoch. */
    maxGrowth: whole(1, 10_000),
  }),
  numbers: z.strictObject({
    clusterSize: whole(4, 28),
    minProducers: whole(4, 65_535),
    /** Pools that are being created or wait to be filled, at most. */
    sparePools: whole(1, 1_000),
    /** One more spare pool is allowed for this many pools. */
    poolsPerSpare: whole(1, 65_535),
    /** Pools up to which CDT is shared out as if there were this many. */
    nominalPools: whole(1, 65_535),
  }),
}
const file = z.strictObject(groups)

type Units = z.infer<typeof file>
export type Unit = keyof Units

/**
 * All parameters of the protocol in one list. The unit of each follows from its group in the file:
 * wei, epochs, basis points, parts per million or a plain number.
 */
export type ProtocolParameters = Readonly<
  Units['wei'] & Units['epochs'] & Units['basisPoints'] & Units['partsPerMillion'] & Units['numbers']
>

/** Conditions between parameters, each with its reason. */
const RULES: readonly (readonly [(p: ProtocolParameters) => boolean, string])[] = [
  [(p) => p.poolMax % GWEI === 0n, 'poolMax must be whole gwei: the deposit contract takes nothing smaller'],
  [(p) => p.seatCharge <= p.bond, 'seatCharge must not exceed bond, which pays it'],
  [(p) => p.minProducers >= p.clusterSize, 'minProducers must be at least clusterSize: a cluster has to find its members'],
  [(p) => p.maxUpkeep <= p.commission, 'maxUpkeep must not exceed commission, which pays it'],
  [(p) => p.payPeriod <= p.rotationPeriod, 'payPeriod must not exceed rotationPeriod: a cluster is paid before it changes'],
  [(p) => p.countInterval < p.staleAfter, 'countInterval must be below staleAfter: otherwise deposits stop between counts'],
  [(p) => p.staleAfter < p.windDownAfter, 'staleAfter must be below windDownAfter: the end is the last resort'],
]

/** Each parameter's unit, in the order of the files. */
export const UNITS: ReadonlyMap<keyof ProtocolParameters, Unit> = new Map(
  Object.entries(groups).flatMap(([unit, group]) =>
    Object.keys(group.shape).map((name) => [name as keyof ProtocolParameters, unit as Unit] as const),
  ),
)

/** Slots in an epoch of the mainnet preset, which every public network has. */
const MAINNET_EPOCH = 32n

/**
 * Returns the sets of parameters that suit a chain. The devnet's set lets any seven producers hold
 * all keys, and counts in epochs of seconds. On a public chain that would be a trap.
 */
export function networksOn({ slotsPerEpoch }: { readonly slotsPerEpoch: bigint }): readonly NetworkName[] {
  return NETWORKS.filter((network) => network !== 'devnet' || slotsPerEpoch < MAINNET_EPOCH)
}

/** Reads the parameters that are shipped for a network. */
export function readParameters(network: NetworkName): ProtocolParameters {
  return readParametersFile(fileURLToPath(new URL(`./parameters/${network}.json`, import.meta.url)))
}

/**
 * Reads a file of the same form as those in `deploy/parameters`. Throws a `DeployError` that names
 * the file.
 */
export function readParametersFile(path: string): ProtocolParameters {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (cause) {
    throw new DeployError('BAD_PARAMETERS', unreadable('a file of parameters', path, cause), { path }, { cause })
  }
  let content: unknown
  try {
    content = JSON.parse(text)
  } catch {
    throw refusal(path, ['expected a JSON object like those in deploy/parameters'])
  }
  return parseParameters(content, path)
}

/**
 * Checks the content of a parameter file. Throws a `DeployError` that lists all that is wrong in
 * it.
 */
export function parseParameters(content: unknown, name: string): ProtocolParameters {
  const parsed = file.safeParse(content)
  if (!parsed.success)
    throw refusal(
      name,
      parsed.error.issues.map(({ path, message }) => `${path.join('.') || 'the file'}: ${message}`),
    )
  const { wei, epochs, basisPoints, partsPerMillion, numbers } = parsed.data
  const parameters = { ...wei, ...epochs, ...basisPoints, ...partsPerMillion, ...numbers }
  const broken = RULES.filter(([holds]) => !holds(parameters)).map(([, rule]) => rule)
  if (broken.length > 0) throw refusal(name, broken)
  return parameters
}

function refusal(name: string, reasons: readonly string[]): DeployError {
  return new DeployError('BAD_PARAMETERS', `${name}: ${reasons.join('; ')}`, { reasons })
}
