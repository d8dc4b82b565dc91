import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, MemberIndex, ProducerId } from '../../../../client/ids.ts'
import type { BeaconNode } from '../../../../ethereum/core/ports/beacon.ts'
import type { CeremonyFault } from '../../../../operator/ceremonies/faults.ts'
import { KeygenSession } from '../../../../operator/ceremonies/keygen/session.ts'
import type { CeremonyPorts } from '../../../../operator/ceremonies/types.ts'
import { VAIN_JOINS } from '../../../../operator/ceremonies/verification-budget.ts'
import type { Dealing } from '../../../../operator/core/ports/ceremony.ts'
import { proveDleq } from '../../../../operator/protocol/bls/dleq.ts'
import { scalarFromBigInt } from '../../../../operator/protocol/bls/scalars.ts'
import { makeComplaint } from '../../../../operator/protocol/dkg/complaint.ts'
import { possessionStatement } from '../../../../operator/protocol/dkg/join.ts'
import { type CeremonyStatement, ceremonyDigest, complaintDigest, dealingHash } from '../../../../operator/protocol/messages/ceremony.ts'
import { encodeCeremony } from '../../../../operator/protocol/messages/ceremony-codec.ts'
import { addressOf, signEcdsa, verifyEcdsa } from '../../../../operator/protocol/messages/ecdsa.ts'
import { keysOf } from '../../simulation/keygen/keys.ts'
import { ProcessClock, Scheduler } from '../../simulation/scheduler.ts'
import { recordingLog } from '../duties/support.ts'
import { ceremonyFrom, membersOf } from '../protocol/dkg/support.ts'
import { producerOf } from './support/chain.ts'
import { faultyKey } from './support/world.ts'

const SIZE = 4
const SELF = 1

/** Returns the number of the producer that is a member. */
const producerAt = (member: number): ProducerId => (member + 10) as ProducerId

/** The room of member 1; all have joined, or those named. */
function open(seed: bigint, joined: readonly MemberIndex[] = membersOf(SIZE)) {
  const made = ceremonyFrom(seed, SIZE)
  const { context, ephemeral, joinKeys } = made
  const members = membersOf(SIZE).map((at) => producerOf(producerAt(at), addressOf(faultyKey(at)), keysOf(at).signing.publicKey))
  const faults: CeremonyFault[] = []
  const { log, lines } = recordingLog()
  const checks = { made: 0 }
  const ports: Partial<CeremonyPorts> = {
    self: producerAt(SELF),
    network: { self: producerAt(SELF), send() {}, onMessage: () => () => {} },
    clock: new ProcessClock(new Scheduler(0)),
    verifyEcdsa: (question) => {
      checks.made += 1
      return verifyEcdsa(question)
    },
    beacon: { spec: { slotDurationMs: 1_000 } } as BeaconNode,
    disputes: { raise: async () => {} },
    log,
  }
  const ceremony = { context, members, since: 0 as Epoch, deadline: 9 as Epoch, from: 0 as Epoch, until: 9 as Epoch }
  const session = new KeygenSession(ports as CeremonyPorts, ceremony)
  session.faults.onChange = () => faults.splice(0, faults.length, ...session.faults.all())
  const say = (author: number, statement: CeremonyStatement, from = author): void => {
    const signature = signEcdsa(ceremonyDigest(context, statement), faultyKey(author))
    session.receive(producerAt(from), encodeCeremony(context, { ...statement, signature }))
  }
  const secretOf = (member: number) => ephemeral[member - 1] ?? assert.fail()
  const complaintBy = (member: MemberIndex, dealing: Dealing): Uint8Array => {
    const complaint = makeComplaint(context, { dealing, member }, { ephemeral: secretOf(member), nonce: scalarFromBigInt(99n) })
    const signature = signEcdsa(complaintDigest(context, complaint, dealingHash(context, dealing)), faultyKey(member))
    return encodeCeremony(context, { kind: 'complaint', complaint, signature })
  }
  const joinOf = (member: MemberIndex, secret = secretOf(member)): CeremonyStatement => {
    const joinKey = joinKeys[member - 1] ?? '0x'
    const proof = proveDleq(possessionStatement(context, member, joinKey), secret, scalarFromBigInt(77n))
    return { kind: 'join', member, joinKey, proof }
  }
  for (const member of joined) say(member, joinOf(member))
  return { ...made, session, faults, lines, checks, say, joinOf, complaintBy }
}

describe('the room of a key generation', () => {
  it('A33 judges a complaint once: a member that passes it on over and over is still heard with its own', () => {
    const { session, faults, lines, checks, say, complaintBy, dealings } = open(31n)
    const [one, two] = dealings
    assert.ok(one && two)
    // Good shares but for member 4, from member 1.
    const bad = { ...one, ciphertexts: one.ciphertexts.with(3, one.ciphertexts[2] ?? null) }
    for (const dealing of [bad, two]) say(dealing.dealer, { kind: 'dealing', dealing })
    const [liar, honest] = [3 as MemberIndex, 4 as MemberIndex]
    const lie = complaintBy(liar, two)
    session.receive(producerAt(honest), lie)
    const before = checks.made
    for (let at = 0; at < 100; at++) session.receive(producerAt(honest), lie)
    assert.equal(checks.made, before)
    session.receive(producerAt(honest), complaintBy(honest, bad))
    assert.deepEqual(
      faults.map(({ member, rule }) => `${member} ${rule}`),
      ['3 FALSE_COMPLAINT', '1 BAD_SHARE'],
    )
    assert.deepEqual(
      lines.map(({ message, data }) => [message, data.producer, data.rule]),
      [
        ['ceremony rule broken', 13, 'FALSE_COMPLAINT'],
        ['ceremony rule broken', 11, 'BAD_SHARE'],
      ],
    )
    session.close()
  })

  it('hears no join any more from a member that brings worthless ones, but all from the others', () => {
    const [flooder, late] = [3 as MemberIndex, 4 as MemberIndex]
    const { session, say, joinOf } = open(32n, [1, 2, 3] as MemberIndex[])
    const worthless = joinOf(late, scalarFromBigInt(5n))
    for (let at = 0; at < VAIN_JOINS; at++) say(late, worthless, flooder)
    say(late, joinOf(late), flooder)
    assert.deepEqual(session.board.missing('join'), [late])
    say(late, joinOf(late))
    assert.deepEqual(session.board.missing('join'), [])
    session.close()
  })
})
