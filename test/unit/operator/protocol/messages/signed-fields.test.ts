// Changes each field of each signed message, one at a time, and gives the result to the code that receives it in the
// operator. The changed message must have no effect, also on a receiver that has seen the original and could take it for
// a repetition. A new kind of message does not compile without a case here.

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { BlsSignature, Epoch, MemberIndex, PoolId, ProducerId } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { Endorsements } from '#operator/ceremonies/endorsements.ts'
import { Session } from '#operator/ceremonies/session.ts'
import { DepositPartials } from '#operator/deposit/partials.ts'
import { Forwarding, toCopyMessage } from '#operator/duties/forwarding.ts'
import { Partials } from '#operator/duties/partials.ts'
import { TermEnd } from '#operator/pay/pipeline.ts'
import type { Channel } from '#operator/ports/peers.ts'
import { CodecError } from '#operator/protocol/messages/bytes.ts'
import { computeResultDigest } from '#operator/protocol/messages/ceremony.ts'
import {
  type CeremonyMessage,
  decodeCeremonyHeader,
  encodeCeremony,
} from '#operator/protocol/messages/ceremony-codec.ts'
import { decodeDepositMessage, encodeDepositMessage } from '#operator/protocol/messages/deposit.ts'
import {
  type Copy,
  type DutyFrame,
  decodeDutyFrame,
  decodePartialBody,
  decodeQbftBody,
  encodeCopyFrame,
  encodePartialFrame,
  encodeQbftFrame,
} from '#operator/protocol/messages/duty.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeMessageDigest } from '#operator/protocol/messages/operator-messages.ts'
import { computeParticipationDigest, type ParticipationKind } from '#operator/protocol/messages/participation.ts'
import { decodePayMessage, encodePayMessage, type PayBody } from '#operator/protocol/messages/pay.ts'
import { computeQbftDigest } from '#operator/protocol/messages/qbft.ts'
import { qbftMessage } from '#operator/protocol/messages/qbft-codec.ts'
import { encode } from '#operator/protocol/messages/ssz.ts'
import { createQbftIdentity } from '#operator/protocol/qbft/identity.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import { type QbftMessage, type Statement, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { signDutyWith, signRootWith } from '#operator/signer/keys/signing-key.ts'
import { partialMock } from '#test/support/mock.ts'
import { createCeremony } from '#test/support/operator/dkg.ts'
import { attestationDuty, recordingNetwork, root, TestClock, testPool } from '#test/support/operator/duties.ts'
import { member, SigningEngine, settings, toMessage } from '#test/support/operator/qbft.ts'
import { createDealerKey } from '#test/support/simulation/deposit/run.ts'
import { createProducer } from '#test/support/simulation/keygen/chain.ts'
import { scheme } from '#test/support/simulation/verifiers.ts'

type Case = {
  /** The decoded message, with its header. */
  readonly message: object
  readonly encode: (message: never) => Uint8Array
  /**
   * Opens the receiver that `addressee` is routed to, gives it the messages, and returns all that they have achieved.
   * The receiver lacks exactly the message of this case.
   */
  readonly receive: (messages: readonly Uint8Array[], addressee: Uint8Array) => unknown
  /** The fields that no signature covers, each with the reason why that is safe. */
  readonly unsigned?: Readonly<Record<string, string>>
}
/** The cases of each kind of message, or the reason why it has no signature. */
type Cases<Kind extends string> = Readonly<Record<Kind, readonly Case[] | string>>

// In a cluster of four, member 1 receives, and member 4 sends.
const MEMBERS = [1, 2, 3, 4] as const
const SENDER = 4
const ROOT = root('root')
const KEY = createDealerKey(MEMBERS.length)
const CONTRACT = { chainId: 1n, contract: `0x${'5a'.repeat(20)}` } as const
const DOMAIN = getDomainSeparator(CONTRACT)
const getShare = (index: number) => KEY.secrets[index - 1] ?? assert.fail()
const getOperatorKey = (index: number): Uint8Array => Buffer.alloc(32, index)
const OPERATORS = MEMBERS.map((index) => privateKeyToAddress(getOperatorKey(index)))

