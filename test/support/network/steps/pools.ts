import type { SecretKey } from '@chainsafe/blst'
import { getBytes, ZeroHash } from 'ethers'
import { at } from '#test/support/at.ts'
import { compressed } from '#test/support/contracts/deposits.ts'
import { g1, g2, newKey } from '#test/support/contracts/signatures.ts'
import type { Validator } from '#test/support/ethereum/beacon-epoch.ts'
import type { Anchored } from '#test/support/ethereum/ethereum.ts'
import { type Deployment, getEvents } from '../deployment.ts'
import {
  boundSecret,
  type Member,
  type Outcome,
  randomShares,
  signDeposit,
  signParticipation,
  signResult,
} from '../signing.ts'

/** The values of `PoolStage`. */
export const STAGE = {
  none: 0n,
  requested: 1n,
  deposited: 2n,
  indexed: 3n,
  exiting: 4n,
  stopped: 5n,
  closed: 6n,
  expired: 7n,
} as const
/** Wei that are sent for each request of EIP-7002. What is too much comes back. */
export const REQUEST_FEE = 1_000_000n

const NO_STATE = {
  header: { slot: 0, proposerIndex: 0, parentRoot: ZeroHash, stateRoot: ZeroHash, bodyRoot: ZeroHash },
  genesisBranch: [],
}
/** For a draw whose seed is known. */
export const NO_SEED = {
  timestamp: 0,
  state: NO_STATE,
  randao: { mix: ZeroHash, branch: [] },
  finality: { epoch: 0, branch: [] },
}
/** For the term of a pool without an index. */
export const NO_BALANCE = { timestamp: 0, state: NO_STATE, proof: { leaves: [], siblings: [] } }
export const NO_PARTICIPATION = { participation: [], signers: 0n, signatures: [] }

/** Overrides of what is signed of a ceremony, and the indices of the signers, if not all members sign. */
export type ResultOptions = Partial<Outcome> & {
  readonly members?: readonly number[]
  readonly dealers?: readonly number[]
}
/** Without choices all members have served in full, and the first t sign. */
export type ParticipationOptions = {
  readonly participation?: readonly number[]
  readonly signers?: readonly number[]
  readonly termStart?: bigint
}

const listIndices = (length: number) => Array.from({ length }, (_, i) => i)

