// Lodestar's preset has to be set before any of its modules is loaded.
import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { aggregatePublicKeys, aggregateSignatures, PublicKey as BlstKey, Signature } from '@chainsafe/blst'
import { type ApiClient, getClient } from '@lodestar/api'
import { type BeaconConfig, chainConfigFromJson, createBeaconConfig } from '@lodestar/config'
import { DOMAIN_BEACON_ATTESTER, DOMAIN_BEACON_PROPOSER, DOMAIN_RANDAO } from '@lodestar/params'
import { computeSigningRoot } from '@lodestar/state-transition'
import { type electra, ssz } from '@lodestar/types'
import { type BaseContract, hexlify, isError, JsonRpcProvider } from 'ethers'
import { toEpoch, toValidatorIndex } from '#common/parse.ts'
import { NO_GLOAS } from '#devnet/chain/options.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { type BeaconNodeClient, createBeaconNode } from '#ethereum/beacon/node.ts'
import { type AnchoredState, getStateEpoch, toStateArgs } from '#ethereum/proofs/anchored-state.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { ForkingChain } from '#test/support/chain/forking-chain.ts'
import { StateRecord } from '#test/support/chain/state-record.ts'
import { connectDeployer } from '#test/support/contracts/deployer.ts'
import { g1, g2, newKey } from '#test/support/contracts/signatures.ts'
import { BeaconRootsHarness__factory } from '#typechain/factories/test/contracts/harness/BeaconRootsHarness__factory.ts'
import { BeaconStatesHarness__factory } from '#typechain/factories/test/contracts/harness/BeaconStatesHarness__factory.ts'
import { Bls12381Harness__factory } from '#typechain/factories/test/contracts/harness/Bls12381Harness__factory.ts'
import { createProofs, createProverThread } from '#upkeep/proofs/prover.ts'

const VALIDATORS = 16
const PACE_MS = 100

const corrupt = (hex: string): string => `0x${hex.slice(2, 4) === 'ff' ? '00' : 'ff'}${hex.slice(4)}`