/** Returns the copies of a value in which one field has changed, each with the field's path. */
function listChanges(value: unknown, path = ''): readonly (readonly [path: string, changed: unknown])[] {
  const at = (...changed: readonly unknown[]) => changed.map((each) => [path, each] as const)
  if (path.endsWith('.kind') || value === null || value === undefined) return []
  if (path.endsWith('.type')) return at('prepare', 'commit', 'round-change')
  if (typeof value === 'number') return at(value + 1, Math.max(0, value - 1))
  if (typeof value === 'boolean') return at(!value)
  if (typeof value === 'string') return at(`${value.slice(0, -4)}${value.at(-4) === '0' ? 1 : 0}${value.slice(-3)}`)
  if (value instanceof Uint8Array) return at(value.map((byte) => byte ^ 1))
  return Object.entries(value).flatMap(([name, field]) =>
    listChanges(field, `${path}.${name}`).map(
      ([inner, changed]) =>
        [inner, Array.isArray(value) ? value.with(Number(name), changed) : { ...value, [name]: changed }] as const,
    ),
  )
}

function listCeremonyCases(): Cases<CeremonyMessage['kind']> {
  const rotation = createCeremony(21n, 4, 4)
  const generation = createCeremony(21n, 4)
  const { poolId, drawId, attempt } = rotation.context
  const header = { poolId, drawId, attempt }

  function createCase(
    { context: base, signers }: typeof rotation,
    body: CeremonyMessage,
    earlier: readonly (readonly [from: number, CeremonyMessage])[] = [],
  ): Case {
    const members = signers.operators.map((operator, at) =>
      createProducer(at + 1, operator, KEY.publicShares[at % 4] ?? assert.fail()),
    )

    function receive(messages: readonly Uint8Array[], addressee: Uint8Array) {
      const ceremony = { context: { ...base, ...decodeCeremonyHeader(addressee) }, members }
      const ports = { ...recordingNetwork(1), clock: new TestClock(), verifyEcdsa, log: silentLog, scheme }
      const beacon = { spec: { slotDurationMs: 1_000 } }
      const session = new Session(partialMock({ ...ports, beacon, disputes: { async raise() {} } }), ceremony)
      for (const [from, message] of earlier) session.receive(from as ProducerId, encodeCeremony(header, message))
      for (const bytes of messages) session.receive(SENDER as ProducerId, bytes)

      const endorsements = new Endorsements({ ports: partialMock(ports), ceremony: partialMock(ceremony), session })
      const stored = (['join', 'dealing'] as const).map((kind) => [...session.board.getFirstStatements(kind).keys()])
      const proven = endorsements.findProvenResult() && endorsements.listHolders()
      return [stored, session.faults.listFaults(), proven, endorsements.aggregateSignatures()]
    }

    type Message = { readonly header: typeof header; readonly body: CeremonyMessage }
    return { message: { header, body }, encode: (sent: Message) => encodeCeremony(sent.header, sent.body), receive }
  }

  const dealing = generation.deal(2)
  const result = { groupKey: KEY.groupKey, publicShares: KEY.publicShares, transcriptRoot: ROOT }
  const signResult = (index: number): BlsSignature =>
    signRootWith(getShare(index), computeResultDigest(generation.context, result))
  const toResult = (by: number) =>
    [by, { kind: 'result', member: member(by), ...result, partial: signResult(by) }] as const
  const toSignature = (by: number) =>
    [by, { kind: 'signature', member: member(by), signature: signResult(by) }] as const
  return {
    join: [createCase(generation, generation.join(2)), createCase(rotation, rotation.join(6))],
    dealing: [createCase(generation, generation.sign(dealing)), createCase(rotation, rotation.sign(rotation.deal(2)))],
    complaint: [createCase(generation, generation.complain(3, dealing), [[2, generation.sign(dealing)]])],
    result: [createCase(generation, toResult(SENDER)[1], [1, 2].map(toResult))],
    signature: [createCase(generation, toSignature(SENDER)[1], [...MEMBERS.map(toResult), ...[1, 2].map(toSignature)])],
    qbft: 'it has the codec and the engine of the duty channel’s QBFT messages',
  }
}

