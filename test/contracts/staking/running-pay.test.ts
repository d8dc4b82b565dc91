import assert from 'node:assert/strict'
import { network } from 'hardhat'
import { toProducerId } from '#common/parse.ts'
import { createReader } from '#contracts/contracts.ts'
import { readRunningPay } from '#operator/app/account/earnings.ts'
import { SimulatedChain } from '#test/support/adapters/simulated-chain.ts'
import { type Network, NO_QUEUE, startNetwork } from '#test/support/network/network.ts'

/** Five days. All other parameters are mainnet's. */
const TERM = 1_125n
const FULL = 10_000
/** Wei that conversions between shares and ETH can cost. */
const ROUNDING = 4n

describe('The pay that an operator shows for a running term', () => {
  let net: Network
  let chain: SimulatedChain
  let restore: () => Promise<void>
  let sources: Parameters<typeof readRunningPay>[0]
  before(async () => {
    const connection = await network.create()
    net = await startNetwork(connection, { parameters: { term: TERM }, rules: NO_QUEUE })
    await net.launch({ pools: 1 })
    await net.advance({ epochs: TERM })
    await net.clusters.requestDraw(1)
    await net.draw()

    chain = new SimulatedChain(connection, net.addresses.registry)

    const contracts = createReader({ rpc: chain.rpc, deployment: await chain.deployment() })
    sources = { contracts, self: toProducerId((await net.clusters.getMembers(1))[0]) }
    restore = await net.save()
  })
  beforeEach(() => restore())

  /** Ends the term with this participation of the first two members. Returns the figures of the first member. */
  async function endTerm(own: number, other: number) {
    const shown = await readRunningPay(sources, await chain.all('latest'))
    assert.ok(shown > 10n ** 12n)

    const blockTag = await net.ethers.provider.getBlockNumber()

    await net.endTerm(1, { participation: [own, other, ...Array(14).fill(FULL)] })

    // Pay is in bETH, whose price rises with each block. So both figures are taken at the earlier price.
    const { shares } = await net.payroll.claimablePay(sources.self)
    return { shown, paid: await net.stakingPool.getPooledEthByShares(shares, { blockTag }) }
  }

  const assertJustBelow = (paid: bigint, limit: bigint): void =>
    assert.ok(paid <= limit && limit - paid <= ROUNDING, `${paid} against ${limit}`)

  for (const [condition, other] of [
    ['all are present', FULL],
    ['another member is absent', 0],
  ] as const) {
    it(`is what endTerm pays if ${condition}`, async () => {
      const { shown, paid } = await endTerm(FULL, other)
      assertJustBelow(paid, shown)
    })
  }

  it('is twice what endTerm pays a member that was absent half of the time', async () => {
    const { shown, paid } = await endTerm(FULL / 2, FULL)
    assertJustBelow(paid, shown / 2n)
  })

  it('is more than endTerm pays if the growth of the balance caps the pay', async () => {
    const validator = await net.getValidator(1)
    validator.balance = Number((await net.payroll.getBaseline(1)).balance) + 1_000_000
    net.beacon.change({ reward: 0 })
    await net.wait({ epochs: 1 })

    const { shown, paid } = await endTerm(FULL, FULL)

    assert.ok(paid > 0n && paid < shown / 2n, `${paid} against ${shown}`)
  })

  it('does not count a term again that was paid', async () => {
    await endTerm(FULL, FULL)
    assert.equal(await readRunningPay(sources, await chain.all('latest')), 0n)
  })
})
