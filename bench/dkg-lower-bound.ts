import { thresholdOf } from '../client/cluster.ts'
import type { Address, BlsSignature, EcdsaSignature, MemberIndex, PublicKey, Root } from '../client/ids.ts'
import { toPoolId, toRoot } from '../ethereum/core/parse.ts'
import type { CeremonyContext, CeremonySecrets } from '../operator/core/ports/ceremony.ts'
import { blst } from '../operator/protocol/bls/backend.ts'
import { verifyEach } from '../operator/protocol/bls/signatures.ts'
import { mayHold } from '../operator/protocol/dkg/join.ts'
import { resultOf } from '../operator/protocol/dkg/result.ts'
import { transcriptOf } from '../operator/protocol/dkg/transcript.ts'
import {
  type CeremonyResult,
  type CeremonyStatement,
  ceremonyDigest,
  dealingHash,
  resultDigest,
} from '../operator/protocol/messages/ceremony.ts'
import { addressOf, signEcdsa, verifyEcdsa } from '../operator/protocol/messages/ecdsa.ts'
import { domainSeparatorOf } from '../operator/protocol/messages/eip712.ts'
import { qbftDigest } from '../operator/protocol/messages/qbft.ts'
import { INSTANCE_CODES } from '../operator/protocol/qbft/types.ts'
import { createCeremonySecrets } from '../operator/signer/ceremonies/ceremony-secrets.ts'
import { createCeremonyStates } from '../operator/signer/ceremonies/ceremony-state.ts'
import { createSigningKey } from '../operator/signer/keys/signing-key.ts'
import { ADDRESSES } from './cluster/ceremonies.ts'

/** The secret half of a ceremony with a memory for a disk. */
function diskless(): CeremonySecrets {
  const states = createCeremonyStates({ list: () => [], load: () => undefined, save: async () => {}, erase: async () => {} })
  return createCeremonySecrets(states, { list: () => [], get: () => undefined, remove: () => {}, add: async () => {} })
}

type Party = {
  readonly context: CeremonyContext
  readonly secrets: CeremonySecrets
  readonly operatorKey: Uint8Array
  readonly operator: Address
}
type Signed = { readonly digest: () => Root; readonly signature: EcdsaSignature; readonly address: Address }

