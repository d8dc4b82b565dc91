import assert from 'node:assert/strict'
import { after, beforeEach, describe, it } from 'node:test'
import { AbiCoder } from 'ethers'
import { ETH, startActiveNetwork } from '#test/support/browser/active-network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { openVisit } from '#test/support/browser/visit.ts'

const chain = await startActiveNetwork()
const { producers, payroll, stakingPool, parameters } = chain
const user = await chain.createUser(ETH)
const member = (await chain.clusters.getMembers(1))[0] ?? assert.fail()
await producers.connect(await chain.as((await producers.producer(member)).owner)).proposeOwner(member, user.address)
await producers.connect(await chain.as(user.address)).acceptOwner(member)
await chain.advance({ epochs: parameters.term })
await chain.rotate(1)

beforeEach(await chain.save())
after(() => chain.close())

/** The two ways in which a bond unlocks. */
const ENDINGS = {
  async 'after leaving'() {
    await producers.connect(await chain.as(user.address)).leaveNetwork(member)
    await chain.wait({ epochs: Number(parameters.unbondingPeriod) + 1 })
  },
  async 'after a wind-down'() {
    await chain.wait({ epochs: Number(parameters.windDownAfter) + 1 })
    await chain.windDown.declare()
    await chain.windDown.connect(chain.staker).redeem()
  },
}

/** Returns a result of `claimablePay` as it appears within a node's response. */
const encodePay = ({ shares, cdt }: { readonly shares: bigint; readonly cdt: bigint }): string =>
  AbiCoder.defaultAbiCoder().encode(['uint256', 'uint256'], [shares, cdt]).slice(2)

describe('the page of a producer whose bond is withdrawn', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  for (const [ending, unlockBond] of Object.entries(ENDINGS)) {
    it(`shows the producer until its last pay is claimed ${ending}`, async (t) => {
      await unlockBond()
      await producers.withdrawBond(member)

      const bond = await stakingPool.sharesOf(user.address)
      const { shares: pay } = await payroll.claimablePay(member)
      assert.ok(pay > 0n, 'the producer has unclaimed pay')

      const visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
      t.after(() => visit.close())
      await visit.to('producer')
      await visit.connect()
      await visit.button('Claim pay').waitFor()
      assert.equal(await visit.button('Withdraw the bond').count(), 0)

      await visit.button('Claim pay').click()
      await visit.page.getByRole('heading', { name: 'Run validators' }).waitFor()

      assert.equal(await stakingPool.sharesOf(user.address), bond + pay)
    })
  }

  for (const [missing, change] of Object.entries({ ETH: { shares: 0n }, CDT: { cdt: 0n } })) {
    it(`offers to claim pay that includes no ${missing}`, async (t) => {
      await ENDINGS['after leaving']()
      await producers.withdrawBond(member)

      const { shares, cdt } = await payroll.claimablePay(member)
      const visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
      t.after(() => visit.close())
      visit.wallet.rewriteAnswer = (method, answer) =>
        method === 'eth_call'
          ? String(answer).replace(encodePay({ shares, cdt }), encodePay({ shares, cdt, ...change }))
          : answer

      await visit.to('producer')
      await visit.connect()

      await visit.waitForText(new RegExp(`^Pay in ${missing}\\s*0$`))
      assert.equal(await visit.button('Claim pay').isEnabled(), true)
    })
  }
})
