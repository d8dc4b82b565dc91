import type { Root } from '#common/ids.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'
import type { QbftInstance, Statement } from '../qbft/types.ts'
import { STATEMENT_CODES } from '../qbft/types.ts'
import { computeTypedDigest } from './eip712.ts'

/** The EIP-712 type of every QBFT statement. Only members of the cluster check them. */
export const QBFT_TYPE =
  'QbftMessage(uint32 poolId,uint64 height,uint8 duty,uint8 messageType,uint32 round,bytes32 value,uint32 preparedRound,bytes32 preparedValue)'

const TYPE_HASH = keccak256(new TextEncoder().encode(QBFT_TYPE))
const WORD = 32

function writeWord(buffer: Buffer, index: number, value: number): void {
  buffer.writeBigUInt64BE(BigInt(value), index * WORD + 24)
}

/**
 * Returns the EIP-712 digest of a statement. It is written by hand, because a general encoder takes
 * ten times as long. A test compares the two.
 */
export function computeQbftDigest(domainSeparator: Root, instance: QbftInstance, statement: Statement): Root {
  const words = Buffer.alloc(9 * WORD)
  words.write(TYPE_HASH.slice(2), 0, 'hex')
  writeWord(words, 1, instance.poolId)
  writeWord(words, 2, instance.height)
  writeWord(words, 3, instance.duty)
  writeWord(words, 4, STATEMENT_CODES[statement.type])
  writeWord(words, 5, statement.round)
  words.write(statement.value.slice(2), 6 * WORD, 'hex')
  writeWord(words, 7, statement.preparedRound)
  words.write(statement.preparedValue.slice(2), 8 * WORD, 'hex')
  return computeTypedDigest(domainSeparator, keccak256(words) as Root)
}