const cpuMs = (): number => {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** Everybody does a step; the time of the first one counts. */
class Stopwatch {
  readonly #parties: readonly Party[]
  spentMs = 0

  constructor(parties: readonly Party[]) {
    this.#parties = parties
  }

  async all<T>(step: (party: Party) => T | Promise<T>): Promise<readonly T[]> {
    const done: T[] = []
    for (const party of this.#parties) {
      const start = cpuMs()
      done.push(await step(party))
      if (party === this.#parties[0]) this.spentMs += cpuMs() - start
    }
    return done
  }
}

/** Returns a statement as another member receives it: without the hashes that its author keeps. */
function received(statement: CeremonyStatement): CeremonyStatement {
  return statement.kind === 'dealing' ? { ...statement, dealing: { ...statement.dealing } } : statement
}

/**
 * Returns the CPU time (ms) that a member of a DKG needs in any case: for its own dealing, and to
 * check the messages and proofs of all others. Only one member publishes the result, so its work
 * counts in part.
 */
export async function dkgLowerBoundMs(size: number): Promise<number> {
  const qualified = Array.from({ length: size }, (_, at) => (at + 1) as MemberIndex)
  const place = { chainId: 1n, contract: ADDRESSES.ceremonies, poolId: toPoolId(1), attempt: 1, round: 1 } as const
  const parties = qualified.map((self): Party => {
    const operatorKey = new Uint8Array(32).fill(self)
    const context = { ...place, size, threshold: thresholdOf(size), self }
    return { context, secrets: diskless(), operatorKey, operator: addressOf(operatorKey) }
  })
  const watch = new Stopwatch(parties)
  const say = async (statementOf: (party: Party) => CeremonyStatement): Promise<void> => {
    const said = await watch.all((party): Signed => {
      const statement = statementOf(party)
      const signature = signEcdsa(ceremonyDigest(place, statement), party.operatorKey)
      return { digest: () => ceremonyDigest(place, received(statement)), signature, address: party.operator }
    })
    await hear(said)
  }
  const hear = async (said: readonly Signed[]): Promise<void> => {
    await watch.all(({ operator }) => {
      for (const { digest, signature, address } of said)
        if (address !== operator && !verifyEcdsa({ digest: digest(), signature, address })) throw new Error('expected a good signature')
    })
  }

  const joinKeys = await watch.all(({ secrets, context }) => secrets.begin(context))
  const proofs = await watch.all(({ secrets, context }) => secrets.possession(context))
  const joins = qualified.flatMap((member, at) => {
    const [joinKey, proof] = [joinKeys[at], proofs[at]]
    return joinKey === undefined || proof === undefined ? [] : [{ kind: 'join', member, joinKey, proof } as const]
  })
  const of = <T>(list: readonly T[], { context }: Party): T => list[context.self - 1] as T
  await say((party) => of(joins, party))
  await watch.all(({ context }) => {
    for (const join of joins) if (join.member !== context.self && !mayHold(place, join)) throw new Error('expected a good proof')
  })
  const dealings = await watch.all(({ secrets, context }) => secrets.deal(context, joinKeys))
  await say((party) => ({ kind: 'dealing', dealing: of(dealings, party) }))
  await watch.all(async ({ secrets, context }) => {
    for (const dealing of dealings) await secrets.open(context, dealing)
  })
  const hashes = dealings.map((dealing) => dealingHash(place, dealing))
  await say(({ context }) => ({ kind: 'checked', member: context.self, dealings: hashes }))
  for (const type of ['prepare', 'commit'] as const) {
    const value = toRoot(`0x${'5e'.repeat(32)}`)
    const statement = { type, round: 1, value, preparedRound: 0, preparedValue: toRoot(`0x${'00'.repeat(32)}`) }
    const instance = { poolId: 1, height: 0, duty: INSTANCE_CODES.ceremony }
    // The same for all: worked out once.
    const digest = qbftDigest(domainSeparatorOf(place), instance, statement)
    await hear(
      await watch.all(({ operatorKey, operator }) => ({
        digest: () => digest,
        signature: signEcdsa(digest, operatorKey),
        address: operator,
      })),
    )
  }
  const reveals = await watch.all(({ secrets, context }) =>
    secrets.reveal(context, transcriptOf({ context, dealings, qualified }).dealingHashes),
  )
  await say((party) => ({ kind: 'reveal', reveal: of(reveals, party) }))
  const signingKey = createSigningKey(blst.SecretKey.fromKeygen(new Uint8Array(32).fill(1)))
  const signed = await watch.all(async ({ secrets, context }) => {
    const result = resultOf({ context, dealings, qualified, reveals })
    const digest = resultDigest(context, result)
    const partial = await secrets.sign(context, digest)
    return { result, partial, digest, participation: signingKey.sign(digest) }
  })
  return watch.spentMs + judgingMs(signed, signingKey.publicKey)
}

type SignedResult = {
  readonly result: CeremonyResult
  readonly partial: BlsSignature
  readonly digest: Root
  readonly participation: BlsSignature
}

/**
 * Returns the CPU time (ms) in which a member verifies both signatures of each member,
 * all of a kind at once.
 */
function judgingMs(signed: readonly SignedResult[], signingKey: PublicKey): number {
  const [first] = signed
  if (first === undefined) throw new Error('expected results')
  const start = cpuMs()
  const partials = signed.map(({ partial }, at) => ({ publicKey: first.result.publicShares[at] as PublicKey, signature: partial }))
  const participations = signed.map(({ participation }) => ({ publicKey: signingKey, signature: participation }))
  if (!verifyEach(partials, first.digest) || !verifyEach(participations, first.digest)) throw new Error('expected good signatures')
  return cpuMs() - start
}
