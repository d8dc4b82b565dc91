import { SecretKey } from '@chainsafe/blst'
import { AbiCoder, concat, getBytes, hexlify, id, keccak256, toBeHex } from 'ethers'
import { compressed, depositSigningRoot, randomRoot } from '../contracts/deposits.ts'
import {
  g1,
  g2,
  hashTypedData,
  newKey,
  operatorSignature,
  proofOfPossession,
  signEcdsa,
  type Verifier,
} from '../contracts/signatures.ts'
import { randomBytes, randomWallet } from '../randomness.ts'

// What producers and clusters sign, for any chain. The test has all keys whole: a contract cannot tell.
// These functions share no code with the operator, so that each checks the other.

/** The order of the BLS12-381 groups. */
export const ORDER = 0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001n

export type Member = {
  readonly id: bigint
  readonly owner: string
  readonly operator: string
  /** The private key of `operator`. */
  readonly operatorKey: string
  readonly key: SecretKey
}

const toBitmap = (indices: readonly number[]): bigint =>
  indices.reduce((bits, index) => bits | (1n << BigInt(index)), 0n)
export const toScalar = (key: SecretKey): bigint => BigInt(hexlify(key.toBytes()))
export const toSecretKey = (scalar: bigint): SecretKey => SecretKey.fromBytes(getBytes(toBeHex(scalar % ORDER, 32)))
/** Returns the key whose signature is the sum of these keys' signatures. */
export const sumKeys = (keys: readonly SecretKey[]): SecretKey =>
  toSecretKey(keys.reduce((sum, key) => sum + toScalar(key), 0n))
const fields = (list: string) =>
  list.split(',').map((field) => ({ type: field.split(' ')[0] ?? '', name: field.split(' ')[1] ?? '' }))

/** Makes the keys of a producer, and the arguments of `Producers.register`. */
export function newProducer(verifier: Verifier, owner: string) {
  const key = newKey()
  const { address: operator, privateKey: operatorKey } = randomWallet()
  const signature = operatorSignature(verifier, { owner, operator, key }, operatorKey)
  const possession = proofOfPossession(verifier, { owner, operator, key })
  const registration = [
    owner,
    operator,
    signature,
    g1(key.toPublicKey()),
    possession,
    '/ip4/127.0.0.1/tcp/9000',
  ] as const
  return { keys: { owner, operator, operatorKey, key }, registration }
}

/** Signs with each member's operator key (EIP-2098). */
export function signEach(members: readonly Member[], digest: Uint8Array): { r: string; vs: string }[] {
  return members.map(({ operatorKey }) => {
    const { r, yParityAndS: vs } = signEcdsa(operatorKey, digest)
    return { r, vs }
  })
}

/** Returns the arguments of `Producers.checkIn`. */
export const signCheckIn = (verifier: Verifier, members: readonly Member[], timestamp: number) =>
  [
    timestamp,
    signEach(members, hashTypedData(verifier, { CheckIn: fields('uint256 timestamp') }, { timestamp })),
  ] as const

export type Outcome = {
  readonly poolId: number
  readonly drawId: bigint
  readonly attempt: bigint
  /** Compressed, like the public shares. */
  readonly groupKey: string
  readonly publicShares: string
}
/** A cluster, and the indices of the members that sign, from 0. */
export type Signers = { readonly cluster: readonly Member[]; readonly indices: readonly number[] }

const membersAt = ({ cluster, indices }: Signers): Member[] => cluster.filter((_, index) => indices.includes(index))
export const randomShares = (members: number): string => concat([randomBytes(48 * members)])

/** Returns a ceremony's result, signed by the drawn members and the dealers. */
export function signResult(
  verifier: Verifier,
  { publicShares, ...outcome }: Outcome,
  members: Signers,
  dealers: Signers,
) {
  const transcriptRoot = randomRoot()
  const CeremonyResult = fields(
    'uint32 poolId,uint32 drawId,uint32 attempt,bytes groupKey,bytes32 publicSharesHash,bytes32 transcriptRoot',
  )
  const digest = hashTypedData(
    verifier,
    { CeremonyResult },
    { ...outcome, publicSharesHash: keccak256(publicShares), transcriptRoot },
  )
  const signature = g2(sumKeys([...membersAt(members), ...membersAt(dealers)].map(({ key }) => key)).sign(digest))
  return {
    attempt: outcome.attempt,
    publicShares,
    transcriptRoot,
    members: toBitmap(members.indices),
    dealers: toBitmap(dealers.indices),
    signature,
  }
}

type Sheet = { readonly poolId: number; readonly termStart: bigint; readonly participation: readonly number[] }

/** Returns a term's participation, signed by the members. The judge is the payroll. */
export function signParticipation(verifier: Verifier, sheet: Sheet, signers: Signers) {
  const digest = hashTypedData(
    verifier,
    { Participation: fields('uint32 poolId,uint32 termStart,uint16[] participation') },
    { ...sheet, participation: sheet.participation },
  )
  return {
    participation: [...sheet.participation],
    signers: toBitmap(signers.indices),
    signatures: signEach(membersAt(signers), digest),
  }
}

export type History = { readonly poolId: number; readonly parentHash: string; readonly depositRoot: string }

/** Returns the secret of the pool's key, P + k·G. The judge is `Pools`. */
export function boundSecret(
  { chainId, verifyingContract }: Verifier,
  groupSecret: SecretKey,
  history: History,
): SecretKey {
  const types = ['bytes32', 'uint256', 'address', 'uint32', 'bytes32[4]', 'bytes32', 'bytes32']
  const point = Object.values(g1(groupSecret.toPublicKey()))
  const values = [
    id('Open Pools bound key'),
    chainId,
    verifyingContract,
    history.poolId,
    point,
    history.parentHash,
    history.depositRoot,
  ]
  return toSecretKey(toScalar(groupSecret) + BigInt(keccak256(AbiCoder.defaultAbiCoder().encode(types, values))))
}

export type DepositTerms = { readonly credentials: string; readonly gwei: bigint; readonly genesisForkVersion: string }

export const signDeposit = (secret: SecretKey, terms: DepositTerms) =>
  secret.sign(depositSigningRoot({ publicKey: compressed(secret), ...terms }))
