// Branded types, so that the compiler tells a slot from an epoch. `parse.ts` creates them from input.
declare const brand: unique symbol
type Brand<Base, Name extends string> = Base & { readonly [brand]: Name }

/** Beacon chain slot. */
export type Slot = Brand<number, 'Slot'>
/** Beacon chain epoch. */
export type Epoch = Brand<number, 'Epoch'>
/** Index into the beacon state's validator registry. */
export type ValidatorIndex = Brand<number, 'ValidatorIndex'>
/** Id of a pool in the `Pools` contract, from 1. */
export type PoolId = Brand<number, 'PoolId'>
/** Id of a block producer in the `Producers` contract, from 1. */
export type ProducerId = Brand<number, 'ProducerId'>
/** A member's position in its cluster, from 1. Its key share is the value of the secret polynomial at this index. */
export type MemberIndex = Brand<number, 'MemberIndex'>
/** Balance in gwei. */
export type Gwei = Brand<bigint, 'Gwei'>
/** Milliseconds since the Unix epoch. */
export type Milliseconds = Brand<number, 'Milliseconds'>
/** 0x-prefixed hex of any length. It is lower case, except for addresses with a checksum (EIP-55). */
export type Hex = `0x${string}`
/** 32 bytes as lower-case hex: a root, a digest, a seed. */
export type Root = Brand<Hex, 'Root'>
/** 20-byte execution address, lower case. */
export type Address = Brand<Hex, 'Address'>
/** Compressed BLS12-381 G1 public key, 48 bytes as lower-case hex. */
export type PublicKey = Brand<Hex, 'PublicKey'>
/** Compressed BLS12-381 G2 signature, 96 bytes as lower-case hex. */
export type BlsSignature = Brand<Hex, 'BlsSignature'>

/**
 * A signature by one member's key share, which only the members of its cluster see. It is uncompressed, 192 bytes as
 * lower-case hex, which saves each receiver the square root of decompression.
 */
export type PartialSignature = Brand<Hex, 'PartialSignature'>
/** secp256k1 signature r ‖ s ‖ v, 65 bytes as lower-case hex. */
export type EcdsaSignature = Brand<Hex, 'EcdsaSignature'>