const ADDRESS = { poolId: 1, height: 100, duty: 1, protocol: 2 }

/** Returns a message of each kind that the codec has, each with what its receiver needs before. */
function listQbftMessages(): readonly (readonly [QbftMessage, earlier: readonly QbftMessage[]])[] {
  const value = Uint8Array.of(1, 2, 3)

  function sign(sender: number, fields: Pick<Statement, 'type' | 'round'> & Partial<Statement>) {
    const statement = { value: computeValueRoot(value), preparedRound: 0, preparedValue: ZERO_ROOT, ...fields }
    const signature = signEcdsa(computeQbftDigest(DOMAIN, ADDRESS, statement), getOperatorKey(sender))
    return { ...statement, sender: member(sender), signature }
  }

  const others = [2, 3, SENDER]
  const prepared = { preparedRound: 1, preparedValue: computeValueRoot(value) }
  const prepare = (by: number) => sign(by, { type: 'prepare', round: 1 })
  const commit = (by: number) => sign(by, { type: 'commit', round: 1 })
  const change = (by: number) => sign(by, { type: 'round-change', round: 2, value: ZERO_ROOT, ...prepared })
  const justified = { kind: 'statement', roundChanges: [], prepares: others.map(prepare), value } as const
  const firstProposal = { ...justified, signed: prepare(3), prepares: [] }
  return [
    [{ ...justified, signed: sign(SENDER, { type: 'prepare', round: 2 }), roundChanges: others.map(change) }, []],
    [toMessage(prepare(SENDER)), [firstProposal]],
    [toMessage(commit(SENDER)), [firstProposal, ...[2, 3].map(commit).map(toMessage)]],
    [{ ...justified, signed: change(SENDER) }, [{ ...justified, signed: change(3) }]],
    [{ kind: 'decided', proof: others.map(commit), value }, []],
  ]
}

function createQbftCase([body, earlier]: ReturnType<typeof listQbftMessages>[number]): Case {
  const limits = { size: MEMBERS.length, maxValueBytes: 100 }

  function receive(messages: readonly Uint8Array[], addressee: Uint8Array) {
    const { instance } = decodeDutyFrame(addressee)
    const identity = { instance, domainSeparator: DOMAIN, members: OPERATORS, verifyEcdsa, limits }
    const { verify } = createQbftIdentity({ ...identity, key: partialMock({}), onRefused: assert.ifError })
    const engine = new SigningEngine(
      settings(1, MEMBERS.length, { verify, getLeader: (round) => member(round === 1 ? 3 : SENDER) }),
      (statement) => signEcdsa(computeQbftDigest(DOMAIN, instance, statement), getOperatorKey(1)),
    )
    engine.start()
    for (const message of earlier) if (message.kind === 'statement') engine.receive(message.signed.sender, message)
    return messages
      .flatMap((bytes) => engine.receive(member(SENDER), decodeQbftBody(decodeDutyFrame(bytes).body, limits)))
      .filter(({ kind }) => kind === 'broadcast' || kind === 'decided')
  }

  const isProposal = body.kind === 'statement' && body.roundChanges.length > 0
  type Message = { readonly address: typeof ADDRESS; readonly body: QbftMessage }
  return {
    message: { address: ADDRESS, body },
    encode: (sent: Message) => encodeQbftFrame(sent.address, sent.body),
    receive,
    unsigned: {
      '.address.protocol': 'the router drops every version but the cluster’s',
      ...(isProposal && {
        '.body.signed.signature': 'the connection authenticates the leader, until it counts as a prepare',
      }),
    },
  }
}

const createPartial = (by: number) => ({ root: ROOT, signature: signDutyWith(getShare(by), ROOT) })
const SHARED_KEY = { publicKey: KEY.groupKey, publicShares: KEY.publicShares, quorum: 3 }

/** Returns the signature that a collector has combined by now, if any. */
async function getCombined(combining: Promise<BlsSignature>): Promise<unknown> {
  return Promise.race([combining, nextTurn()])
}

