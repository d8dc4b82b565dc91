import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { BitArray, type Type } from '@chainsafe/ssz'
import * as params from '@lodestar/params'
import { computeDomain, computeSigningRoot as lodestarSigningRoot } from '@lodestar/state-transition'
import { ssz } from '@lodestar/types'
import type { BlsSignature, Epoch, Gwei, Hex, PublicKey, Root, Slot, ValidatorIndex } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { computeSigningRoot } from '#ethereum/spec/signing-roots.ts'
import type { AttestationDataValue } from '#ethereum/spec/validator-messages.ts'
import { attestationData, blockHeader, FORK } from '#test/support/duty-messages.ts'
import { fc } from '#test/support/properties.ts'

type Message = Parameters<typeof computeSigningRoot>[0]
const { ForkSeq } = params
/** The forks whose duties this release does. */
const FORKS = ['electra', 'fulu', 'gloas'] as const
type ForkName = (typeof FORKS)[number]

const createHex = <T extends Hex>(length: number) =>
  fc.uint8Array({ minLength: length, maxLength: length }).map((bytes) => bytesToHex(bytes) as T)
const natural = <T extends number>() => fc.maxSafeNat() as fc.Arbitrary<T>
const root = createHex<Root>(32)
const checkpoint = fc.record({ epoch: natural<Epoch>(), root })

/** Random values for all fields of all messages. */
const VALUES = fc.record({
  slot: natural<Slot>(),
  index: natural<ValidatorIndex>(),
  number: natural(),
  big: fc.bigInt(0n, 2n ** 64n - 1n),
  flags: fc.tuple(fc.boolean(), fc.boolean()),
  roots: fc.tuple(root, root),
  address: createHex(20),
  publicKey: createHex<PublicKey>(48),
  signature: createHex<BlsSignature>(96),
  proof: createHex<BlsSignature>(96),
  bits: fc.array(fc.boolean(), { minLength: 1, maxLength: 2_048, size: 'max' }),
  data: fc.record({
    slot: natural<Slot>(),
    index: fc.constantFrom(0, 1),
    beaconBlockRoot: root,
    source: checkpoint,
    target: checkpoint,
  }),
  fork: fc.record({ version: createHex(4), genesisValidatorsRoot: root }),
})
type Values = typeof VALUES extends fc.Arbitrary<infer T> ? T : never

/** Our message, and Lodestar's type, value and domain type for the same. */
type Pair = {
  readonly ours: Message
  readonly type: Type<unknown>
  readonly value: unknown
  readonly domain: Uint8Array
}
const pair = <V>(ours: Message, type: Type<V>, value: NoInfer<V>, domain: Uint8Array): Pair => ({
  ours,
  type,
  value,
  domain,
})

const computeRoot = <V>(type: Type<V>, value: NoInfer<V>): Root => bytesToHex(type.hashTreeRoot(value)) as Root
const toVector = (bits: readonly boolean[], length: number) =>
  BitArray.fromBoolArray(Array.from({ length }, (_, at) => bits[at] ?? false))
const toData = ({ beaconBlockRoot, source, target, ...data }: AttestationDataValue) => ({
  ...data,
  beaconBlockRoot: hexToBytes(beaconBlockRoot),
  source: { epoch: source.epoch, root: hexToBytes(source.root) },
  target: { epoch: target.epoch, root: hexToBytes(target.root) },
})

function createBlock({ slot, index, roots: [parentRoot, stateRoot], signature }: Values, fork: ForkName) {
  const { BeaconBlock, BeaconBlockBody } = ssz[fork] as typeof ssz.electra
  const body = { ...BeaconBlockBody.defaultValue(), randaoReveal: hexToBytes(signature) }
  const block = {
    slot,
    proposerIndex: index,
    parentRoot: hexToBytes(parentRoot),
    stateRoot: hexToBytes(stateRoot),
    body,
  }
  return {
    BeaconBlock,
    block,
    header: { slot, proposerIndex: index, parentRoot, stateRoot, bodyRoot: computeRoot(BeaconBlockBody, body) },
  }
}

const createBidRequest = (slot: Slot, host: string): Pair =>
  pair(
    { type: 'bid-request', slot, host },
    ssz.gloas.BuilderRequestAuth,
    { data: Buffer.from(host), slot },
    params.DOMAIN_BUILDER_REQUEST_AUTH,
  )

