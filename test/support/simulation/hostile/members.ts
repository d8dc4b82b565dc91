import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import type { EcdsaSignature, Hex, MemberIndex, ProducerId } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { CALLS } from '#operator/adapters/remote-signer/calls.ts'
import { createHandlers } from '#operator/adapters/remote-signer/serve.ts'
import type { AttemptId, Dealing, Dleq, SignedDealing, SignedJoinKey } from '#operator/ports/ceremony.ts'
import type { ProducerKeys } from '#operator/ports/keys.ts'
import type { CeremonyStatement } from '#operator/ports/operator-messages.ts'
import { computeCeremonyDigest } from '#operator/protocol/messages/ceremony.ts'
import { signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { createSigner, openSigner, type Signer } from '#operator/signer/open.ts'
import { createTempDir, password, scryptCost } from '#test/support/operator/signer.ts'
import type { FakeSignerChain } from '#test/support/signer-chain.ts'
import { sha } from '../crypto.ts'
import { deriveSecretKey } from '../rotation/crypto.ts'

type Calls = Pick<ProducerKeys, 'operatorKey' | 'shares' | 'ceremony'>

/**
 * A producer whose operator is hostile. The attacker can make the calls of the signer's wire protocol. `signer` is for
 * assertions.
 */
export type Member = Calls & { readonly id: ProducerId; readonly dataDir: string; readonly signer: Signer }

/** The attacker also owns this producer, with its keys. */
export const ATTACKER_ID = 4

export const deriveOperatorKey = (id: number): Uint8Array => hexToBytes(sha('hostile', id))

/** Signs anything with the key of the attacker's own producer. */
export const signAsAttacker = (name: AttemptId, statement: CeremonyStatement, id = ATTACKER_ID): EcdsaSignature =>
  signEcdsa(computeCeremonyDigest(name, statement), deriveOperatorKey(id))

function once(work: () => void): () => void {
  const left = [work]
  return () => left.pop()?.()
}

/** Opens a signer, and calls it through the same call list and argument checks as the signer process. */
export async function openMember(
  test: TestContext,
  chain: FakeSignerChain,
  { id, dataDir }: Pick<Member, 'id' | 'dataDir'>,
): Promise<Member> {
  const opened = await openSigner({ dataDir, password, chain, throttle: async () => {} })
  const signer = { ...opened, close: once(opened.close) }
  test.after(signer.close)
  chain.producers.set(id, signer.operatorKey.address)

  const wire = createHandlers(signer)
  const parts = Object.entries(CALLS).map(([part, calls]) => [
    part,
    Object.fromEntries(
      Object.keys(calls).map((name) => [name, (...args: unknown[]) => wire.get(`${part}.${name}`)?.(args)]),
    ),
  ])
  return { ...(Object.fromEntries(parts) as Calls), id, dataDir, signer }
}

export async function createMember(test: TestContext, chain: FakeSignerChain, id: number): Promise<Member> {
  const dataDir = createTempDir(test)
  const secrets = { operatorKey: Buffer.from(deriveOperatorKey(id)), signingKey: deriveSecretKey('hostile', id) }
  await createSigner({ dataDir, password, scryptCost, secrets })
  return openMember(test, chain, { id: id as ProducerId, dataDir })
}

export const signStatement = (
  { operatorKey }: Member,
  context: AttemptId,
  statement: CeremonyStatement,
): Promise<EcdsaSignature> => operatorKey.sign({ kind: 'ceremony', context, statement })

export const createJoinStatement = (member: number, joinKey: Hex): CeremonyStatement => ({
  kind: 'join',
  member: member as MemberIndex,
  joinKey,
})

export type Join = SignedJoinKey & { readonly proof: Dleq }

/** Lets a member join under the first of its member indices. */
export async function join(member: Member, name: AttemptId): Promise<Join> {
  const { joinKey, proofs } = await member.ceremony.join(name)
  const first = proofs[0] ?? assert.fail()
  return {
    joinKey,
    proof: first.proof,
    signature: await signStatement(member, name, createJoinStatement(first.member, joinKey)),
  }
}

export const joinAll = (members: readonly Member[], name: AttemptId): Promise<Join[]> =>
  Promise.all(members.map((member) => join(member, name)))

export const signDealing = async (member: Member, name: AttemptId, dealing: Dealing): Promise<SignedDealing> => ({
  dealing,
  signature: await signStatement(member, name, { kind: 'dealing', dealing }),
})

/** Asserts that a call fails with this code, whether it throws or rejects. */
export const assertRefused = (code: string, call: () => unknown): Promise<void> =>
  assert.rejects(async () => call(), { code })