/** The receiver is a forwarder if the sender is the author. */
function createCopyCase(author: number, recipient: number): Case {
  function receive(messages: readonly Uint8Array[]) {
    const { network, sent } = recordingNetwork()
    const duty = attestationDuty({ ...testPool(1, MEMBERS.length).pool, operators: OPERATORS })
    const forwarding = new Forwarding(
      partialMock({ network, verifyEcdsa, hasDuty: () => true, settings: { domainSeparator: DOMAIN } }),
    )
    const outcomes = messages.map((bytes) => forwarding.receive(duty, member(SENDER), bytes))
    return [outcomes.filter((outcome) => typeof outcome === 'object'), sent]
  }

  const partial = { ...createPartial(author), wanted: false }
  const fields = { author: member(author), to: [member(recipient)], repetition: 0 }
  const copy = { ...fields, frame: encodePartialFrame(ADDRESS, partial) }
  const signature = signEcdsa(computeMessageDigest(toCopyMessage(DOMAIN, copy)), getOperatorKey(author))
  const message = { ...fields, signature, outer: ADDRESS, inner: ADDRESS, partial }
  const toCopy = (sent: typeof message): Copy => ({ ...sent, frame: encodePartialFrame(sent.inner, sent.partial) })
  return { message, encode: (sent: typeof message) => encodeCopyFrame(sent.outer, toCopy(sent)), receive }
}

function listDutyCases(): Cases<DutyFrame['kind']> {
  function receive(messages: readonly Uint8Array[]) {
    const { signal } = new AbortController()
    const duty = attestationDuty({ ...testPool(1, MEMBERS.length).pool, ...SHARED_KEY })
    const ports = { ...recordingNetwork(), clock: new TestClock(), scheme, log: silentLog }
    const partials = new Partials(partialMock({ ...ports, metrics: { doubleVoteSuspected() {} } }))
    partials.share(duty, { root: ROOT, partial: createPartial(1).signature }, signal)
    partials.receive(duty, member(2), { ...createPartial(2), wanted: false })
    for (const bytes of messages) partials.receive(duty, member(SENDER), decodePartialBody(decodeDutyFrame(bytes).body))
    return getCombined(partials.aggregate(duty, signal))
  }

  const message = { ...createPartial(SENDER), wanted: false }
  const unsigned = { '.wanted': 'it only asks for the receiver’s partial signature' }
  return {
    qbft: listQbftMessages().map(createQbftCase),
    // The header only selects a duty, and a partial signature counts only for the root that the receiver has signed.
    partial: [{ message, encode: (sent) => encodePartialFrame(ADDRESS, sent), receive, unsigned }],
    offer: 'the connection authenticates its sender, or the copy around it does',
    copy: [createCopyCase(SENDER, 2), createCopyCase(2, 1)],
  }
}

function listDepositCases(): Cases<'partial'> {
  const poolId = 1 as PoolId

  function receive(messages: readonly Uint8Array[]) {
    const partials = new DepositPartials(scheme, () => {})
    for (const by of [1, 2]) partials.receive(member(by), { poolId, ...createPartial(by) })

    const combining = partials.combine(SHARED_KEY, ROOT, new AbortController().signal)
    for (const bytes of messages) partials.receive(member(SENDER), decodeDepositMessage(bytes))
    return getCombined(combining)
  }

  const unsigned = { '.poolId': 'it only selects a deposit, whose root covers the pool’s key' }
  return {
    partial: [{ message: { poolId, ...createPartial(SENDER) }, encode: encodeDepositMessage, receive, unsigned }],
  }
}

