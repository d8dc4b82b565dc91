import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { MaxUint256, toBeHex } from 'ethers'
import { claim, lockCdt, redeem, requestWithdrawal, unwrap, wrap } from '#client/calls/actions.ts'
import type { Network } from '#client/network.ts'
import { assertExactAmount } from '#dapp/src/call-checks.ts'
import { partialMock } from '#test/support/mock.ts'

const NAMES = ['stakingPool', 'cdt', 'wrappedBondEther', 'withdrawalQueue', 'cdtStaking', 'windDown']
const addresses = Object.fromEntries(NAMES.map((name, index) => [name, toBeHex(0x100_000 + index, 20)]))
const network = partialMock<Network>({
  chainId: 1n,
  addresses: addresses as Network['addresses'],
  depositContract: toBeHex(0x200_000, 20),
})
const OWNER = toBeHex(0x300_000, 20)

const buildCalls = (amount: bigint) => ({
  request: requestWithdrawal(network, amount),
  unwrap: unwrap(network, amount, OWNER),
  'approval of bETH': wrap(network, amount, OWNER)[0],
  'approval of CDT': lockCdt(network, amount)[0],
})

describe('assertExactAmount', () => {
  for (const [name, call] of Object.entries(buildCalls(MaxUint256)))
    it(`refuses an unlimited ${name}`, () => assert.throws(() => assertExactAmount(network, call), /unlimited/))

  const allowed = { ...buildCalls(10n ** 18n), claim: claim(network, [1n], OWNER), redemption: redeem(network) }

  for (const [name, call] of Object.entries(allowed))
    it(`accepts an ordinary ${name}`, () => assert.doesNotThrow(() => assertExactAmount(network, call)))
})