/** The compiler asks for a line when a type is added. A line gives nothing in forks without its type. */
const PAIRS: { readonly [T in Message['type']]: (values: Values, fork: ForkName) => Pair | undefined } = {
  attestation: ({ data }) =>
    pair({ type: 'attestation', data }, ssz.phase0.AttestationData, toData(data), params.DOMAIN_BEACON_ATTESTER),
  block(values, fork) {
    const { BeaconBlock, block, header } = createBlock(values, fork)
    return pair({ type: 'block', header }, BeaconBlock, block, params.DOMAIN_BEACON_PROPOSER)
  },
  randao: ({ number }) => pair({ type: 'randao', epoch: number as Epoch }, ssz.Epoch, number, params.DOMAIN_RANDAO),
  selection: ({ slot }) => pair({ type: 'selection', slot }, ssz.Slot, slot, params.DOMAIN_SELECTION_PROOF),
  aggregate({ index, data, bits, signature, proof }, fork) {
    const isProgressive = ForkSeq[fork] >= ForkSeq.gloas
    const { AggregateAndProof, AggregationBits } = (isProgressive ? ssz.gloas : ssz.electra) as typeof ssz.electra
    const aggregationBits = BitArray.fromBoolArray(bits)
    const committeeBits = toVector(bits, params.MAX_COMMITTEES_PER_SLOT)
    const roots = {
      aggregationBitsRoot: computeRoot(AggregationBits, aggregationBits),
      committeeBits: bytesToHex(committeeBits.uint8Array),
    }
    const aggregate = { aggregationBits, data: toData(data), signature: hexToBytes(signature), committeeBits }
    return pair(
      {
        type: 'aggregate',
        aggregatorIndex: index,
        aggregate: { ...roots, data, signature, isProgressive },
        selectionProof: proof,
      },
      AggregateAndProof,
      { aggregatorIndex: index, aggregate, selectionProof: hexToBytes(proof) },
      params.DOMAIN_AGGREGATE_AND_PROOF,
    )
  },
  'sync-message': ({ slot, roots: [head] }) =>
    pair({ type: 'sync-message', slot, head }, ssz.Root, hexToBytes(head), params.DOMAIN_SYNC_COMMITTEE),
  'sync-selection'({ slot, number: subcommitteeIndex }) {
    const value = { slot, subcommitteeIndex }
    const domain = params.DOMAIN_SYNC_COMMITTEE_SELECTION_PROOF
    return pair({ type: 'sync-selection', ...value }, ssz.altair.SyncAggregatorSelectionData, value, domain)
  },
  'sync-contribution'({ slot, index, number: subcommitteeIndex, roots: [head], bits, signature, proof }) {
    const aggregationBits = toVector(bits, params.SYNC_COMMITTEE_SUBNET_SIZE)
    const ours = {
      slot,
      beaconBlockRoot: head,
      subcommitteeIndex,
      aggregationBits: bytesToHex(aggregationBits.uint8Array),
      signature,
    }
    const contribution = {
      slot,
      beaconBlockRoot: hexToBytes(head),
      subcommitteeIndex,
      aggregationBits,
      signature: hexToBytes(signature),
    }
    return pair(
      { type: 'sync-contribution', aggregatorIndex: index, contribution: ours, selectionProof: proof },
      ssz.altair.ContributionAndProof,
      { aggregatorIndex: index, contribution, selectionProof: hexToBytes(proof) },
      params.DOMAIN_CONTRIBUTION_AND_PROOF,
    )
  },
  payload(values, fork) {
    if (ForkSeq[fork] < ForkSeq.gloas) return undefined

    const { ExecutionPayload, ExecutionRequests, ExecutionPayloadEnvelope } = ssz.gloas
    const { BeaconBlock, block, header } = createBlock(values, fork)
    const payload = { ...ExecutionPayload.defaultValue(), feeRecipient: hexToBytes(values.address) }
    const builderExits = [{ sourceAddress: hexToBytes(values.address), pubkey: hexToBytes(values.publicKey) }]
    const executionRequests = { ...ExecutionRequests.defaultValue(), builderExits }
    const envelope = {
      payloadRoot: computeRoot(ExecutionPayload, payload),
      requestsRoot: computeRoot(ExecutionRequests, executionRequests),
    }
    const roots = { beaconBlockRoot: BeaconBlock.hashTreeRoot(block), parentBeaconBlockRoot: block.parentRoot }
    const value = { payload, executionRequests, builderIndex: params.BUILDER_INDEX_SELF_BUILD, ...roots }
    return pair({ type: 'payload', header, envelope }, ExecutionPayloadEnvelope, value, params.DOMAIN_BEACON_BUILDER)
  },
  'payload-attestation'({ slot, roots: [head], flags: [payloadPresent, blobDataAvailable] }, fork) {
    if (ForkSeq[fork] < ForkSeq.gloas) return undefined

    const status = { beaconBlockRoot: head, slot, payloadPresent, blobDataAvailable }
    const value = { ...status, beaconBlockRoot: hexToBytes(head) }
    return pair(
      { type: 'payload-attestation', status },
      ssz.gloas.PayloadAttestationData,
      value,
      params.DOMAIN_PTC_ATTESTER,
    )
  },
  preferences({ slot, index: validatorIndex, roots: [dependentRoot], address, big }, fork) {
    if (ForkSeq[fork] < ForkSeq.gloas) return undefined

    const bytes = { dependentRoot: hexToBytes(dependentRoot), feeRecipient: hexToBytes(address) }
    return pair(
      {
        type: 'preferences',
        preferences: { dependentRoot, slot, validatorIndex, feeRecipient: address, gasLimit: big },
      },
      ssz.gloas.ProposerPreferences,
      { ...bytes, proposalSlot: slot, validatorIndex, targetGasLimit: big },
      params.DOMAIN_PROPOSER_PREFERENCES,
    )
  },
  'bid-request': ({ slot }) => createBidRequest(slot, 'relay.example'),
  deposit: ({ publicKey, roots: [credentials], number: amount }) =>
    pair(
      { type: 'deposit', publicKey, withdrawalCredentials: credentials, amount: BigInt(amount) as Gwei },
      ssz.phase0.DepositMessage,
      { pubkey: hexToBytes(publicKey), withdrawalCredentials: hexToBytes(credentials), amount },
      params.DOMAIN_DEPOSIT,
    ),
}