// The operator's proofs, and the contracts that judge them, on states, blocks and attestations of a chain that runs.
describe('proofs on the local chain in Fulu', () => {
  let chain: ForkingChain
  let provider: JsonRpcProvider
  let beacon: BeaconNodeClient
  let record: StateRecord
  let states: BaseContract
  let roots: BaseContract
  let bls: BaseContract
  const stop = new AbortController()

  const answer = (contract: BaseContract, method: string, ...args: readonly unknown[]): Promise<unknown> =>
    contract.getFunction(method).staticCall(...args)

  /** Returns the name of the error with which a contract refuses. */
  async function verdict(contract: BaseContract, method: string, ...args: readonly unknown[]): Promise<string> {
    try {
      await answer(contract, method, ...args)
      return 'accepted'
    } catch (error) {
      if (isError(error, 'CALL_EXCEPTION')) return error.revert?.name ?? error.message
      throw error
    }
  }

  /** Returns a state that the execution client can look up too. */
  async function getStateFrom(epoch: number): Promise<AnchoredState> {
    for (let newest = record.newest; ; newest = record.newest) {
      const latest = (await provider.getBlock('latest'))?.timestamp ?? 0
      if (newest !== undefined && latest >= newest.timestamp && getStateEpoch(newest) >= epoch) return newest
      await sleep(PACE_MS)
    }
  }

  /**
   * Returns a state of an epoch that changes the mix. One epoch in 90 does not: its four reveals
   * cancel out if each of its proposers has an even number of slots.
   */
  async function stateBeforeNewMix(epoch: number): Promise<AnchoredState> {
    const early = await getStateFrom(epoch)
    const requestedEpoch = toEpoch(getStateEpoch(early))
    const { state } = await getStateFrom(requestedEpoch + 1)
    return state.proveRandaoMix(requestedEpoch).mix === state.proveRandaoMix(toEpoch(requestedEpoch - 1)).mix
      ? stateBeforeNewMix(requestedEpoch + 1)
      : early
  }

  /** What a contract knows of the chain, and the block root that it looks up under a time. */
  async function known({ timestamp }: Pick<AnchoredState, 'timestamp'>) {
    const { genesisValidatorsRoot, slotsPerEpoch, epochsPerHistoricalVector, values } = beacon.spec
    const pendingPartialWithdrawalsLimit = BigInt(values.PENDING_PARTIAL_WITHDRAWALS_LIMIT ?? 0)
    const blockRoot = await answer(roots, 'parentRootAt', timestamp)
    return {
      blockRoot,
      genesisValidatorsRoot,
      slotsPerEpoch,
      epochsPerHistoricalVector,
      pendingPartialWithdrawalsLimit,
    }
  }

  before(async () => {
    chain = await ForkingChain.start({ slotsBehind: 1_500, paceMs: PACE_MS, gloasEpoch: NO_GLOAS })
    provider = new JsonRpcProvider(chain.executionUrl, undefined, { pollingInterval: 50, cacheTimeout: -1 })
    beacon = createBeaconNode({
      url: chain.beaconUrl,
      spec: await loadBeaconSpec(chain.beaconUrl),
      log: recordingLog(),
    })
    record = new StateRecord(beacon, stop.signal)

    const signer = connectDeployer(provider)
    states = await new BeaconStatesHarness__factory(signer).deploy()
    await states.waitForDeployment()
    roots = await new BeaconRootsHarness__factory(signer).deploy()
    await roots.waitForDeployment()
    bls = await new Bls12381Harness__factory(signer).deploy()
    await bls.waitForDeployment()
  })

  after(async () => {
    stop.abort()
    provider?.destroy()
    await chain?.stop()
  })

  it('A05 show records and balances of the state that they are from, and of no other', async () => {
    const first = await getStateFrom(1)
    const second = await getStateFrom(Number(getStateEpoch(first)) + 2)
    const indices = Array.from({ length: VALIDATORS }, (_, index) => toValidatorIndex(index))

    for (const [from, other] of [
      [first, second],
      [second, first],
    ] as const) {
      const { state } = from
      const facts = await known(from)
      const proof = toStateArgs(from)
      const balances = await answer(states, 'balances', facts, proof, indices, state.proveBalances(indices))
      assert.deepEqual([...(balances as Iterable<bigint>)], indices.map(state.getBalance))
      assert.equal(
        await verdict(states, 'balances', facts, proof, indices, other.state.proveBalances(indices)),
        'BalancesNotProven',
      )

      for (const index of [0, 7, VALIDATORS - 1].map(toValidatorIndex)) {
        assert.equal(await verdict(states, 'verifyValidator', facts, proof, state.proveValidator(index)), 'accepted')

        const { branch } = other.state.proveValidator(index)
        assert.equal(
          await verdict(states, 'verifyValidator', facts, proof, { ...state.proveValidator(index), branch }),
          'LeafNotProven',
        )
      }

      // The block of another time vouches for another state.
      assert.notEqual(await verdict(states, 'open', await known(other), proof), 'accepted')
    }
  })

  it('A35 take the mix of an epoch from any state after it, the same one, and from none before or beyond the vector', async () => {
    const { epochsPerHistoricalVector: vector } = beacon.spec
    const early = await stateBeforeNewMix(3)
    const requestedEpoch = toEpoch(getStateEpoch(early))
    assert.throws(() => early.state.proveRandaoMix(requestedEpoch), { code: 'EPOCH_OUT_OF_VECTOR' })

    const mixes = new Set<string>()

    for (const epoch of [requestedEpoch + 1, requestedEpoch + 4]) {
      const from = await getStateFrom(epoch)
      const randao = from.state.proveRandaoMix(requestedEpoch)
      const judge = async (proof: object) =>
        verdict(states, 'verifyRandaoMix', await known(from), toStateArgs(from), requestedEpoch, proof)
      mixes.add(randao.mix)
      assert.equal(await judge(randao), 'accepted')
      assert.equal(await judge(from.state.proveRandaoMix(toEpoch(requestedEpoch - 1))), 'LeafNotProven')
      assert.equal(await judge({ ...randao, mix: corrupt(randao.mix) }), 'LeafNotProven')
    }

    assert.equal(mixes.size, 1)

    chain.paceMs = 0

    const beyond = await getStateFrom(requestedEpoch + vector)
    chain.paceMs = PACE_MS
    assert.throws(() => beyond.state.proveRandaoMix(requestedEpoch), { code: 'EPOCH_OUT_OF_VECTOR' })

    // A mix of a later epoch stands in its place.
    const today = beyond.state.proveRandaoMix(toEpoch(getStateEpoch(beyond) - 1n))
    assert.notEqual(
      await verdict(states, 'verifyRandaoMix', await known(beyond), toStateArgs(beyond), requestedEpoch, today),
      'accepted',
    )
  })

  it('are answered by the thread as the contracts take them', async () => {
    const proofs = createProofs({
      beacon,
      requestProof: createProverThread({ urls: [chain.beaconUrl], spec: beacon.spec }, stop.signal),
    })
    const validator = toValidatorIndex(5)
    const [proven, { state }] = await chain.withClockStopped(async () => {
      const proven = (await proofs.proveValidatorBalance(validator)) ?? assert.fail('no proof')
      return [proven, await record.before(proven.timestamp)] as const
    })
    while (((await provider.getBlock('latest'))?.timestamp ?? 0) < proven.timestamp) await sleep(PACE_MS)
    const balance = await answer(states, 'balance', await known(proven), proven.state, validator, proven.proof)
    assert.equal(balance, state.getBalance(validator))
  })

  /** Right as it is; wrong for another message, another key, another signature and half of the keys. */
  async function verifies(signed: {
    readonly keys: readonly BlstKey[]
    readonly root: Uint8Array
    readonly signature: Uint8Array
  }) {
    const { keys, root } = signed
    const signature = Signature.fromBytes(signed.signature)
    const addKeys = (subset: readonly BlstKey[]) => g1(aggregatePublicKeys([...subset]))
    const judge = (what: { readonly by?: object; readonly root?: Uint8Array; readonly signature?: Signature }) =>
      answer(bls, 'verify', what.by ?? addKeys(keys), what.root ?? root, g2(what.signature ?? signature))
    assert.equal(await judge({}), true)
    assert.equal(await judge({ root: hexToBytes(corrupt(hexlify(root))) }), false)
    assert.equal(await judge({ by: g1(newKey().toPublicKey()) }), false)
    assert.equal(await judge({ signature: aggregateSignatures([signature, newKey().sign(root)]) }), false)
    if (keys.length > 1) assert.equal(await judge({ by: addKeys(keys.slice(1)) }), false)
  }

  async function verifyLastBlocks(): Promise<void> {
    const { api, config } = await connect(chain.beaconUrl)
    const { slotsPerEpoch } = beacon.spec
    const validators = await beacon.getValidators(
      Array.from({ length: VALIDATORS }, (_, index) => toValidatorIndex(index)),
      'head',
    )
    const getKey = (index: number): BlstKey => BlstKey.fromBytes(hexToBytes(validators[index]?.publicKey ?? '0x'))
    const head = chain.slot

    for (const slot of [head - 1, head - 6]) {
      const { message, signature } = (
        await api.beacon.getBlockV2({ blockId: slot })
      ).value() as electra.SignedBeaconBlock
      const root = computeSigningRoot(
        ssz.electra.BeaconBlock,
        message,
        config.getDomain(slot, DOMAIN_BEACON_PROPOSER, slot),
      )
      const proposer = getKey(message.proposerIndex)
      await verifies({ keys: [proposer], root, signature })

      const epoch = Math.floor(slot / slotsPerEpoch)
      const randao = computeSigningRoot(ssz.Epoch, epoch, config.getDomain(slot, DOMAIN_RANDAO, slot))
      await verifies({ keys: [proposer], root: randao, signature: message.body.randaoReveal })

      const [attestation] = message.body.attestations
      assert.ok(attestation)

      const attesters = (await api.beacon.getEpochCommittees({ stateId: slot, slot: attestation.data.slot })).value()
      const members = attesters.flatMap((committee) => committee.validators)
      assert.equal(members.length, attestation.aggregationBits.bitLen)

      const present = members.filter((_, at) => attestation.aggregationBits.get(at))
      const attesterDomain = config.getDomain(slot, DOMAIN_BEACON_ATTESTER, attestation.data.slot)
      const attestationRoot = computeSigningRoot(ssz.phase0.AttestationData, attestation.data, attesterDomain)
      await verifies({ keys: present.map(getKey), root: attestationRoot, signature: attestation.signature })
    }
  }

  // A chain that runs on would forget the state with the committees of the older block.
  it('verify the signatures of the chain’s own blocks and attestations, and only as they are', () =>
    chain.withClockStopped(verifyLastBlocks))
})

async function connect(baseUrl: string): Promise<{ readonly api: ApiClient; readonly config: BeaconConfig }> {
  const bootstrap = getClient({ baseUrl }, { config: createBeaconConfig({}, new Uint8Array(32)) })
  const { genesisValidatorsRoot } = (await bootstrap.beacon.getGenesis()).value()
  const config = createBeaconConfig(
    chainConfigFromJson((await bootstrap.config.getSpec()).value()),
    genesisValidatorsRoot,
  )
  return { api: getClient({ baseUrl }, { config }), config }
}