/** Steps in the life of a pool and its clusters. */
export function poolSteps(deployment: Deployment, getMember: (id: bigint) => Member) {
  const {
    ethereum,
    beacon,
    ethers,
    verifier,
    pools,
    clusters,
    ceremonies,
    payroll,
    poolWithdrawals,
    stakingPool,
    depositContract,
  } = deployment
  /** By the compressed group key, so that it outlasts `save`. */
  const secrets = new Map<string, SecretKey>()

  /** Returns the secret of a pool's group key, P. */
  async function getGroupSecret(poolId: number): Promise<SecretKey> {
    const secret = secrets.get((await pools.keys(poolId)).groupKey)
    if (secret === undefined) throw new Error(`expected that pool ${poolId} has a key from buildDkgArgs`)
    return secret
  }

  /** Returns a pool's validator on the simulated beacon chain. A test may change it. */
  async function getValidator(poolId: number): Promise<Validator> {
    const validator = beacon.validators.get(await pools.publicKey(poolId))
    if (validator === undefined) throw new Error(`expected that pool ${poolId} has left the entry queue`)
    return validator
  }

  const getCluster = async (poolId: number) => (await clusters.getMembers(poolId)).map(getMember)

  /** Makes blocks until the state before the last one is of this epoch, or of a later one. */
  async function toEpoch(epoch: number | bigint): Promise<void> {
    const slot = Number(epoch) * beacon.rules.preset.slotsPerEpoch
    if (beacon.slot < slot) await ethereum.mine(slot)
    if (beacon.slot === slot) await ethereum.mine()
  }

  // Arguments of calls

  /** Proves the seed of the oldest open draw, by the state before the last block. */
  async function seedProof() {
    const epoch = Number(await clusters.getSeedEpoch(await clusters.nextDrawId()))
    const { timestamp, state } = await ethereum.stateAt()
    return { timestamp, state: state.state, randao: state.randaoMix(epoch), finality: state.finalizedEpoch() }
  }

  /** Signs the result of the pool's ceremony, for the attempt of the next block. */
  async function signCeremonyResult(poolId: number, choices: ResultOptions = {}) {
    const { drawId, members, dealers } = await clusters.getCeremony(poolId)
    const { latestDrawEpoch } = await clusters.cluster(poolId)
    const epoch = BigInt(Math.floor((beacon.slot + 1) / beacon.rules.preset.slotsPerEpoch))
    const attempt = (epoch - latestDrawEpoch) / deployment.parameters.attemptLength + 1n
    const {
      members: signers = listIndices(members.length),
      dealers: signingDealers = listIndices(dealers.length),
      ...changes
    } = choices
    const groupKey = changes.groupKey ?? (await pools.keys(poolId)).groupKey
    const outcome = { poolId, drawId, attempt, groupKey, publicShares: randomShares(members.length), ...changes }
    const drawn = members.map(getMember)
    const old = dealers.map(getMember)
    return signResult(
      verifier(ceremonies),
      outcome,
      { cluster: drawn, indices: signers },
      { cluster: old, indices: signingDealers },
    )
  }

  /** Returns the arguments of `completeDkg`. */
  async function buildDkgArgs(
    poolId: number,
    { groupSecret = newKey(), ...choices }: ResultOptions & { readonly groupSecret?: SecretKey } = {},
  ) {
    secrets.set(compressed(groupSecret), groupSecret)
    return [
      poolId,
      g1(groupSecret.toPublicKey()),
      await signCeremonyResult(poolId, { groupKey: compressed(groupSecret), ...choices }),
    ] as const
  }

  /** Returns the arguments of `Pools.deposit` for the next block, and the secret of the key that it would have. */
  async function buildDepositArgs(poolId: number) {
    const groupSecret = await getGroupSecret(poolId)
    const parent = await ethers.provider.getBlock('latest')
    const history = {
      poolId,
      parentHash: parent?.hash ?? ZeroHash,
      depositRoot: await depositContract.get_deposit_root(),
    }
    const secret = boundSecret(verifier(pools), groupSecret, history)
    const credentials = await stakingPool.withdrawalCredentials()
    const { sent } = await pools.pool(poolId)
    const terms = { credentials, gwei: sent, genesisForkVersion: deployment.facts.genesisForkVersion }
    const count = Buffer.from(getBytes(await depositContract.get_deposit_count())).readBigUInt64LE()
    const call = [
      poolId,
      g1(groupSecret.toPublicKey()),
      parent?.number ?? 0,
      count,
      g2(signDeposit(secret, terms)),
    ] as const
    return { call, secret, terms }
  }

  /** Proves a pool's record and balance, by the state before the last block or by another. */
  async function provePool(poolId: number, anchored?: Anchored) {
    const { timestamp, state } = anchored ?? (await ethereum.stateAt())
    const { index } = await getValidator(poolId)
    return { timestamp, state: state.state, record: state.validator(index), balance: state.balances([index]) }
  }

  /** Proves the balance that ends a term. */
  async function balanceOf(poolId: number, anchored?: Anchored) {
    const { timestamp, state, balance } = await provePool(poolId, anchored)
    return { timestamp, state, proof: balance }
  }

  /** Signs the participation of the pool's present cluster. */
  async function buildParticipationArgs(poolId: number, choices: ParticipationOptions = {}) {
    const { members, termStart } = await clusters.getTerm(poolId)
    const { participation = members.map(() => 10_000), signers = listIndices(Math.ceil((2 * members.length) / 3)) } =
      choices
    const sheet = { poolId, termStart: choices.termStart ?? termStart, participation }
    return signParticipation(verifier(payroll), sheet, { cluster: members.map(getMember), indices: signers })
  }

  /** Returns the arguments of `endTerm`. */
  async function buildEndTermArgs(
    poolId: number,
    choices: ParticipationOptions & { readonly result?: ResultOptions } = {},
  ) {
    const result = await signCeremonyResult(poolId, choices.result)
    if ((await pools.pool(poolId)).stage === STAGE.deposited)
      return [poolId, result, NO_PARTICIPATION, NO_BALANCE] as const
    return [poolId, result, await buildParticipationArgs(poolId, choices), await balanceOf(poolId)] as const
  }

  // Steps

  /** Returns the pool's id. */
  const requestPool = async () => Number(at(await getEvents(pools.requestPool(), pools, 'PoolRequested'), 0)[0])
  /** Waits until the seed of the oldest open draw is final. */
  const toSeed = async () =>
    toEpoch(Number(await clusters.getSeedEpoch(await clusters.nextDrawId())) + 1 + beacon.rules.finalityLag)

  /** Carries out all open draws. Waits for their seeds. */
  async function draw(): Promise<void> {
    for (let calls = 0; (await clusters.oldestRequest()) !== ethers.MaxUint256; calls++) {
      if (calls === 1_000) throw new Error(`expected all draws to end within ${calls} calls`)
      await toSeed()
      await clusters.draw(await seedProof(), 1_000)
    }
  }

  const completeDkg = async (...params: Parameters<typeof buildDkgArgs>) =>
    ceremonies.completeDkg(...(await buildDkgArgs(...params)))
  const deposit = async (poolId: number) => pools.deposit(...(await buildDepositArgs(poolId)).call)

  /** Takes so many pools from their request into the entry queue. Returns their ids. */
  async function makePools(count = 1): Promise<number[]> {
    const poolIds: number[] = []
    while (poolIds.length < count) poolIds.push(await requestPool())
    await draw()

    for (const poolId of poolIds) {
      await completeDkg(poolId)
      await deposit(poolId)
    }

    return poolIds
  }

  const report = async (poolId: number, anchored?: Anchored) => pools.report(poolId, await provePool(poolId, anchored))
  const exitPool = async (poolId: number) =>
    poolWithdrawals.exitPool(poolId, await provePool(poolId), { value: REQUEST_FEE })
  const endTerm = async (...params: Parameters<typeof buildEndTermArgs>) =>
    ceremonies.endTerm(...(await buildEndTermArgs(...params)))

  /** Requests the draw for a pool whose term is over, draws, and ends the term. */
  async function rotate(...params: Parameters<typeof buildEndTermArgs>) {
    await clusters.requestDraw(params[0])
    await draw()
    return endTerm(...params)
  }

  /** Reports all that the state before the last block shows, and that the contracts do not know. Returns the pools. */
  async function reportAll(): Promise<number[]> {
    const reported: number[] = []
    const anchored = await ethereum.stateAt()
    const epoch = anchored.state.state.header.slot / BigInt(beacon.rules.preset.slotsPerEpoch)

    for (let poolId = 1, last = await pools.lastPoolId(); poolId <= last; poolId++) {
      const { stage, penaltyEpoch } = await pools.pool(poolId)
      if (stage < STAGE.deposited || stage >= STAGE.closed) continue

      const index = beacon.validators.get(await pools.publicKey(poolId))?.index
      const seen = index === undefined ? undefined : anchored.state.getRecord(index)
      if (seen === undefined) continue

      const { slashed, exitEpoch = Infinity, withdrawableEpoch = Infinity, balance } = seen
      let shown: bigint = exitEpoch === Infinity ? STAGE.indexed : STAGE.exiting
      if (slashed || exitEpoch <= epoch) shown = STAGE.stopped
      if (withdrawableEpoch <= epoch && balance < 1e9) shown = STAGE.closed
      if (shown <= stage && !(slashed && penaltyEpoch === 0n)) continue
      await report(poolId, anchored)
      reported.push(poolId)
    }

    return reported
  }

  const questions = { getGroupSecret, getValidator, getCluster }
  const builders = {
    seedProof,
    signCeremonyResult,
    buildDkgArgs,
    buildDepositArgs,
    provePool,
    balanceOf,
    buildParticipationArgs,
    buildEndTermArgs,
  }
  const steps = {
    toEpoch,
    requestPool,
    toSeed,
    draw,
    completeDkg,
    deposit,
    makePools,
    report,
    reportAll,
    exitPool,
    endTerm,
    rotate,
  }
  return { ...questions, ...builders, ...steps }
}
