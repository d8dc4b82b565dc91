// Faults that the proofs plant into the text of the contracts, one at a time, and must then find.
import type { BooksFault } from './books.ts'
import type { SharesFault } from './shares.ts'

const SHARES = 'contracts/libraries/Shares.sol'
const STAKING_POOL = 'contracts/staking/StakingPool.sol'

export const SHARES_FAULTS: readonly SharesFault[] = [
  {
    name: 'a deposit is rounded up',
    text: 'minted = sharesFor(totals, amount, Math.Rounding.Floor)',
    faulty: 'minted = sharesFor(totals, amount, Math.Rounding.Ceil)',
    property: 'DepositOrFeeKeepsPrice',
  },
  {
    name: 'the value of burned shares is rounded up',
    text: 'value = valueOf(totals, burned)',
    faulty: 'value = costOf(totals, burned)',
    property: 'BurnKeepsPriceAndBooks',
  },
  {
    name: 'a part of a request burns too few shares',
    text: 'Math.mulDiv(pending.shares, available, due, Math.Rounding.Ceil)',
    faulty: 'Math.mulDiv(pending.shares, available, due)',
    property: 'PaymentBurnsItsWorth',
  },
  {
    name: 'a withdrawal brings a wei more',
    text: '* payoutBps) / BASIS_POINTS;',
    faulty: '* payoutBps) / BASIS_POINTS + 1;',
    property: 'RoundTripOfBethGainsNothing',
  },
  {
    name: 'the cost of wBondETH is rounded down',
    text: 'totals.totalAssets, totals.shares, Math.Rounding.Ceil)',
    faulty: 'totals.totalAssets, totals.shares)',
    property: 'RoundTripOfWrapperGainsNothing',
  },
  {
    name: 'the cover of a loss is rounded down',
    text: 'loss - reserve, Math.Rounding.Ceil',
    faulty: 'loss - reserve, Math.Rounding.Floor',
    property: 'BondsBearLossFirst',
  },
].map((fault) => ({ ...fault, file: SHARES }))

export const BOOKS_FAULTS: readonly BooksFault[] = [
  {
    name: 'a gain loses a wei',
    contract: 'stakingPool',
    file: STAKING_POOL,
    text: 'held.amount + uint256(change) - fee)',
    faulty: 'held.amount + uint256(change) - fee - Math.min(fee, 1))',
    invariant: 'are all ETH',
  },
  {
    name: 'a loss passes over the bonds',
    contract: 'stakingPool',
    file: STAKING_POOL,
    text: 'if (loss > held.amount) {',
    faulty: 'if (false) {',
    invariant: 'then the bonds',
  },
  {
    name: 'a balance proof forgets the entry queue',
    contract: 'accounting',
    file: 'contracts/staking/Accounting.sol',
    text: '(uint256(sums.balances) + sums.sent)',
    faulty: 'uint256(sums.balances)',
    invariant: 'then the bonds',
  },
  {
    name: 'a part of a request can be claimed again',
    contract: 'withdrawalQueue',
    file: 'contracts/staking/WithdrawalQueue.sol',
    text: '_cursor.part = 0;\n        }\n        if (amount == 0',
    faulty: '}\n        if (amount == 0',
    invariant: 'the ETH that can be claimed',
  },
  {
    name: 'upkeep is paid beside the whole fee',
    contract: 'payroll',
    file: 'contracts/staking/Payroll.sol',
    text: 'fee - lockers - upkeep +',
    faulty: 'fee - lockers +',
    invariant: 'the payroll has what it owes',
  },
  {
    name: 'a redemption is not noted',
    contract: 'windDown',
    file: 'contracts/staking/WindDown.sol',
    text: '_paid[msg.sender] += amount;',
    faulty: '',
    invariant: 'the end can pay all holders',
  },
]