describe('signing roots', () => {
  for (const [name, createPair] of Object.entries(PAIRS)) {
    it(`are those of Lodestar in each fork: ${name}`, () => {
      let compared = 0

      const agrees = (values: Values): void => {
        const { version, genesisValidatorsRoot } = values.fork

        for (const { ours, type, value, domain } of FORKS.flatMap((fork) => createPair(values, fork) ?? [])) {
          const expected = lodestarSigningRoot(
            type,
            value,
            computeDomain(domain, hexToBytes(version), hexToBytes(genesisValidatorsRoot)),
          )
          assert.equal(computeSigningRoot(ours, values.fork), bytesToHex(expected))

          compared++
        }
      }

      fc.assert(fc.property(VALUES, agrees), { numRuns: 20 })
      assert.ok(compared >= 20)
    })
  }

  it('are those of Lodestar for a builder’s host of any length', () => {
    for (let length = 1; length <= 253; length++) {
      const { ours, type, value, domain } = createBidRequest(7 as Slot, 'a-1.'.repeat(64).slice(0, length))
      const fullDomain = computeDomain(domain, hexToBytes(FORK.version), hexToBytes(FORK.genesisValidatorsRoot))

      assert.equal(computeSigningRoot(ours, FORK), bytesToHex(lodestarSigningRoot(type, value, fullDomain)))
    }
  })

  it('cannot be computed for a host that is no plain name', () => {
    for (const host of ['', 'a'.repeat(254), 'Relay.example', 'a\n', '[::1]', 'a:1', 'é', ['a'], undefined])
      assert.throws(() => computeSigningRoot({ type: 'bid-request', slot: 7, host } as never, FORK), {
        code: 'NOT_A_MESSAGE',
      })
  })

  it('cannot be computed for another message type, or for a value that does not fit its field', () => {
    for (const type of ['exit', 'voluntary-exit', 'constructor', '__proto__', undefined]) {
      assert.throws(() => computeSigningRoot({ type, epoch: 1, validatorIndex: 1 } as never, FORK), {
        code: 'NOT_A_MESSAGE',
      })
    }

    for (const slot of [-1, 0.5, 2 ** 53, Number.NaN, '5', null, 2n ** 64n]) {
      assert.throws(() => computeSigningRoot({ type: 'block', header: blockHeader(slot as number) }, FORK), {
        code: 'NOT_AN_ID',
      })
    }

    // Longer bytes must not reach into the next field, or into the domain type.
    for (const bad of ['0x', `0x${'00'.repeat(33)}`, `0x${'0g'.repeat(32)}`, `00${'00'.repeat(32)}`, 7] as Root[]) {
      const data = { ...attestationData(1, 2), beaconBlockRoot: bad }
      assert.throws(() => computeSigningRoot({ type: 'attestation', data }, FORK), { code: 'NOT_HEX' })
      assert.throws(() => computeSigningRoot({ type: 'randao', epoch: 1 as Epoch }, { ...FORK, version: bad }), {
        code: 'NOT_HEX',
      })
    }
  })
})