function listPayCases(): Cases<PayBody['kind']> {
  const term = { poolId: 1 as PoolId, termStart: 10 as Epoch }
  const members = MEMBERS as readonly number[] as readonly ProducerId[]
  const participation = [10_000, 10_000, 10_000, 10_000]
  const sign = (kind: ParticipationKind, by: number) => ({
    memberIndex: by as MemberIndex,
    signature: signEcdsa(computeParticipationDigest(kind, DOMAIN, { ...term, participation }), getOperatorKey(by)),
  })
  const toVote = (by: number) => ({ kind: 'vote', signature: sign('Participation', by).signature }) as const

  function createCase(body: PayBody, voters: readonly number[] = []): Case {
    async function receive(messages: readonly Uint8Array[], addressee: Uint8Array) {
      const { network, sent } = recordingNetwork(1)
      const producers = new Map(members.map((id) => [id, { operator: OPERATORS[id - 1] }]))
      const termEnd = new TermEnd(
        partialMock({
          self: 1,
          network,
          verifyEcdsa,
          log: silentLog,
          beacon: { spec: { slotsPerEpoch: 32 } },
          chain: { view: () => ({ head: { producers } }) },
          contracts: { chainId: CONTRACT.chainId, addresses: { payroll: CONTRACT.contract } },
          operatorKey: {
            sign: async (message) => signEcdsa(computeMessageDigest(message as never), getOperatorKey(1)),
          },
          shares: { pools: () => [term] },
          participation: { getObserved: () => participation, getSigned: () => undefined, saveSigned() {} },
        }),
        { ...decodePayMessage(addressee).term, members, next: [] },
      )
      await nextTurn()
      for (const by of voters) termEnd.receive(by as ProducerId, toVote(by))

      for (const bytes of messages) {
        termEnd.receive(SENDER as ProducerId, decodePayMessage(bytes))
        await nextTurn()
      }

      return [termEnd.signed, sent]
    }

    return { message: { term, ...body }, encode: encodePayMessage, receive }
  }

  const reports = MEMBERS.map((by) => ({ ...sign('SeenParticipation', by), participation }))
  return {
    reports: [createCase({ kind: 'reports', reports })],
    vote: [createCase(toVote(SENDER), [2, 3])],
    signed: [createCase({ kind: 'signed', participation, votes: [2, 3, 4].map((by) => sign('Participation', by)) })],
    request: 'it only asks for a signed participation',
  }
}

const CASES: Readonly<Record<Channel, Cases<string>>> = {
  duty: listDutyCases(),
  ceremony: listCeremonyCases(),
  deposit: listDepositCases(),
  pay: listPayCases(),
  fork: { newest: 'it is never passed on, and only warns' },
  bids: { request: 'it is never passed on', answer: 'it is never passed on, and its signatures are verified' },
}

/** Returns the fields whose change has an effect on a receiver. */
async function listUnprotectedFields({ message, encode: toBytes, receive }: Case): Promise<readonly string[]> {
  const original = toBytes(message as never)
  assert.notDeepEqual(await receive([original], original), await receive([], original), 'the original has an effect')

  const unprotected = new Set<string>()

  for (const [path, changed] of listChanges(message)) {
    const bytes = toBytes(changed as never)
    // Some fields of a decoded message follow from others, and are not sent.
    if (Buffer.compare(bytes, original) === 0) continue

    try {
      for (const earlier of [[], [original]]) {
        const isSame = isDeepStrictEqual(await receive([...earlier, bytes], bytes), await receive(earlier, bytes))
        if (!isSame) unprotected.add(path)
      }
    } catch (error) {
      if (!(error instanceof CodecError)) throw error
    }
  }

  return [...unprotected]
}

describe('a receiver ignores a signed message in which any one field was changed', () => {
  for (const [channel, kinds] of Object.entries(CASES)) {
    for (const [kind, cases] of Object.entries(kinds)) {
      const hasNoSignature = typeof cases === 'string'
      if (hasNoSignature) continue

      for (const [index, example] of cases.entries()) {
        it(`a "${kind}" message on the ${channel} channel, example ${index + 1} of ${cases.length}`, async () => {
          const harmlessFields = Object.keys(example.unsigned ?? {})

          const unprotectedFields = await listUnprotectedFields(example)

          assert.deepEqual(
            unprotectedFields.filter((path) => !harmlessFields.includes(path)),
            [],
          )
        })
      }
    }
  }
})

it('the examples of signed QBFT messages include every kind that the codec has', () => {
  // The codec is an SSZ union, whose first byte selects the kind. Kind 0 is unused.
  const union = qbftMessage.type as unknown as { readonly types: readonly unknown[] }
  const allKinds = [...union.types.keys()].slice(1)

  const exampleKinds = listQbftMessages().map(([message]) => encode(qbftMessage, message)[0])

  assert.deepEqual(exampleKinds, allKinds)
})
