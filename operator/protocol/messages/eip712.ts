import { BoundedMap } from '#common/bounded-map.ts'
import type { Hex, Root } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'

const WORD = 32

/** The chain and the contract that a signature is for. */
export type SigningDomain = { readonly chainId: bigint; readonly contract: Hex }

/** The value of a field: a whole number, or hex for `bytes`, `bytes32` and `address`. */
export type FieldValue = number | bigint | Hex

const hashText = (text: string): Root => keccak256(Buffer.from(text, 'utf8')) as Root

const DOMAIN_TYPE = hashText('EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)')
const NAME = hashText('Open Pools')
const VERSION = hashText('1')

function writeWord(words: Buffer, index: number, value: FieldValue): void {
  const hex = typeof value === 'string' ? value.slice(2) : value.toString(16)
  words.write(hex.padStart(WORD * 2, '0'), index * WORD, 'hex')
}

// A node signs for a few contracts only.
const SEPARATOR_CACHE_SIZE = 16
const separators = new BoundedMap<string, Root>(SEPARATOR_CACHE_SIZE)

/**
 * Returns the EIP-712 domain separator of "Open Pools", version "1", for a chain and a contract.
 */
export function getDomainSeparator(domain: SigningDomain): Root {
  const name = `${domain.chainId}/${domain.contract}`
  const cached = separators.get(name)
  if (cached !== undefined) return cached

  const separator = computeSeparator(domain)
  separators.set(name, separator)
  return separator
}

function computeSeparator({ chainId, contract }: SigningDomain): Root {
  const words = Buffer.alloc(5 * WORD)
  for (const [index, value] of [DOMAIN_TYPE, NAME, VERSION, chainId, contract].entries()) writeWord(words, index, value)
  return keccak256(words) as Root
}

/**
 * Returns a function that hashes structs of an EIP-712 type without inner structs. It takes the
 * values in the order of the fields.
 */
export function createStructHasher(type: string): (values: readonly FieldValue[]) => Root {
  const typeHash = hashText(type)
  const dynamic = type
    .slice(type.indexOf('(') + 1, -1)
    .split(',')
    .map((field) => field.startsWith('bytes '))

  return (values) => {
    const words = Buffer.alloc((values.length + 1) * WORD)
    writeWord(words, 0, typeHash)

    for (const [i, value] of values.entries()) {
      writeWord(
        words,
        i + 1,
        dynamic[i] === true && typeof value === 'string' ? (keccak256(hexToBytes(value)) as Root) : value,
      )
    }

    return keccak256(words) as Root
  }
}

/** Returns the digest to sign: keccak256(0x1901 ‖ domain separator ‖ struct hash). */
export function computeTypedDigest(domainSeparator: Root, structHash: Root): Root {
  const bytes = Buffer.alloc(2 + 2 * WORD)
  bytes.writeUInt16BE(0x1901)
  bytes.write(domainSeparator.slice(2), 2, 'hex')
  bytes.write(structHash.slice(2), 2 + WORD, 'hex')
  return keccak256(bytes) as Root
}
