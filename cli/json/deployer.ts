// What `deploy` and `verify` print with --json.
import type { ClockSource } from '#deploy/clock.ts'
import { UNITS, type Unit } from '#deploy/parameters.ts'
import { CONTRACT_NAMES } from '#deploy/plan.ts'
import type { Field } from './fields.ts'
import { address, array, choice, decimal, fieldsFor, hex, integer, map, object, optional, text } from './fields.ts'

const UNIT_NAMES: Readonly<Record<Unit, string | undefined>> = {
  wei: 'wei',
  epochs: 'epochs',
  genesisEpochs: 'epochs of the length at genesis',
  basisPoints: 'basis points',
  partsPerMillion: 'parts per million',
  numbers: undefined,
}

const ADDRESSES = fieldsFor(CONTRACT_NAMES, (name) => address(`The ${name} contract.`))

const PARAMETERS = fieldsFor([...UNITS.keys()], (name) => {
  const unit = name === 'cdtEmission' ? '10⁻¹⁸ CDT a year' : UNIT_NAMES[UNITS.get(name) ?? 'numbers']
  return decimal('See [parameters](parameters.md).', unit)
})

const CHAIN = {
  genesisTime: decimal('The beacon chain’s genesis.', 'seconds since 1970'),
  secondsPerSlot: decimal('The length of a slot at genesis.', 'seconds'),
  slotsPerEpoch: decimal('The length of an epoch.', 'slots'),
  epochsPerHistoricalVector: decimal('`EPOCHS_PER_HISTORICAL_VECTOR`.', 'epochs'),
  epochsPerSlashingsVector: decimal('`EPOCHS_PER_SLASHINGS_VECTOR`.', 'epochs'),
  shardCommitteePeriod: decimal('`SHARD_COMMITTEE_PERIOD`.', 'epochs'),
  pendingPartialWithdrawalsLimit: decimal('`PENDING_PARTIAL_WITHDRAWALS_LIMIT`.'),
  genesisForkVersion: hex('`GENESIS_FORK_VERSION`.'),
  genesisValidatorsRoot: hex('The root that identifies the beacon chain.'),
  depositContract: address('Ethereum’s deposit contract.'),
}

const EXPECTED: Field<bigint | string> = text(
  'The expected value of each field of `chain` or `parameters` that differs, by its name and in its unit.',
)

export const DEPLOYER_OUTPUTS = {
  deploy: object('', ADDRESSES),
  verify: object('It is printed even if the deployment differs from this source.', {
    chainId: decimal('The chain’s id.'),
    deploymentBlock: decimal('The number of the block that created the registry.'),
    origin: optional(
      object('What all addresses are derived from. Absent if the registry’s creation was not found.', {
        creator: address('The account that deployed the contracts.'),
        nonce: integer('Its nonce when it created the registry.'),
      }),
    ),
    addresses: object('The contracts’ addresses.', ADDRESSES),
    contracts: array(
      object('The result for each contract.', {
        name: text('Its key in `addresses`.'),
        address: address('Its address.'),
        codeHash: hex('The Keccak-256 hash of its code.'),
        faults: array(text('How it differs from this source, for people. Empty if it matches.')),
      }),
    ),
    chain: object('The chain’s constants, as the contracts have them.', CHAIN),
    parameters: object('The protocol’s parameters.', PARAMETERS),
    differences: object('The comparison with the beacon node and the known parameter sets.', {
      network: text('The closest parameter set, or the path of `--parameters`.'),
      expected: map(EXPECTED),
    }),
    clockSource: optional(
      choice<ClockSource>('How the contracts tell the slot. Absent if anything differs.', {
        slotNumber: 'by `SLOTNUM`',
        adoptable: 'by the time, although the chain has `SLOTNUM`',
        time: 'by the time, because the chain has no `SLOTNUM`',
      }),
    ),
  }),
}
