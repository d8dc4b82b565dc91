// What the producers' commands print with --json. `status` has a file of its own.
import {
  address,
  array,
  boolean,
  choice,
  decimal,
  either,
  type Fields,
  hex,
  integer,
  nullable,
  object,
  optional,
  text,
  tokens,
  unixMilliseconds,
  wei,
} from './fields.ts'
import { PRINTED_TRANSACTION } from './transaction.ts'

const PRODUCER_ID = integer('The producer’s id.')
const OPERATOR = address('The operator key.')
const SIGNING_KEY = hex('The public BLS signing key.')
const SENT_OR_NULL = nullable(hex('The hash of the transaction. Null if nothing was sent.'))

const BOND_ETHER = { shares: tokens('The bETH, as shares.', 'shares'), value: wei('What they are worth.') }

const COVERAGE = {
  producers: array(
    object('The producers that are covered.', { dir: text('The producer’s directory.'), operator: OPERATOR }),
  ),
  gaps: array(array(integer('The first and the last number of each run of producer directories without keys.'))),
}

const REGISTER = object('With the owner’s key:', {
  chainId: decimal('The chain’s id.'),
  producers: array(
    object('The producers that this run has registered.', {
      producerId: PRODUCER_ID,
      operator: OPERATOR,
      signingKey: SIGNING_KEY,
      transaction: hex('The hash of the registration.'),
    }),
  ),
  owner: address('The owner of their bonds.'),
  bond: wei('The bond of each.'),
  payer: address('The operator key that pays the gas.'),
  isPayerLow: boolean('Whether its balance was low before.'),
  funding: wei('The ETH that was to be sent to it.'),
  fundingFailure: nullable(text('Why that transfer is not confirmed. The command then fails with `FUNDING_FAILED`.')),
})

const COLLECT = object('It is printed even if the command fails with `LEFT_BEHIND`.', {
  transactions: array(hex('The hashes of the transactions, all of which have succeeded.')),
  remaining: array(
    object('What each operator key holds and can claim afterwards.', {
      operator: OPERATOR,
      eth: wei('Its ETH.'),
      bEth: object('Its bETH.', BOND_ETHER),
      upkeep: object('Its unclaimed upkeep pay.', {
        ...BOND_ETHER,
        snapshotIds: array(decimal('The balance proofs that owe this pay.')),
      }),
      producer: optional(
        object('Its producer. Absent if the key is not registered.', {
          id: PRODUCER_ID,
          isActive: boolean('False once it has asked to leave.'),
          isOwnedByRecipient: boolean('Whether `--to` is its owner.'),
          pay: object('Its unclaimed pay.', { ...BOND_ETHER, cdt: tokens('The CDT.', 'CDT') }),
        }),
      ),
    }),
  ),
  topUps: array(
    object('The keys that have too little ETH for gas.', {
      operator: OPERATOR,
      amount: wei('The ETH to send to it.'),
      gasPrice: decimal('The gas price that this assumes.', 'wei per gas'),
    }),
  ),
})

const TOP_UP = {
  producerId: PRODUCER_ID,
  missing: wei('What the bond lacked, and was paid.'),
  transaction: SENT_OR_NULL,
}

const EXIT_STATUS = {
  producerId: PRODUCER_ID,
  owner: address('The bond’s owner, according to the node.'),
  status: choice('How far the producer has got.', {
    active: 'it has not asked to leave',
    leaving: 'it has asked to leave',
    gone: 'its bond has been withdrawn',
  }),
  bond: wei('What the bond is worth.'),
  bondUnlocksAt: unixMilliseconds('When the bond unlocks, or would if an active producer left now.'),
  refusal: nullable(
    text(
      'The contract’s error that prevents a withdrawal now, such as `HasNotLeft`, `BondLocked` or `SlashingPauseActive`.',
    ),
  ),
  transaction: SENT_OR_NULL,
}

const FAILURE = object('The producers that have failed. If there is one, the command ends with `PRODUCERS_FAILED`.', {
  producerId: PRODUCER_ID,
  code: text('The error’s code.'),
  message: text('The error’s message, for people.'),
})

const declareOneOrSeveral = <F extends Fields>(fields: F) =>
  either(
    object('With one `--producer`, or none:', fields),
    object('With `--all`, or several `--producer`s:', {
      producers: array(object('The producers that have not failed.', fields)),
      failures: array(FAILURE),
    }),
  )

export const PRODUCER_OUTPUTS = {
  init: object('', {
    producers: array(object('The keys in the data directory.', { operator: OPERATOR, signingKey: SIGNING_KEY })),
    settings: text('The path of the settings file.'),
    notSet: array(text('The flags that `register` and `run` still need, such as `--owner`.')),
  }),
  register: either(REGISTER, {
    ...PRINTED_TRANSACTION,
    about: 'With only the owner’s address, one line for each transaction, as with `--print`:',
  }),
  doctor: array(
    object('An array with one object for each check. It is printed even if the command fails with `PROBLEMS_FOUND`.', {
      what: text('The subject, such as `disk`.'),
      found: text('What was found, for people.'),
      advice: optional(text('What to do about it.')),
      isUnproven: optional(boolean('True if the verdict is `not proven`.')),
      verdict: choice('The result.', {
        ok: 'seen to work',
        'not proven': 'seen neither to work nor to fail',
        problem: 'needs your attention',
      }),
    }),
  ),
  'add-bond': declareOneOrSeveral(TOP_UP),
  collect: COLLECT,
  'change-owner': object('It is printed even if the command fails because it has skipped some of the producers.', {
    step: choice('What was asked for.', ['propose', 'accept', 'cancel']),
    sender: address('The account of the key file.'),
    producers: array(
      object('The producers that it covers.', {
        producerId: PRODUCER_ID,
        result: choice('What happened.', {
          sent: 'the step has succeeded',
          'already done': 'the step was not needed',
          skipped: 'the sender may not take the step',
        }),
        transaction: SENT_OR_NULL,
      }),
    ),
  }),
  leave: declareOneOrSeveral(EXIT_STATUS),
  restore: object('', {
    slot: integer('Everything up to this slot now counts as signed.', 'slot'),
    sourceEpoch: integer('The source of the last attestation that counts as signed.', 'epoch'),
    targetEpoch: integer('Its target. The operator resumes attesting in the next epoch.', 'epoch'),
  }),
  'replace-peer-key': object('', { peerId: text('The new libp2p peer id.') }),
  'slashing-protection export': object('', { to: text('The path of the file that was written.'), ...COVERAGE }),
  'slashing-protection import': object('', { from: text('The path of the file that was read.'), ...COVERAGE }),
}
