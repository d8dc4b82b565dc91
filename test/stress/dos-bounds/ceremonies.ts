import assert from 'node:assert/strict'
import type { Epoch, MemberIndex, ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { getQbftInstance } from '#operator/ceremonies/agreement.ts'
import { prepareAgreement } from '#operator/ceremonies/choice.ts'
import { Progress } from '#operator/ceremonies/progress.ts'
import { publish } from '#operator/ceremonies/publish.ts'
import { Session } from '#operator/ceremonies/session.ts'
import type { CeremonyPorts } from '#operator/ceremonies/types.ts'
import { aggregateSignatures, verifyEach, verifySignature } from '#operator/protocol/bls/signatures.ts'
import { computeResult, getChoiceLength } from '#operator/protocol/dkg/result.ts'
import { computeCeremonyDigest, computeComplaintDigest } from '#operator/protocol/messages/ceremony.ts'
import { type CeremonyMessage, encodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { createCeremony, createScalarSource } from '#test/support/operator/dkg.ts'
import { recordingLog, recordingNetwork, root, settle } from '#test/support/operator/duties.ts'
import { createProducer } from '#test/support/simulation/keygen/chain.ts'
import { deriveFaultyKey } from '#test/support/simulation/keygen/simulation.ts'
import { getKeys } from '#test/support/simulation/keys.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'
import { operatorKey } from './duties.ts'
import { type Flood, PEER, type QbftKind, qbftFloods, SELF, SIZE } from './qbft.ts'

type CeremonyFixture = ReturnType<typeof createCeremony>
type Kind = Exclude<CeremonyMessage['kind'], 'qbft'> | `choice ${QbftKind}`

const peer = PEER as MemberIndex
const scalar = createScalarSource(6n)
const keygen = createCeremony(3n, SIZE)
const rotation = createCeremony(4n, SIZE, SIZE)

/** In a rotation the flooding producer is a member of both clusters. */
const producerAt = (member: number): number => (member === SIZE + 1 ? PEER : member)

/** Returns a statement as a producer signs it. */
function signedBy(
  producer: number,
  { context }: CeremonyFixture,
  message: Extract<CeremonyMessage, { kind: 'join' | 'dealing' | 'complaint' }>,
) {
  const digest =
    message.kind === 'complaint'
      ? computeComplaintDigest(context, message.complaint, message.about)
      : computeCeremonyDigest(context, message)
  return encodeCeremony(context, { ...message, signature: signEcdsa(digest, deriveFaultyKey(producer)) })
}

function createPorts(log: Log) {
  const ports: Partial<CeremonyPorts> = {
    clock: new ProcessClock(new Scheduler(0)),
    scheme: { verify: verifySignature, verifyEach, aggregate: aggregateSignatures },
    verifyEcdsa,
    self: SELF as ProducerId,
    beacon: { spec: { genesisTimeMs: 0, slotDurationMs: 1_000, slotsPerEpoch: 8 } } as BeaconNode,
    log,
    disputes: { raise: async () => {} },
    observer: { onProgress() {}, onSigned() {}, onEnded() {} },
    network: recordingNetwork(SELF).network,
    operatorKey: operatorKey(SELF),
  }
  return ports as CeremonyPorts
}

/** Opens a ceremony in which all have joined and dealt. It agrees, and judges results and signatures as they come. */
async function open(fixture: CeremonyFixture, log: Log) {
  const { context, joinKeys, dealings } = fixture
  const ports = createPorts(log)
  const members = joinKeys.map((_, at) => {
    const id = producerAt(at + 1)
    return createProducer(id, privateKeyToAddress(deriveFaultyKey(id)), getKeys(id).signing.publicKey)
  })
  const ceremony = { context, members, since: 0 as Epoch, deadline: 9 as Epoch, from: 0 as Epoch, until: 9 as Epoch }
  const session = new Session(ports, ceremony)
  for (const [at, { id }] of members.entries()) session.receive(id, signedBy(id, fixture, fixture.join(at + 1)))

  for (const dealing of dealings) {
    const id = producerAt(dealing.dealer)
    session.receive(id as ProducerId, signedBy(id, fixture, fixture.sign(dealing)))
  }

  assert.equal(session.listCandidates().length, SIZE, 'expected dealings to choose from')

  const run = {
    ports,
    ceremony,
    session,
    progress: new Progress(ports, ceremony, session.faults),
    signal: new AbortController().signal,
  }
  void publish(run)
  void prepareAgreement(run, { context, verified: () => session.listCandidates(), early: () => session.listJoined() })()
  await settle()
  return { receive: (bytes: Uint8Array) => session.receive(PEER as ProducerId, bytes) }
}

/** Own messages that differ each time, and by turns those of others, forged. */
function createFloods(fixture: CeremonyFixture): Readonly<Record<Kind, Flood<Uint8Array>>> {
  const { context, dealings, joinKeys } = fixture
  const floods = qbftFloods(getDomainSeparator(context), getQbftInstance(context), getChoiceLength(context))
  const choice =
    (kind: QbftKind): Flood<Uint8Array> =>
    (at) =>
      encodeCeremony(context, { kind: 'qbft', message: floods[kind](at) })
  const dealingAt = (at: number) => dealings[at % SIZE] ?? assert.fail()
  const own = dealings.find(({ dealer }) => producerAt(dealer) === PEER) ?? assert.fail()
  const result = computeResult(context, dealings.slice(0, context.threshold))
  const blsAt = (at: number) => getKeys(PEER).signing.sign(root(`${at}`))
  return {
    join: (at) =>
      signedBy(PEER, fixture, fixture.join(at % 2 === 0 ? PEER : 3 + (at % (joinKeys.length - 3)), scalar(1, at))),
    dealing(at) {
      const dealing = at % 2 === 0 ? own : dealingAt(at)
      return signedBy(
        PEER,
        fixture,
        fixture.sign({ ...dealing, ciphertexts: dealing.ciphertexts.with(-1, root(`${at}`)) }),
      )
    },
    complaint: (at) => signedBy(PEER, fixture, fixture.complain(PEER, dealingAt(at))),
    result: (at) =>
      encodeCeremony(context, {
        kind: 'result',
        member: peer,
        ...result,
        transcriptRoot: root(`${at}`),
        partial: blsAt(at),
      }),
    signature: (at) => encodeCeremony(context, { kind: 'signature', member: peer, signature: blsAt(at) }),
    'choice prepare': choice('prepare'),
    'choice proposal': choice('proposal'),
    'choice commit': choice('commit'),
    'choice round-change': choice('round-change'),
    'choice decided': choice('decided'),
  }
}

export const openCeremony = ({ log } = recordingLog()) => open(keygen, log)
export const openRotation = ({ log } = recordingLog()) => open(rotation, log)
export const ceremonyFloods = () => createFloods(keygen)
export const rotationFloods = () => createFloods(rotation)
