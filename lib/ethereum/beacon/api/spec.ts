import type { Hex } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import { describeNotABeaconNode, servesJsonRpc } from '#ethereum/endpoints/kinds.ts'
import { BeaconError, type ChainSpec, type SlotChange } from '#ethereum/ports/beacon.ts'
import { type NodeForks, parseBlobEpochs } from '#ethereum/spec/forks.ts'
import { getData } from './rest.ts'
import { parseSlotSchedule } from './slot-schedule.ts'

const TIMEOUT_MS = 10_000
/** The error codes which show that a server did respond. */
const RESPONSE_ERRORS: ReadonlySet<BeaconError['code']> = new Set(['REFUSED', 'NOT_FOUND', 'MALFORMED'])

/** What distinguishes one chain from another: /eth/v1/beacon/genesis. */
export type Genesis = { readonly time: string; readonly validatorsRoot: string; readonly forkVersion: string }

/**
 * Reads the chain's parameters from a beacon node. Uses no Lodestar module, because the preset follows from the result.
 * @throws BeaconError
 */
export async function loadBeaconSpec(url: string, signal?: AbortSignal): Promise<ChainSpec> {
  const [served, genesis] = await Promise.all([
    getData({ url, path: '/eth/v1/config/spec', timeoutMs: TIMEOUT_MS }, signal),
    loadGenesis({ url, timeoutMs: TIMEOUT_MS }, signal),
  ]).catch(async (error: unknown) => {
    const answered = error instanceof BeaconError && RESPONSE_ERRORS.has(error.code)
    if (answered && (await servesJsonRpc(url)))
      throw new BeaconError('WRONG_ENDPOINT', describeNotABeaconNode(url), {}, { cause: error })
    throw error
  })
  const values = pickScalarValues(served)
  const lengths = parseSlotSchedule(served as Record<string, unknown>)
  return {
    // A chain with a name of its own may use any preset. Mainnet's is the default.
    presetBase: values.PRESET_BASE ?? 'mainnet',
    genesisTimeMs: parsePositive('genesis_time', genesis.time) * 1000,
    genesisValidatorsRoot: toRoot(genesis.validatorsRoot),
    genesisForkVersion: genesis.forkVersion as Hex,
    slotDurationMs: lengths.findLast(({ epoch }) => epoch === 0)?.slotMs ?? parseSlotDurationMs(values),
    slotChanges: filterAfterGenesis(lengths),
    slotsPerEpoch: getRequiredNumber(values, 'SLOTS_PER_EPOCH'),
    epochsPerHistoricalVector: getRequiredNumber(values, 'EPOCHS_PER_HISTORICAL_VECTOR'),
    depositChainId: BigInt(getRequiredNumber(values, 'DEPOSIT_CHAIN_ID')),
    values,
  }
}

const parseSlotDurationMs = (values: Readonly<Record<string, string>>): number =>
  values.SLOT_DURATION_MS === undefined
    ? getRequiredNumber(values, 'SECONDS_PER_SLOT') * 1000
    : getRequiredNumber(values, 'SLOT_DURATION_MS')

const filterAfterGenesis = (lengths: readonly SlotChange[]): readonly SlotChange[] =>
  lengths.filter(({ epoch }) => epoch > 0)

const FORK = /_FORK_(EPOCH|VERSION)$/

/** The part of the spec that can change when a node is upgraded: the epochs of forks and of new slot durations. */
export type Schedule = NodeForks & { readonly slotChanges: readonly SlotChange[] }

/**
 * Reads a node's schedule.
 * @throws BeaconError
 */
export async function loadSchedule(source: { readonly url: string; readonly timeoutMs: number }): Promise<Schedule> {
  const served = await getData({ ...source, path: '/eth/v1/config/spec' })
  const forks = Object.fromEntries(Object.entries(pickScalarValues(served)).filter(([key]) => FORK.test(key)))
  const values = served as Record<string, unknown>
  return { forks, blobEpochs: parseBlobEpochs(values), slotChanges: filterAfterGenesis(parseSlotSchedule(values)) }
}

export async function loadGenesis(
  { url, timeoutMs }: { readonly url: string; readonly timeoutMs: number },
  signal?: AbortSignal,
): Promise<Genesis> {
  const data = pickScalarValues(await getData({ url, path: '/eth/v1/beacon/genesis', timeoutMs }, signal))
  const { genesis_time: time, genesis_validators_root: validatorsRoot, genesis_fork_version: forkVersion } = data

  if (
    time === undefined ||
    !/^0x[0-9a-f]{64}$/i.test(validatorsRoot ?? '') ||
    !/^0x[0-9a-f]{8}$/i.test(forkVersion ?? '')
  ) {
    throw new BeaconError(
      'MALFORMED',
      `expected genesis time, validators root and fork version, got ${JSON.stringify(data)}`,
    )
  }

  return { time, validatorsRoot: String(validatorsRoot).toLowerCase(), forkVersion: String(forkVersion).toLowerCase() }
}

function pickScalarValues(served: unknown): Record<string, string> {
  if (typeof served !== 'object' || served === null) {
    throw new BeaconError('MALFORMED', `expected an object of values, got ${String(served).slice(0, 80)}`)
  }

  const plain = Object.entries(served).filter(([, value]) => typeof value === 'string' || typeof value === 'number')
  return Object.fromEntries(plain.map(([key, value]) => [key, String(value)]))
}

function getRequiredNumber(values: Readonly<Record<string, string>>, key: string): number {
  return parsePositive(key, values[key])
}

function parsePositive(key: string, text: string | undefined): number {
  const value = /^\d+$/.test(text ?? '') ? Number(text) : 0
  // None of these values can be 0, but nodes that are starting up, and proxies, may return 0.
  if (value > 0 && Number.isSafeInteger(value)) return value
  throw new BeaconError('MALFORMED', `expected ${key} as a decimal number above 0, got ${text ?? 'nothing'}`, { key })
}
