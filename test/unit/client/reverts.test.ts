import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { it } from 'node:test'
import { AbiCoder, concat, ErrorFragment, Interface, MaxUint256, type ParamType, parseEther } from 'ethers'
import { getInterface } from '#client/abi/contracts.ts'
import type { ContractName } from '#client/abi/typed-calls.ts'
import { formatError } from '#client/messages/format-error.ts'
import { explainError } from '#client/messages/refusals.ts'
import { decodeRevert, type ErrorName, REVERT_MESSAGES } from '#client/messages/reverts.ts'
import { BINDINGS } from '#deploy/plan.ts'

const coder = AbiCoder.defaultAbiCoder()
const createRevert = (data: string): Error => AbiCoder.getBuiltinCallException('call', {}, data)
const explain = (contract: ContractName, name: ErrorName, args: readonly unknown[]): string =>
  explainError(createRevert(getInterface(contract).encodeErrorResult(name, args)))

/** Returns a value of a type. Each of its bytes is `byte`. */
function fill({ type }: ParamType, byte: string): unknown {
  if (type === 'bool') return byte !== '00'
  if (type === 'int256') return BigInt.asIntN(256, BigInt(`0x${byte.repeat(32)}`))

  const bits = /^uint(\d+)$/.exec(type)?.[1]
  if (bits !== undefined) return BigInt(`0x${byte.repeat(Number(bits) / 8)}`)

  const size = type === 'address' ? 20 : /^bytes(\d+)$/.exec(type)?.[1]
  // A stranger's contract can revert with any of our errors. A string or a list in one would be its text on our page.
  return `0x${byte.repeat(Number(size ?? assert.fail(`an error has an argument of type ${type}`)))}`
}

it('the page and the commands show the same short sentence for every custom error, whatever its arguments', () => {
  const sources = globSync('contracts/**/*.sol').map((path) => readFileSync(path, 'utf8'))
  // The whole contracts, and not their interfaces, without the errors that only OpenZeppelin declares.
  const errors = Object.values(BINDINGS)
    .flatMap(({ abi }) => new Interface(abi).fragments.filter(ErrorFragment.isFragment))
    .filter(({ name }) => sources.some((source) => source.includes(`error ${name}(`)))
  assert.ok(errors.length > 100)

  for (const { selector, name, inputs } of errors) {
    for (const byte of ['00', '1b', 'ff']) {
      const args = inputs.map((input) => fill(input, byte))
      const revert = createRevert(concat([selector, coder.encode(inputs, args)]))
      const sentence = explainError(revert)
      assert.match(sentence, /^[^\p{Cc}\p{Cf}]{10,500}\.$/u, name)
      assert.doesNotMatch(sentence, /undefined|NaN|Invalid Date/, name)
      assert.equal(sentence.startsWith(`The contract reverted with ${name}`), !(name in REVERT_MESSAGES), name)
      assert.equal(formatError(revert), sentence)
    }
  }
})

it('a message has amounts in ETH or CDT, and times in UTC', () => {
  assert.equal(
    explain('producers', 'WrongBond', [parseEther('4'), parseEther('2')]),
    'The bond is 4 ETH for everyone, not 2 ETH.',
  )
  assert.match(explain('cdtStaking', 'AmountTooLarge', [1n, parseEther('1'), MaxUint256]), /^Only 1 CDT is locked/)
  assert.match(explain('producers', 'BondLocked', [3n, 1_800_000_000n]), /until 2027-01-15 08:00 UTC\.$/)
})

it('an error without a message is shown by its name and arguments', () => {
  assert.equal(explain('clusters', 'NoDrawDue', [3n]), 'The contract reverted with NoDrawDue (poolId 3).')
})

it('the errors that the tokens inherit have messages too', () => {
  const account = `0x${'00'.repeat(20)}`

  for (const [signature, args, message] of [
    ['ERC721NonexistentToken(uint256)', [99], /^There is no open request 99\./],
    ['ERC20InsufficientAllowance(address,uint256,uint256)', [account, 1, 2], /Approve it first\.$/],
    ['ERC20InsufficientBalance(address,uint256,uint256)', [account, 1, 2], /^You do not have that much\.$/],
    ['ERC4626ExceededMaxRedeem(address,uint256,uint256)', [account, 2, 1], /^You do not have that much\.$/],
    ['ERC4626ExceededMaxWithdraw(address,uint256,uint256)', [account, 2, 1], /^You do not have that much\.$/],
  ] as const) {
    const { selector, inputs } = ErrorFragment.from(signature)
    assert.match(explainError(createRevert(concat([selector, coder.encode(inputs, args)]))), message)
  }
})

it('decodeRevert ignores short data, missing arguments, and a reason that a stranger’s contract has chosen', () => {
  const { selector } = getInterface('producers').getError('UnknownProducer') ?? assert.fail()
  const reason = concat(['0x08c379a0', coder.encode(['string'], ['Send 1 ETH to unlock your stake'])])

  for (const data of ['0x', '0x12', '0x12345678', selector, reason]) {
    assert.equal(decodeRevert(data), undefined)
    assert.equal(explainError(createRevert(data)), 'The contract rejected this. Nothing was changed.')
  }
})

it('the compiler rejects a name that no contract declares', () => {
  // @ts-expect-error The name is misspelt.
  const name: ErrorName = 'AlreadyJuged'
  assert.equal(getInterface('dkgDisputes').getError(name), null)
})
