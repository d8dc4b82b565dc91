import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { Node } from '@chainsafe/persistent-merkle-tree'
import { expect } from 'chai'
import { network } from 'hardhat'
import {
  beaconState,
  MAINNET,
  MINIMAL,
  type StateContent,
  type StateLayout,
} from '#test/support/network/beacon-state.ts'
import { toHex } from '#test/support/network/multiproof.ts'
import { randomBytes, randomInt } from '#test/support/randomness.ts'

type SpecState = {
  readonly fork: string
  readonly content: StateContent
  readonly stateRoot: string
  readonly blockRoot: string
  readonly proofs: Readonly<Record<string, { readonly gindex: string; readonly branch: string[] }>>
}
const { states: specStates } = JSON.parse(readFileSync('test/vectors/beacon-states.json', 'utf8')) as {
  states: SpecState[]
}

const { ethers } = await network.create()
const states = await ethers.deployContract('BeaconStatesHarness')

const KINDS = { fixed: 0n, progressive: 1n }
const LAYOUTS = Object.keys(KINDS) as StateLayout[]
const EPOCH = 100_000
const randomHex = (length = 32) => `0x${randomBytes(length).toString('hex')}`
const genesisValidatorsRoot = randomHex()
const refused = (call: Promise<unknown>, error: string) => expect(call).to.be.revertedWithCustomError(states, error)

const randomEpoch = () => (randomInt(3) === 0 ? Number.POSITIVE_INFINITY : randomInt(2 ** 40))
const randomValidator = () => ({
  publicKey: randomHex(48),
  withdrawalCredentials: randomHex(),
  effectiveBalance: randomInt(2 ** 41),
  slashed: randomInt(2) === 1,
  activationEligibilityEpoch: randomEpoch(),
  activationEpoch: randomEpoch(),
  exitEpoch: randomEpoch(),
  withdrawableEpoch: randomEpoch(),
})

function randomState(layout: StateLayout, preset = MAINNET) {
  const validators = Array.from({ length: randomInt(2, 100) }, randomValidator)
  const state = beaconState({
    layout,
    preset,
    slot: EPOCH * preset.slotsPerEpoch + randomInt(preset.slotsPerEpoch),
    genesisValidatorsRoot,
    validators,
    balances: validators.map(() => randomInt(2 ** 41)),
    mixes: [1, 2, preset.epochsPerHistoricalVector - 1].map((ago) => ({ epoch: EPOCH - ago, mix: randomHex() })),
    pendingWithdrawals: Array.from({ length: randomInt(2, 30) }, () => ({
      validatorIndex: randomInt(2 ** 21),
      amount: randomInt(2 ** 41),
      withdrawableEpoch: randomInt(2 ** 40),
    })),
    ...(layout === 'progressive' ? { latestBlockHash: randomHex() } : {}),
  })
  return { state, chain: { blockRoot: state.blockRoot, genesisValidatorsRoot, ...preset }, count: validators.length }
}

/** Branches that differ from a right one: in one sibling, or in their length. */
function* wrongBranches(branch: readonly string[]): Generator<string[]> {
  for (const at of branch.keys()) yield branch.with(at, randomHex())
  yield branch.slice(1)
  yield branch.slice(0, -1)
  yield [...branch, randomHex()]
  yield [randomHex(), ...branch]
  yield []
}

/** The branch of a position, made up where it lies below the tree's leaves. */
function getBranch(root: Node, gindex: bigint): string[] {
  const branch: string[] = []
  let node = root

  for (const side of gindex.toString(2).slice(1)) {
    branch.unshift(node.isLeaf() ? randomHex() : toHex((side === '1' ? node.left : node.right).root))
    if (!node.isLeaf()) node = side === '1' ? node.right : node.left
  }

  return branch
}

/** Expects that a call refuses each wrong branch. */
async function refusesOthers(branch: readonly string[], call: (branch: string[]) => Promise<unknown>): Promise<void> {
  for (const other of wrongBranches(branch))
    await refused(call(other), other.length === branch.length ? 'LeafNotProven' : 'BadBranchLength')
}

