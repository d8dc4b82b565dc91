import assert from 'node:assert/strict'
import { network } from 'hardhat'
import type { Gwei, MemberIndex, PoolId, ProducerId, PublicKey, Root } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { createReader } from '#contracts/contracts.ts'
import type { TransactionSender } from '#contracts/transactions/sender.ts'
import { allowsDeposits } from '#ethereum/spec/forks.ts'
import { createDepositChain } from '#operator/adapters/chain/deposit-chain.ts'
import { DepositPartials } from '#operator/deposit/partials.ts'
import {
  DEPOSIT_GAS_LIMIT,
  type DepositPorts,
  getDepositDomain,
  readAnchor,
  sendDeposit,
  signAndShare,
} from '#operator/deposit/pipeline.ts'
import { computeBoundPublicShares } from '#operator/protocol/bls/bound-key.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { createDepositSigner } from '#operator/signer/bound-shares.ts'
import { SimulatedChain } from '#test/support/adapters/simulated-chain.ts'
import { assertReverts } from '#test/support/network/checks.ts'
import { NO_QUEUE, SMALL, startNetwork } from '#test/support/network/network.ts'

const poolId = 1 as PoolId
const { signal } = new AbortController()

/** Returns a pool that waits, and the stages of an operator that holds its whole key. */
async function waiting() {
  const connection = await network.create()
  const net = await startNetwork(connection, { parameters: SMALL, rules: NO_QUEUE })
  await net.launch()
  await net.stake(100n * 10n ** 18n)
  await net.requestPool()
  await net.draw()
  await net.completeDkg(poolId)

  const simulated = new SimulatedChain(connection, await net.registry.getAddress())
  const rpc = simulated.rpc
  const deployment = await simulated.deployment()
  const secret = await net.getGroupSecret(poolId)
  const groupKey = secret.toPublicKey().toHex() as PublicKey
  const self = 1 as ProducerId
  const share = {
    poolId,
    drawId: 1,
    attempt: 1,
    members: [self],
    memberIndex: 1 as MemberIndex,
    groupKey,
    publicShares: [groupKey],
  }
  const terms = { awaitsDeposit: () => true, getTerms: () => ({ domain: getDepositDomain(ports.contracts) }) }
  const signer = createDepositSigner({ get: () => ({ info: share, origin: 'generated', secret }) }, terms)
  const gasUsed: bigint[] = []

  const sendAfter: TransactionSender['sendAfter'] = async (_, { to, data }, gasLimit) => {
    const receipt =
      (await (await net.stranger.sendTransaction({ to, data, gasLimit })).wait()) ?? assert.fail('no receipt')
    gasUsed.push(receipt.gasUsed)
    return {
      status: 'included',
      hash: receipt.hash as Root,
      blockNumber: receipt.blockNumber,
      gasUsed: receipt.gasUsed,
    }
  }

  const { genesisTime, secondsPerSlot, slotsPerEpoch } = deployment.chain
  const ports: DepositPorts = {
    self,
    signer,
    log: silentLog,
    mayDeposit: () => allowsDeposits([net.beacon.forkSchedule]),
    scheme: { combine: combinePartials, verify: verifySignature },
    beacon: { spec: { genesisTimeMs: genesisTime * 1_000, slotDurationMs: secondsPerSlot * 1_000, slotsPerEpoch } },
    contracts: {
      ...deployment,
      ...createReader({ rpc, deployment }),
      chainId: (await net.ethers.provider.getNetwork()).chainId,
    },
    execution: createDepositChain({ rpc, deployment, sender: { sendAfter } }),
  } satisfies Partial<Record<keyof DepositPorts, unknown>> as unknown as DepositPorts
  const read = async () =>
    readAnchor(ports, { poolId, parent: await ports.execution.getHead(signal), slot: net.beacon.slot }, signal)
  const seat = {
    share,
    amount: (await net.pools.pool(poolId)).sent as Gwei,
    partials: new DepositPartials(ports.scheme, () => {}),
  }
  return { net, ports, seat, read, gasUsed }
}

describe('An operator’s deposit, on the real contracts', () => {
  it('gives a validator with our credentials, whose key is the bound one, in less than half of the gas limit', async () => {
    const { net, ports, seat, read, gasUsed } = await waiting()
    const history = await read()
    assert.ok(typeof history !== 'string', String(history))

    const combine = await signAndShare(ports, seat, history)
    assert.equal(await sendDeposit(ports, seat, history, await combine(signal)), 'deposited')
    assert.ok((gasUsed[0] ?? DEPOSIT_GAS_LIMIT) < DEPOSIT_GAS_LIMIT / 2n, String(gasUsed))

    const { tweak, publicKey } = await net.pools.keys(poolId)
    assert.deepEqual(computeBoundPublicShares([seat.share.groupKey], tweak), [publicKey])
    assert.equal(await read(), 'not waiting')

    await net.wait({ epochs: 12 })
    assert.equal((await net.getValidator(poolId)).withdrawalCredentials, await net.stakingPool.withdrawalCredentials())
  })

  it('is not tried after a fork that this release does not know', async () => {
    const { net, read } = await waiting()

    net.beacon.removeBls({ delay: 16_384, dropsDeposits: true })

    assert.equal(await read(), 'unsafe fork')
  })

  it('is not tried from the block on in which the contract finds the price out of date', async () => {
    const { net, read } = await waiting()
    const lastCurrent = Number(await net.stakingPool.lastProofAt()) + net.toSeconds(net.parameters.staleAfter)
    await net.wait({ seconds: lastCurrent - net.ethereum.now - 60 })
    while ((await read()) !== 'price not current') await net.ethereum.mine()
    assert.equal(net.ethereum.now, lastCurrent)

    await assertReverts(net.deposit(poolId), 'StalePrice')
  })
})
