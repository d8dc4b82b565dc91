import assert from 'node:assert/strict'
import { expect } from 'chai'
import { getBytes, ZeroHash } from 'ethers'
import { network } from 'hardhat'
import { ssz } from '#ethereum/ssz.ts'
import { beaconState, type DepositContent, MAINNET } from '#test/support/network/beacon-state.ts'
import { toHex } from '#test/support/network/multiproof.ts'
import { randomBytes, randomInt } from '#test/support/randomness.ts'

const { ethers } = await network.create()
const states = await ethers.deployContract('BeaconStatesHarness')

const randomHex = (length = 32) => toHex(randomBytes(length))
const genesisValidatorsRoot = randomHex()
const refused = (call: Promise<unknown>, error: string) => expect(call).to.be.revertedWithCustomError(states, error)

/** Neighbours, both sides of where a progressive list's subtrees end, and the end of a long queue. */
const POSITIONS = [0, 1, 4, 5, 20, 21, 22, 1_364, 1_365, 87_380, 87_381, 99_999]

for (const layout of ['fixed', 'progressive'] as const) {
  describe(`BeaconStates: the entry queue and finality of a ${layout} state`, () => {
    const pendingDeposits: DepositContent[] = []

    for (const position of POSITIONS) {
      const sent = { publicKey: randomHex(48), withdrawalCredentials: randomHex(), amount: randomInt(2 ** 41) }
      pendingDeposits[position] = { ...sent, signature: randomHex(96), slot: randomInt(2 ** 40) }
    }

    const content = { layout, preset: MAINNET, slot: 3_200_000, genesisValidatorsRoot }
    const state = beaconState({ ...content, pendingDeposits, finalizedEpoch: 99_998, balances: [1, 2, 3, 4, 5] })
    const chain = { blockRoot: state.blockRoot, genesisValidatorsRoot, ...MAINNET }
    const proof = state.pendingDeposits([4, 5, 87_381])
    const verify = (changes: Partial<typeof proof>) =>
      states.verifyPendingDeposits(chain, state.state, { ...proof, ...changes })
    const at = (...positions: (number | bigint)[]) => ({
      deposits: positions.map((position) => ({ position: BigInt(position), slot: 0n, signatureRoot: ZeroHash })),
    })

    it('proves no deposit, each one, and many together', async () => {
      const some = Array.from({ length: 20 }, () => POSITIONS.filter(() => randomInt(2) === 0))

      for (const positions of [[], POSITIONS, ...POSITIONS.map((position) => [position]), ...some]) {
        await verify(state.pendingDeposits(positions))
      }
    })

    it('computes the root that a deposit has in the queue', async () => {
      const { deposits, leaves } = state.pendingDeposits(POSITIONS)

      for (const [i, queued] of deposits.entries()) {
        const sent = pendingDeposits[Number(queued.position)] ?? assert.fail()
        assert.equal(state.findDeposit(sent), POSITIONS[i])
        assert.equal(state.findDeposit({ ...sent, amount: 1 }), undefined)

        const keyRoot = ssz.BLSPubkey.hashTreeRoot(getBytes(sent.publicKey))
        assert.equal(
          await states.pendingDepositRoot(keyRoot, sent.withdrawalCredentials, sent.amount, queued),
          leaves[i],
        )
      }
    })

    it('refuses any other leaf, sibling or position', async () => {
      for (const i of proof.leaves.keys())
        await refused(verify({ leaves: proof.leaves.with(i, randomHex()) }), 'DepositsNotProven')
      for (const i of proof.siblings.keys())
        await refused(verify({ siblings: proof.siblings.with(i, randomHex()) }), 'DepositsNotProven')
      await refused(verify(at(4, 5, 87_383)), 'DepositsNotProven')
    })

    it('refuses positions that do not ascend, or that no list has', async () => {
      await refused(verify(at(5, 4, 87_381)), 'PositionsNotAscending')
      await refused(verify(at(4, 5, 5)), 'PositionsNotAscending')
      await refused(verify(at(0, 0, 5)), 'PositionsNotAscending')

      for (const beyond of [2n ** 27n, 2n ** 64n - 1n]) {
        await refused(verify(at(4, 5, beyond)), layout === 'progressive' ? 'WrongSiblingCount' : 'IndexOutOfCapacity')
      }
    })

    it('refuses more or fewer leaves and siblings', async () => {
      for (const leaves of [[], proof.leaves.slice(1), [...proof.leaves, ZeroHash]])
        await refused(verify({ leaves }), 'WrongLeafCount')
      await refused(verify({ deposits: [] }), 'WrongLeafCount')
      await refused(verify({ deposits: [], leaves: [] }), 'WrongSiblingCount')
      await refused(verify({ siblings: proof.siblings.slice(1) }), 'WrongSiblingCount')
    })

    it('proves the finalized epoch, and no other', async () => {
      const { epoch, branch } = state.finalizedEpoch()
      await states.verifyFinalizedEpoch(chain, state.state, { epoch: 99_998, branch })
      await refused(states.verifyFinalizedEpoch(chain, state.state, { epoch: epoch + 1n, branch }), 'LeafNotProven')

      for (const field of ['currentJustifiedCheckpoint', 'previousJustifiedCheckpoint']) {
        await refused(
          states.verifyFinalizedEpoch(chain, state.state, { epoch: 0, branch: state.getBranch(field, 'epoch') }),
          'LeafNotProven',
        )
      }

      await refused(
        states.verifyFinalizedEpoch(chain, state.state, { epoch, branch: branch.slice(1) }),
        'BadBranchLength',
      )
    })

    it('proves the length of the registry, also without a balance', async () => {
      const length = state.balances([])
      assert.deepEqual([...(await states.balances(chain, state.state, [], length))], [])
      for (const candidate of [length, state.balances([0, 4])]) assert.equal(await states.validatorCount(candidate), 5n)

      const shorter = beaconState({ ...content, balances: [1, 2, 3, 4] }).balances([])
      await refused(states.balances(chain, state.state, [], { ...length, leaves: shorter.leaves }), 'BalancesNotProven')
      await refused(states.balances(chain, state.state, [], state.balances([0])), 'WrongLeafCount')

      const emptyProof = { leaves: [], siblings: [] }
      await refused(states.balances(chain, state.state, [], emptyProof), 'WrongLeafCount')
      await refused(states.validatorCount(emptyProof), 'WrongLeafCount')
    })
  })
}