describe('BeaconStates: agreement with the consensus spec', () => {
  for (const { fork, content, stateRoot, blockRoot, proofs } of specStates) {
    it(`of a ${fork} state with ${content.balances?.length} balances`, async () => {
      const state = beaconState(content)
      assert.deepEqual(state.state.header.stateRoot, stateRoot)
      assert.deepEqual(state.blockRoot, blockRoot)

      for (const [name, { gindex, branch }] of Object.entries(proofs)) {
        const [field = '', element] = name.split(' ')
        const path =
          element === undefined ? [field] : [field, Number(element) % content.preset.epochsPerHistoricalVector]
        assert.equal(state.getGindex(...path), BigInt(gindex), name)
        assert.deepEqual(state.getBranch(...path), branch, name)
      }

      const chain = { blockRoot, genesisValidatorsRoot: content.genesisValidatorsRoot, ...content.preset }
      await states.verifyValidator(chain, state.state, state.validator(2))

      const indices = Array.from(content.balances ?? [], (_, index) => index)
      assert.deepEqual(
        [...(await states.balances(chain, state.state, indices, state.balances(indices)))],
        content.balances?.map(BigInt),
      )
      for (const { epoch } of content.mixes ?? [])
        await states.verifyRandaoMix(chain, state.state, epoch, state.randaoMix(epoch))
      await states.verifyPendingWithdrawal(chain, state.state, state.pendingWithdrawal(5))
      if (content.layout === 'progressive')
        await states.verifyLatestBlockHash(chain, state.state, state.latestBlockHash())
    })
  }
})

