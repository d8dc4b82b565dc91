import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeError } from 'ethers'
import { INTERFACES } from '#upkeep/contracts/interfaces.ts'
import { explain } from '#upkeep/contracts/revert.ts'
import type { ContractName } from '#upkeep/ports/chain.ts'

const ETH = 10n ** 18n
const ACCOUNT = `0x${'ab'.repeat(20)}`
const revert = (data: string): Error =>
  makeError('execution reverted', 'CALL_EXCEPTION', {
    action: 'call',
    data,
    reason: null,
    transaction: { to: null, data: '0x' },
    invocation: null,
    revert: null,
  })
const refusal = (contract: ContractName, name: string, args: readonly unknown[]): string =>
  explain(revert(INTERFACES[contract].encodeErrorResult(name, args)))

test('explain formats a custom error with amounts in ETH and advice', () => {
  assert.equal(
    refusal('producers', 'WrongBond', [4n * ETH, 2n * ETH]),
    'the contract refused: every producer bonds 4 ETH, this is 2 ETH: send exactly that',
  )
  assert.match(
    refusal('stakingPool', 'DepositTooSmall', [ETH / 100n, 1n]),
    /at least 0\.01 ETH, this one is 1 wei: deposit more$/,
  )
  assert.match(
    refusal('withdrawalQueue', 'NothingToClaim', [9n]),
    /no ETH waits for withdrawal request 9: try again after the next balance proof/,
  )
  assert.match(
    refusal('cdtStaking', 'AmountTooLarge', [1n, ETH, 3n * ETH]),
    /position 1 holds 1 CDT, less than 3 CDT: unlock less$/,
  )
  assert.match(refusal('cdtStaking', 'StillLocked', [1n, 1_800_000_000n]), /is locked until 2027-01-15 08:00 UTC$/)
})

test('explain says why a bond cannot be withdrawn yet', () => {
  assert.match(
    refusal('producers', 'HasLeft', [3n, 1_800_000_000n]),
    /left on 2027-01-15 08:00 UTC: "openpools leave --status --producer 3" shows what is next$/,
  )
  assert.match(refusal('producers', 'HasNotLeft', [3n]), /producer 3 has not asked to leave: "openpools leave" does$/)
  assert.match(
    refusal('producers', 'BondLocked', [3n, 1_800_000_000n]),
    /producer 3 is free on 2027-01-15 08:00 UTC: take it then$/,
  )
})

test('explain has a message for every custom error that a command can meet', () => {
  const reachable: readonly (readonly [ContractName, readonly string[]])[] = [
    [
      'stakingPool',
      ['DepositTooSmall', 'MaxDepositExceeded', 'StalePrice', 'SharesWorthless', 'NotEnoughShares', 'RequestTooSmall'],
    ],
    ['stakingPool', ['SlashingPauseActive', 'WoundDown', 'NotWoundDown']],
    ['withdrawalQueue', ['NotRequestOwner', 'NothingToClaim', 'AlreadyPaid', 'PaymentRefused']],
    ['cdtStaking', ['LockTooSmall', 'NotPositionOwner', 'StillLocked', 'AmountTooLarge']],
    [
      'producers',
      [
        'WrongBond',
        'BondTooLarge',
        'OperatorTaken',
        'SigningKeyTaken',
        'InvalidProofOfPossession',
        'InvalidOperatorSignature',
      ],
    ],
    [
      'producers',
      [
        'PeerAddressTooLong',
        'UnknownProducer',
        'NotOwner',
        'HasLeft',
        'HasNotLeft',
        'BondLocked',
        'PenaltiesTooHigh',
        'UnknownOperator',
      ],
    ],
  ]
  const example = (type: string): unknown =>
    type === 'string' ? 'name' : type === 'address' ? ACCOUNT : type === 'bytes32' ? `0x${'00'.repeat(32)}` : 5n
  for (const [contract, names] of reachable) {
    for (const name of names) {
      const inputs = INTERFACES[contract].getError(name)?.inputs
      assert.ok(inputs, `${contract} has no error ${name} any more`)
      const sentence = refusal(
        contract,
        name,
        inputs.map(({ type }) => example(type)),
      )
      assert.match(sentence, /^the contract refused: \S.*/)
      assert.doesNotMatch(sentence, /undefined|refused with|\d{13,}/)
    }
  }
})

test('explain shows an unknown custom error by name and arguments, and other errors in one line', () => {
  assert.equal(refusal('clusters', 'NoDrawDue', [3n]), 'the contract refused with NoDrawDue (poolId 3)')
  assert.equal(explain(revert('0x')), 'the contract refused, without a reason')
  const unknown = makeError('could not coalesce error', 'UNKNOWN_ERROR', {
    error: { message: 'sender is not an EOA' },
  } as never)
  assert.equal(explain(unknown), 'the execution client refused: sender is not an EOA')
  assert.equal(explain(new Error('first\nsecond')), 'first')
})
