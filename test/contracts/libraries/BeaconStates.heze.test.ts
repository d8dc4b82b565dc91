// The frozen contracts against Lodestar's own type of a Heze state, with mainnet's preset and the operator's prover.
import assert from 'node:assert/strict'
import { expect } from 'chai'
import { network } from 'hardhat'
import { toEpoch, toValidatorIndex } from '#common/parse.ts'
import { openState } from '#ethereum/proofs/provable-state.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { ssz } from '#ethereum/ssz.ts'
import { createFilled } from '#test/support/chain/filled-ssz.ts'
import { MAINNET } from '#test/support/network/beacon-state.ts'

const EPOCH = 100_000
const { ethers } = await network.create()
const states = await ethers.deployContract('BeaconStatesHarness')

/** Returns a state in which every list has entries, and the arguments that link it to its block. */
function createState() {
  const { BeaconState } = ssz.heze
  const value = { ...createFilled(BeaconState), slot: EPOCH * MAINNET.slotsPerEpoch }
  const prover = openState({ fork: 'heze', bytes: BeaconState.serialize(value), ...MAINNET })

  const { BeaconBlockHeader } = ssz.phase0
  const block = { ...createFilled(BeaconBlockHeader), slot: value.slot, stateRoot: BeaconState.hashTreeRoot(value) }
  const chain = {
    ...MAINNET,
    blockRoot: bytesToHex(BeaconBlockHeader.hashTreeRoot(block)),
    genesisValidatorsRoot: bytesToHex(value.genesisValidatorsRoot),
  }
  return { value, prover, chain, state: { header: block, genesisBranch: [...prover.genesisBranch] } }
}

/** TypeChain's types want mutable arrays, and the prover's are read-only. */
const toArgument = <Argument>(proof: unknown): Argument => proof as Argument

describe('BeaconStates: a state of Heze', () => {
  const { value, prover, chain, state } = createState()
  const index = toValidatorIndex(2)

  it('proves a validator’s record', () =>
    states.verifyValidator(chain, state, toArgument(prover.proveValidator(index))))

  it('proves balances', async () => {
    const indices = value.balances.map((_, at) => toValidatorIndex(at))

    const balances = await states.balances(chain, state, indices, toArgument(prover.proveBalances(indices)))

    assert.deepEqual([...balances], value.balances.map(BigInt))
  })

  it('proves a RANDAO mix', () =>
    states.verifyRandaoMix(chain, state, EPOCH - 1, toArgument(prover.proveRandaoMix(toEpoch(EPOCH - 1)))))

  it('proves the finalized epoch', () =>
    states.verifyFinalizedEpoch(chain, state, toArgument(prover.proveFinalizedEpoch())))

  it('proves pending deposits', () =>
    states.verifyPendingDeposits(chain, state, toArgument(prover.provePendingDeposits([0, 2]))))

  it('proves a pending withdrawal', () =>
    states.verifyPendingWithdrawal(chain, state, toArgument(prover.provePendingWithdrawal(1))))

  it('proves the latest block hash', () =>
    states.verifyLatestBlockHash(chain, state, toArgument(prover.proveLatestBlockHash())))

  // The harness has no function for this proof. The tests of `Accounting` check it at the position of Gloas.
  it('has the slashings vector where Gloas has it', () => {
    const { gindex } = ssz.heze.BeaconState.getPathInfo(['slashings'])

    assert.equal(gindex, ssz.gloas.BeaconState.getPathInfo(['slashings']).gindex)
  })

  it('refuses a record at another index', async () => {
    const proof = { ...prover.proveValidator(index), index: 1 }

    await expect(states.verifyValidator(chain, state, toArgument(proof))).to.be.revertedWithCustomError(
      states,
      'LeafNotProven',
    )
  })
})
