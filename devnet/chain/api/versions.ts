import { type Endpoints, routes } from '@lodestar/api'
import { ApiError } from '@lodestar/api/server'
import type { BeaconConfig } from '@lodestar/config'
import type { FastifyRequest } from 'fastify'

type Operations = Endpoints['beacon'] & Endpoints['validator']
type Parser = (request: FastifyRequest) => never

/** The slots that a request is about, for each operation whose `Eth-Consensus-Version` header depends on them. */
const SLOTS: { readonly [Name in keyof Operations]?: (args: Operations[Name]['args']) => readonly number[] } = {
  produceBlockV4: ({ slot }) => [slot],
  publishBlockV2: ({ signedBlockContents }) => [signedBlockContents.signedBlock.message.slot],
  publishExecutionPayloadEnvelope: ({ signedEnvelopeOrContents: signed }) => [
    ('message' in signed ? signed : signed.signedExecutionPayloadEnvelope).message.payload.slotNumber,
  ],
  submitPoolAttestationsV2: ({ signedAttestations }) => signedAttestations.map(({ data }) => data.slot),
  publishAggregateAndProofsV2: ({ signedAggregateAndProofs }) =>
    signedAggregateAndProofs.map(({ message }) => message.aggregate.data.slot),
  submitPayloadAttestationMessages: ({ payloadAttestationMessages }) =>
    payloadAttestationMessages.map(({ data }) => data.slot),
  submitProposerPreferences: ({ signedProposerPreferences }) =>
    signedProposerPreferences.map(({ message }) => message.proposalSlot),
}

/**
 * Returns a check that throws ApiError 400 if a request's `Eth-Consensus-Version` header does not name the fork of its
 * slot. Lodestar's routes use that header only to choose a type, so they accept any fork with the same encoding.
 */
export function createVersionCheck(config: BeaconConfig): (request: FastifyRequest) => void {
  const definitions = { ...routes.beacon.getDefinitions(config), ...routes.validator.getDefinitions(config) }

  // A route does not pass the header on to its method, so the body is parsed here too.
  const listSlots = (request: FastifyRequest): readonly number[] => {
    const { operationId } = request.routeOptions.schema as { readonly operationId: keyof Operations }
    const { parseReqJson, parseReqSsz } = definitions[operationId].req as unknown as Record<string, Parser>
    const parse = request.body instanceof Uint8Array ? parseReqSsz : parseReqJson
    return (parse && SLOTS[operationId]?.(parse(request))) ?? []
  }

  return (request) => {
    const version = request.headers['eth-consensus-version']
    if (typeof version !== 'string') return

    let slots: readonly number[]

    try {
      slots = listSlots(request)
    } catch {
      // The route refuses a malformed request itself.
      return
    }

    for (const slot of slots) {
      const fork = config.getForkName(slot)
      if (version.toLowerCase() !== fork)
        throw new ApiError(400, `Eth-Consensus-Version is ${version}, but slot ${slot} is in the fork ${fork}`)
    }
  }
}
