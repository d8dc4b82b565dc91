// What the simulated producers of `npm run dev` do by themselves: they check in, and hand pools on when terms end.
import { claimPay } from '#client/calls/actions.ts'
import { BINDINGS } from '#deploy/plan.ts'
import { GWEI, hasValidator, readPools, readValidatorBalance } from '#sdk/testing/balance-proofs.ts'
import { buildBalanceLeaves } from '#sdk/testing/beacon-state.ts'
import type { Fork } from '#sdk/testing/fork.ts'
import { checkIn, drawCluster, hashTypedData, signAsOperator, signCeremonyResult } from '#sdk/testing/launch.ts'
import { HELPER_ACCOUNT } from '#sdk/testing/node.ts'
import type { Rotation } from '../rotations.ts'

const PARTICIPATION_TYPE = 'Participation(uint32 poolId,uint32 termStart,uint16[] participation)'

const connectClusters = ({ addresses, node }: Fork) => BINDINGS.clusters.connect(addresses.clusters, node.provider)

/** Returns made-up basis points from 97 to 100 %, which are always the same for a producer. */
const getParticipation = (producerId: bigint): bigint => 10_000n - ((producerId * 137n) % 300n)

async function signParticipation(fork: Fork, poolId: number) {
  const [members, termStart] = await connectClusters(fork).getTerm(poolId)
  const participation = [...members].map(getParticipation)
  const digest = hashTypedData(fork, fork.addresses.payroll, PARTICIPATION_TYPE, { poolId, termStart, participation })
  const signatures = [...members].map((member) => signAsOperator(member, digest))
  return { participation, signers: 2n ** BigInt(members.length) - 1n, signatures }
}

/** Completes a pool's rotation, which pays the old cluster. `gwei` is the balance of the pool's validator. */
async function endTerm(fork: Fork, { id, index }: { readonly id: number; readonly index: number }, gwei: bigint) {
  const { node, addresses } = fork
  // The simulated validators return ETH without a withdrawal request, which the contracts would penalize as a loss.
  const { balance: baseline } = await BINDINGS.payroll.connect(addresses.payroll, node.provider).getBaseline(id)
  const balances = new Map([[BigInt(index), gwei > baseline ? gwei : baseline]])
  const { timestamp, state, proveValidatorBalances } = await fork.publishState(new Map(buildBalanceLeaves(balances)))
  const balance = { timestamp, state, proof: proveValidatorBalances([BigInt(index)]) }
  const [result, participation] = await Promise.all([signCeremonyResult(fork, id), signParticipation(fork, id)])
  const ceremonies = BINDINGS.ceremonies.connect(addresses.ceremonies, node.provider)
  await node.send(ceremonies.endTerm.populateTransaction(id, result, participation, balance))
}

/** Checks all simulated producers in, and gives a new cluster to each active pool whose term is over. */
export async function runProducers(fork: Fork): Promise<readonly Rotation[]> {
  await checkIn(fork)

  const { node, parameters, clock } = fork
  const clusters = connectClusters(fork)
  const [pools, epoch] = await Promise.all([readPools(fork), clock.epoch()])
  const validatorCount = BigInt(pools.filter(hasValidator).length)
  const rotations: Rotation[] = []

  for (const pool of pools.filter(({ stage }) => stage === 'indexed')) {
    const { termStart } = await clusters.getTerm(pool.id)
    if (epoch < termStart + parameters.term) continue
    await node.send(clusters.requestDraw.populateTransaction(pool.id))
    await drawCluster(fork)
    await endTerm(fork, pool, (await readValidatorBalance(fork)) / GWEI / validatorCount)

    const [members, publicKey] = await Promise.all([clusters.getMembers(pool.id), fork.pools.publicKey(pool.id)])
    rotations.push({ poolId: pool.id, members, publicKey })
  }

  return rotations
}

/** Claims a simulated producer's pay, and gives its CDT to an account. */
export async function giveEarnedCdt(fork: Fork, producerId: number, account: string): Promise<void> {
  const { node, network, addresses } = fork
  await node.send(claimPay(network, producerId))

  const cdt = BINDINGS.cdt.connect(addresses.cdt, node.provider)
  await node.send(cdt.transfer.populateTransaction(account, await cdt.balanceOf(HELPER_ACCOUNT)))
}
