import { OpenPoolsError } from '#common/errors.ts'
import { toBlsSignature, toEpoch, toSlot, toValidatorIndex } from '#common/parse.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import type { Random } from '#test/support/simulation/random.ts'

const VALIDATORS = [0, 1, 2, 3].map((index) => toValidatorIndex(index))
const SIGNATURE = toBlsSignature(`0xc0${'00'.repeat(95)}`)

/** Returns every request that an operator sends to a beacon node, for the current slot. */
function createRequests(node: BeaconNode): Readonly<Record<string, () => Promise<unknown>>> {
  const slot = toSlot(Math.max(0, Math.floor((Date.now() - node.spec.genesisTimeMs) / node.spec.slotDurationMs)))
  const epoch = toEpoch(Math.floor(slot / node.spec.slotsPerEpoch))
  return {
    attesterDuties: () => node.getAttesterDuties(epoch, VALIDATORS),
    proposerDuties: () => node.getProposerDuties(epoch),
    syncPeriod: () => node.getSyncPeriod(epoch, VALIDATORS),
    attestationData: () => node.getAttestationData(slot),
    payloadCommitteeDuties: () => node.getPayloadCommitteeDuties(epoch, VALIDATORS),
    payloadStatus: () => node.getPayloadStatus(slot),
    gasLimit: () => node.getGasLimit('head'),
    produceBlock: () => node.produceBlock(slot, SIGNATURE),
    validators: () => node.getValidators(VALIDATORS, 'head'),
    header: () => node.getHeader('head'),
    payloadHash: () => node.getPayloadHash('head'),
    executionPayload: () => node.getExecutionPayload('head'),
    includedAttesters: () => node.getIncludedAttesters('head'),
    includedSyncPositions: () => node.getIncludedSyncPositions('head'),
    contribution: async () => {
      const { duties } = await node.getSyncPeriod(epoch, VALIDATORS)
      const head = await node.getHeader('head')
      const [member] = duties
      return member && head && node.contributions.collect({ ...member, slot }, head.root)
    },
    aggregate: async () => {
      const { duties } = await node.getAttesterDuties(epoch, VALIDATORS)
      const data = await node.getAttestationData(slot)
      const [duty] = duties
      return duty && node.aggregates.collect({ ...duty, slot }, data)
    },
    finality: () => node.getFinality(),
  }
}

/**
 * Sends one request. Returns a description of the fault if it throws an untyped error or returns an impossible value.
 */
async function findFault(ask: () => Promise<unknown>): Promise<string | undefined> {
  try {
    return findInvalidValue(await ask())
  } catch (error) {
    return error instanceof OpenPoolsError ? undefined : `an error without a type: ${String(error)}`
  }
}

/** Finds numbers that are NaN, negative, or rounded. */
function findInvalidValue(value: unknown, path = 'answer'): string | undefined {
  if (typeof value === 'number' && value !== Number.POSITIVE_INFINITY && !(Number.isSafeInteger(value) && value >= 0))
    return `${path} is ${value}`
  if (typeof value === 'bigint' && value < 0n) return `${path} is ${value}`
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined

  for (const [key, each] of Object.entries(value)) {
    const odd = findInvalidValue(each, `${path}.${key}`)
    if (odd !== undefined) return odd
  }

  return undefined
}

/** Sends requests in turn until the deadline. Returns the faults, and the number of requests. */
export async function fuzzBeaconNode(
  node: BeaconNode,
  { random, until }: { readonly random: Random; readonly until: number },
) {
  const faults = new Map<string, string>()
  let requests = 0

  while (Date.now() < until) {
    const [name, ask] = random.pick(Object.entries(createRequests(node)))
    const fault = await findFault(ask)
    if (fault !== undefined) faults.set(name, fault)
    requests++
  }

  return { requests, faults }
}
