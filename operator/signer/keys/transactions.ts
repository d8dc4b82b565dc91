import type { Address, Hex } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import {
  MAX_CALL_VALUE,
  MAX_PRIORITY_FEE,
  type TransactionSigner,
  type UnsignedTransaction,
} from '#ethereum/ports/transaction-signer.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'
import { privateKeyToAddress, signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { SELECTORS } from '../chain/abi.generated.ts'
import type { ContractName, SignerDeployment } from '../chain/port.ts'
import { TransactionError } from '../errors.ts'

/**
 * The allow-list: all functions that an operator calls. None uses a right of the producer's owner, and none moves a
 * token of the caller (docs/decisions/0062-what-the-signer-checks.md).
 */
export const OPERATOR_CALLS: { readonly [C in ContractName]?: readonly (keyof (typeof SELECTORS)[C])[] } = {
  clock: ['adoptSlotNumber'],
  withdrawalQueue: ['finalize'],
  pools: ['requestPool', 'deposit', 'report', 'expire'],
  accounting: ['takeSnapshot', 'proveSlashings', 'proveBalances'],
  poolWithdrawals: ['exitPool', 'withdrawFromPools', 'confirmWithdrawal', 'exitAll'],
  producers: ['checkIn', 'setPeerAddress', 'expel', 'compactList'],
  clusters: ['requestDraw', 'draw'],
  ceremonies: ['completeDkg', 'endTerm'],
  dkgDisputes: ['disputeCommitment', 'disputeConstantTerm', 'disputeDealing'],
  payroll: ['endLastTerm', 'claimPay', 'returnPay', 'claimUpkeep'],
  windDown: ['declare'],
}

/** Returns the name of the allow-listed function that a transaction calls. Undefined if it calls none. */
function findAllowedMethod(addresses: SignerDeployment['addresses'], to: Address, data: Hex): string | undefined {
  const contract = (Object.keys(OPERATOR_CALLS) as ContractName[]).find((name) => addresses[name] === to)
  if (contract === undefined) return undefined

  const selectors: Readonly<Record<string, Hex>> = SELECTORS[contract]
  const methods: readonly string[] = OPERATOR_CALLS[contract] ?? []
  return methods.find((method) => selectors[method] === data.slice(0, 10))
}

/** The functions that pay the fee of a withdrawal request (EIP-7002). They refund the excess. */
const PAYABLE_METHODS: ReadonlySet<string> = new Set(['exitPool', 'exitAll', 'withdrawFromPools'])

/**
 * Transactions are only signed for this many nonces from the account's next one. A hostile operator could otherwise
 * stockpile signed transactions, and send them long after it was removed.
 */
export const MAX_PENDING_NONCES = 16
/**
 * The lower limit for `setPeerAddress`. After a break-in, each stockpiled call lets the attacker register its own peer
 * id for the producer once more.
 */
export const MAX_PENDING_ADDRESS_NONCES = 2

type Sources = {
  /** Reads the account's next nonce from the signer's own execution client. */
  readonly getNonce: () => Promise<number>
  /** Returns the deployment as the signer has read it. Undefined before the first sync. */
  readonly getDeployment: () => Pick<SignerDeployment, 'chainId' | 'addresses'> | undefined
  /** Returns whether this signer has the key of an account, for another of its producers. */
  readonly isOwn: (account: Address) => boolean
}

/** Returns what was expected instead, if the signer must refuse a transaction. Undefined if it is allowed. */
function findViolation(
  { chainId, to, data, value, maxPriorityFeePerGas }: UnsignedTransaction,
  sources: Sources,
): string | undefined {
  const deployment = sources.getDeployment()
  if (deployment === undefined) return 'it has not read the chain yet: check its execution client'
  if (chainId !== deployment.chainId) return `expected chain ${deployment.chainId}, got ${chainId}`
  if (maxPriorityFeePerGas > MAX_PRIORITY_FEE)
    return `expected a priority fee of at most ${MAX_PRIORITY_FEE} wei, got ${maxPriorityFeePerGas}`
  // A plain transfer is only allowed to this signer's own accounts: to itself, which cancels a pending transaction, or
  // to another of its producers, which pays that producer's gas.
  if (data === '0x')
    return sources.isOwn(to) ? undefined : `expected a transfer to an account of this signer, got one to ${to}`

  const method = findAllowedMethod(deployment.addresses, to, data)
  if (method === undefined) return `expected a call of an operator's work, got ${data.slice(0, 10)} to ${to}`

  const maxValue = PAYABLE_METHODS.has(method) ? MAX_CALL_VALUE : 0n
  return value > maxValue ? `expected at most ${maxValue} wei for ${method}, got ${value}` : undefined
}

/** Returns a number as RLP wants it: big-endian, without leading zeros. */
function toMinimalBytes(value: bigint | number): Uint8Array {
  const digits = BigInt(value) === 0n ? '' : value.toString(16)
  return hexToBytes(`0x${digits.length % 2 === 0 ? '' : '0'}${digits}`)
}

/** Returns the RLP of bytes, or of a list (Ethereum's yellow paper, appendix B). */
function encodeRlp(item: Uint8Array | readonly (Uint8Array | readonly [])[]): Uint8Array {
  const [body, offset] = item instanceof Uint8Array ? [item, 0x80] : [Buffer.concat(item.map(encodeRlp)), 0xc0]
  if (offset === 0x80 && body.length === 1 && (body[0] ?? 0) < 0x80) return body

  const length = toMinimalBytes(body.length)
  const head = body.length < 56 ? [offset + body.length] : [offset + 55 + length.length, ...length]
  return Buffer.concat([Uint8Array.from(head), body])
}

/** No other transaction type is signed, so the key cannot delegate its account to code (EIP-7702). */
const EIP_1559_TYPE = Uint8Array.of(2)

/** Returns a signer that uses the operator key, and only signs the transactions that an operator needs. */
export function createTransactionSigner(privateKey: Uint8Array, sources: Sources): TransactionSigner {
  const address = privateKeyToAddress(privateKey)
  const isOwn = (account: Address): boolean => account === address.toLowerCase() || sources.isOwn(account)
  // Concurrent calls share one request. The nonce is not cached, so a wrong answer from the client has no lasting
  // effect.
  let nonceRequest: Promise<number> | undefined

  const assertNonceNear = async ({ nonce, data }: UnsignedTransaction): Promise<void> => {
    nonceRequest ??= sources.getNonce().finally(() => {
      nonceRequest = undefined
    })

    const isAddressChange = data.slice(0, 10) === SELECTORS.producers.setPeerAddress
    const limit = (await nonceRequest) + (isAddressChange ? MAX_PENDING_ADDRESS_NONCES : MAX_PENDING_NONCES)
    if (nonce < limit) return

    const message = `the signer refuses a transaction until earlier ones are in a block of its client: expected a nonce below ${limit}, got ${nonce}`
    throw new TransactionError('NONCE_TOO_HIGH', message, { nonce, limit })
  }

  return {
    address,
    async signTransaction(transaction) {
      const violation = findViolation(transaction, { ...sources, isOwn })
      if (violation !== undefined)
        throw new TransactionError('NOT_OUR_WORK', `the signer refuses a transaction: ${violation}`)
      await assertNonceNear(transaction)

      const { chainId, nonce, maxPriorityFeePerGas, maxFeePerGas, gasLimit, to, value, data } = transaction
      const numbers = [chainId, nonce, maxPriorityFeePerGas, maxFeePerGas, gasLimit].map(toMinimalBytes)
      const fields = [...numbers, hexToBytes(to), toMinimalBytes(value), hexToBytes(data), []] as const
      const signature = signEcdsa(toRoot(keccak256(Buffer.concat([EIP_1559_TYPE, encodeRlp(fields)]))), privateKey)
      const [r, s, v] = [signature.slice(2, 66), signature.slice(66, 130), signature.slice(130)].map((part) =>
        BigInt(`0x${part}`),
      )
      const signed = [(v ?? 0n) - 27n, r ?? 0n, s ?? 0n].map(toMinimalBytes)
      return bytesToHex(Buffer.concat([EIP_1559_TYPE, encodeRlp([...fields, ...signed])]))
    },
  }
}