for (const layout of LAYOUTS) {
  describe(`BeaconStates: a ${layout} state`, () => {
    let { state, chain, count } = randomState(layout)

    it('is verified against its block root, and each field that the contracts read can be proven', async () => {
      for (const preset of [MINIMAL, MAINNET]) {
        ;({ state, chain, count } = randomState(layout, preset))

        const { header } = state.state
        assert.deepEqual([...(await states.open(chain, state.state))], [header.stateRoot, header.slot, KINDS[layout]])
        for (let index = 0; index < count; index++)
          await states.verifyValidator(chain, state.state, state.validator(index))

        for (const ago of [1, 2, preset.epochsPerHistoricalVector - 1]) {
          await states.verifyRandaoMix(chain, state.state, EPOCH - ago, state.randaoMix(EPOCH - ago))
        }

        for (const position of [0, 1])
          await states.verifyPendingWithdrawal(chain, state.state, state.pendingWithdrawal(position))
      }
    })

    it('proves validator records in a registry of two million validators', async () => {
      const validators = [randomValidator()]
      for (const index of [349_525, 1_999_999]) validators[index] = randomValidator()

      const long = beaconState({ layout, preset: MAINNET, slot: 1, genesisValidatorsRoot, validators })

      for (const index of [0, 349_525, 1_999_999]) {
        await states.verifyValidator({ ...chain, blockRoot: long.blockRoot }, long.state, long.validator(index))
      }
    })

    it('A05 is refused with any other header, block root or genesis root', async () => {
      const { header } = state.state
      const others = [
        { ...header, slot: header.slot + 1n },
        { ...header, proposerIndex: header.proposerIndex + 1n },
        { ...header, parentRoot: randomHex() },
        { ...header, stateRoot: randomHex() },
        { ...header, bodyRoot: randomHex() },
      ]
      for (const other of others) await refused(states.open(chain, { ...state.state, header: other }), 'HeaderMismatch')
      await refused(states.open({ ...chain, blockRoot: randomHex() }, state.state), 'HeaderMismatch')
      await refused(states.open({ ...chain, genesisValidatorsRoot: randomHex() }, state.state), 'LayoutNotProven')

      for (const genesisBranch of wrongBranches(state.state.genesisBranch)) {
        await refused(states.open(chain, { ...state.state, genesisBranch }), 'LayoutNotProven')
      }
    })

    it('A70 never passes as a state of another layout', async () => {
      for (const gindex of [40n, 65n, 129n]) {
        if (gindex === state.getGindex('genesisValidatorsRoot')) continue
        await refused(
          states.open(chain, { ...state.state, genesisBranch: getBranch(state.node, gindex) }),
          'LayoutNotProven',
        )
      }
    })

    it('A05 refuses a record that differs in any field, at another index, or with another branch', async () => {
      const proof = state.validator(1)
      const { validator } = proof
      const others = [
        { ...validator, pubkeyRoot: randomHex() },
        { ...validator, withdrawalCredentials: randomHex() },
        { ...validator, effectiveBalance: validator.effectiveBalance + 1n },
        { ...validator, slashed: !validator.slashed },
        { ...validator, activationEligibilityEpoch: validator.activationEligibilityEpoch ^ 1n },
        { ...validator, activationEpoch: validator.activationEpoch ^ 1n },
        { ...validator, exitEpoch: validator.exitEpoch ^ 1n },
        { ...validator, withdrawableEpoch: validator.withdrawableEpoch ^ (1n << 63n) },
      ]
      for (const other of others)
        await refused(states.verifyValidator(chain, state.state, { ...proof, validator: other }), 'LeafNotProven')
      await refused(states.verifyValidator(chain, state.state, { ...proof, index: 2n }), 'LeafNotProven')
      await refusesOthers(proof.branch, (branch) => states.verifyValidator(chain, state.state, { ...proof, branch }))

      for (const index of [2n ** 40n, 2n ** 64n - 1n]) {
        const error = layout === 'progressive' ? 'BadBranchLength' : 'IndexOutOfCapacity'
        await refused(states.verifyValidator(chain, state.state, { ...proof, index }), error)
      }
    })

    it('A05 refuses a mix of another epoch, a mix that can change, and a mix that is gone', async () => {
      const proof = state.randaoMix(EPOCH - 2)
      const vector = MAINNET.epochsPerHistoricalVector
      await refused(states.verifyRandaoMix(chain, state.state, EPOCH - 3, proof), 'LeafNotProven')
      await refused(
        states.verifyRandaoMix(chain, state.state, EPOCH - 2, { ...proof, mix: randomHex() }),
        'LeafNotProven',
      )
      await refusesOthers(proof.branch, (branch) =>
        states.verifyRandaoMix(chain, state.state, EPOCH - 2, { ...proof, branch }),
      )

      for (const epoch of [EPOCH, EPOCH + 1]) {
        await refused(states.verifyRandaoMix(chain, state.state, epoch, state.randaoMix(epoch)), 'MixNotFinal')
      }

      await refused(states.verifyRandaoMix(chain, state.state, EPOCH - vector, state.randaoMix(EPOCH)), 'MixReplaced')
    })

    it('A05 refuses a pending withdrawal that differs in any field, at another position, or with another branch', async () => {
      const proof = state.pendingWithdrawal(1)
      const { withdrawal } = proof
      const others = [
        { ...withdrawal, validatorIndex: withdrawal.validatorIndex + 1n },
        { ...withdrawal, amount: withdrawal.amount + 1n },
        { ...withdrawal, withdrawableEpoch: withdrawal.withdrawableEpoch + 1n },
      ]

      for (const other of others) {
        await refused(
          states.verifyPendingWithdrawal(chain, state.state, { ...proof, withdrawal: other }),
          'LeafNotProven',
        )
      }

      await refused(states.verifyPendingWithdrawal(chain, state.state, { ...proof, position: 2n }), 'LeafNotProven')
      await refusesOthers(proof.branch, (branch) =>
        states.verifyPendingWithdrawal(chain, state.state, { ...proof, branch }),
      )

      const position = BigInt(MAINNET.pendingPartialWithdrawalsLimit)
      const error = layout === 'progressive' ? 'BadBranchLength' : 'IndexOutOfCapacity'
      await refused(states.verifyPendingWithdrawal(chain, state.state, { ...proof, position }), error)
    })

    it('knows the last block hash from Gloas on', async () => {
      if (layout !== 'progressive') {
        return refused(
          states.verifyLatestBlockHash(chain, state.state, { blockHash: randomHex(), branch: [] }),
          'NoBlockHash',
        )
      }

      const proof = state.latestBlockHash()
      await states.verifyLatestBlockHash(chain, state.state, proof)
      await refused(
        states.verifyLatestBlockHash(chain, state.state, { ...proof, blockHash: randomHex() }),
        'LeafNotProven',
      )
      await refusesOthers(proof.branch, (branch) =>
        states.verifyLatestBlockHash(chain, state.state, { ...proof, branch }),
      )
    })
  })
}
