import assert from 'node:assert/strict'
import { aggregatePublicKeys } from '@chainsafe/blst'
import { expect } from 'chai'
import { parseEther, ZeroAddress } from 'ethers'
import { network } from 'hardhat'
import { at } from '../../support/at.ts'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import { g1, g1Bytes, newKey, operatorSignature, proofOfPossession } from '../../support/contracts/signatures.ts'
import type { Member } from '../../support/network/chain.ts'
import { startNetwork } from '../../support/network/network.ts'
import { randomWallet } from '../../support/randomness.ts'

const connection = await network.create()
const eth = parseEther
const ADDRESS = '/ip4/203.0.113.7/tcp/9000/p2p/16Uiu2HAmPq4TeyxWtvvD2wfBZbNzqvYkPVZ5oNr1mN2wYBoLWmPp'
const [BAD_DEALING, ABSENT] = [0n, 2n]
const OPERATOR = randomWallet()
const ROLES = { owner: randomWallet().address, operator: OPERATOR.address }

const fresh = async () => {
  const world = await startNetwork(connection, { maxGrowth: 1_000_000n })
  const key = newKey()
  const registration = { ...ROLES, key }
  const signature = operatorSignature(world.judged, registration, OPERATOR.privateKey)
  return { ...world, key, signature, proof: proofOfPossession(world.judged, registration) }
}
const load = () => connection.networkHelpers.loadFixture(fresh)

describe('Producers', () => {
  it('register with a bond in ETH, for an owner who sends nothing', async () => {
    const { producers, stakingPool, stranger, key, signature, proof, parameters } = await load()
    const signingKey = g1(key.toPublicKey())
    const { owner, operator } = ROLES
    const sent = producers.connect(stranger).register(owner, operator, signature, signingKey, proof, ADDRESS, { value: parameters.bond })
    await expect(sent).to.emit(producers, 'ProducerRegistered').withArgs(1n, owner, operator, Object.values(signingKey), ADDRESS)
    const producer = await producers.producer(1n)
    assert.deepEqual([producer.owner, producer.operator, producer.peerAddress, producer.shares], [owner, operator, ADDRESS, eth('4')])
    assert.deepEqual([...producer.signingKey], Object.values(signingKey))
    assert.deepEqual([...(await producers.sumOfKeys([1n]))], Object.values(signingKey))
    assert.deepEqual([await producers.producerOf(operator), await producers.lastProducerId()], [1n, 1n])
    assert.equal(await stakingPool.sharesOf(producers), eth('4'))
    const gas = (await (await sent).wait())?.gasUsed
    console.log(`      register: ${gas}`)
    withinGas(gas, 650_000, 'register')
  })

  it('A53 bond the same sum each, so that splitting up gains nothing', async () => {
    const { producers, key, signature, proof } = await load()
    for (const value of [0n, eth('4') - 1n, eth('4') + 1n, eth('8')]) {
      await expect(producers.register(ROLES.owner, ROLES.operator, signature, g1(key.toPublicKey()), proof, ADDRESS, { value }))
        .to.be.revertedWithCustomError(producers, 'WrongBond')
        .withArgs(eth('4'), value)
    }
  })

  it('take no operator address and no signing key a second time, not even after the first producer has gone', async () => {
    const { producers, key, signature, proof, register, judged, as, toEpoch, parameters } = await load()
    const { owner, operator } = ROLES
    const value = parameters.bond
    await producers.register(owner, operator, signature, g1(key.toPublicKey()), proof, ADDRESS, { value })
    await producers.connect(await as(owner)).leaveNetwork(1n)
    await toEpoch(parameters.seatTail + 1n)
    await producers.takeBond(1n)
    await register()
    await expect(producers.register(owner, operator, signature, g1(key.toPublicKey()), proof, ADDRESS, { value }))
      .to.be.revertedWithCustomError(producers, 'OperatorTaken')
      .withArgs(operator, 1n)
    const other = { owner, operator: randomWallet().address }
    const possession = proofOfPossession(judged, { ...other, key })
    await expect(
      producers.register(owner, other.operator, signature, g1(key.toPublicKey()), possession, ADDRESS, { value }),
    ).to.be.revertedWithCustomError(producers, 'SigningKeyTaken')
    await expect(
      producers.register(ZeroAddress, other.operator, signature, g1(key.toPublicKey()), possession, ADDRESS, { value }),
    ).to.be.revertedWithCustomError(producers, 'ZeroAccount')
  })

  it('A18 A proof of possession for another owner, operator, contract or chain is refused', async () => {
    const { producers, key, signature, proof, judged } = await load()
    const { owner, operator } = ROLES
    const signingKey = g1(key.toPublicKey())
    const [bond, other] = [{ value: eth('4') }, randomWallet().address]
    const proofFor = (judge: Partial<typeof judged>) => proofOfPossession({ ...judged, ...judge }, { ...ROLES, key })
    for (const [by, from, possession] of [
      [other, operator, proof],
      [owner, other, proof],
      [owner, operator, proofFor({ verifyingContract: other })],
      [owner, operator, proofFor({ chainId: 1n })],
    ] as const) {
      const sent = producers.register(by, from, signature, signingKey, possession, ADDRESS, bond)
      await expect(sent).to.be.revertedWithCustomError(producers, 'InvalidProofOfPossession')
    }
    await producers.register(owner, operator, signature, signingKey, proof, ADDRESS, bond)
  })

  it('A06 nobody takes the operator address of a newcomer, whose registration everybody can see coming', async () => {
    const { producers, judged, key, signature, proof, stranger } = await load()
    const { operator } = ROLES
    const bond = { value: eth('4') }
    const thief = { owner: stranger.address, operator, key: newKey() }
    const possession = proofOfPossession(judged, thief)
    for (const copied of [signature, operatorSignature(judged, thief, randomWallet().privateKey)]) {
      await expect(producers.register(thief.owner, operator, copied, g1(thief.key.toPublicKey()), possession, ADDRESS, bond))
        .to.be.revertedWithCustomError(producers, 'InvalidOperatorSignature')
        .withArgs(operator)
    }
    await producers.register(ROLES.owner, operator, signature, g1(key.toPublicKey()), proof, ADDRESS, bond)
  })

  it('A19 a key that cancels another one out of their sum cannot be registered', async () => {
    const { producers, register, judged, signature } = await load()
    const victim = await register()
    // The sum of the victim's key and the rogue one is the attacker's own key, which then signs for both.
    const attacker = newKey()
    const negated = victim.key.toPublicKey().toBytes()
    negated[0] = (negated[0] ?? 0) ^ 0x20
    const { PublicKey } = await import('@chainsafe/blst')
    const rogue = aggregatePublicKeys([attacker.toPublicKey(), PublicKey.fromBytes(negated)])
    assert.equal(aggregatePublicKeys([rogue, victim.key.toPublicKey()]).toHex(), attacker.toPublicKey().toHex())
    for (const key of [attacker, victim.key]) {
      const possession = proofOfPossession(judged, { ...ROLES, key })
      const sent = producers.register(ROLES.owner, ROLES.operator, signature, g1(rogue), possession, ADDRESS, { value: eth('4') })
      await expect(sent, g1Bytes(g1(rogue))).to.be.revertedWithCustomError(producers, 'InvalidProofOfPossession')
    }
  })

  it('change hands in two steps, and their peer address by owner or operator', async () => {
    const { producers, register, as, stranger } = await load()
    const { id, owner, operator } = await register()
    const heir = await as(randomWallet().address)
    await expect(producers.connect(stranger).offerOwner(id, stranger)).to.be.revertedWithCustomError(producers, 'NotOwner')
    await producers.connect(await as(owner)).offerOwner(id, heir)
    assert.equal((await producers.producer(id)).owner, owner)
    await expect(producers.connect(stranger).acceptOwner(id)).to.be.revertedWithCustomError(producers, 'NotOwner')
    await producers.connect(heir).acceptOwner(id)
    await expect(producers.connect(heir).acceptOwner(id)).to.be.revertedWithCustomError(producers, 'NotOwner')
    await expect(producers.connect(await as(owner)).leaveNetwork(id)).to.be.revertedWithCustomError(producers, 'NotOwner')
    // The operator key is on a machine that is always connected: it cannot leave.
    await expect(producers.connect(await as(operator)).leaveNetwork(id)).to.be.revertedWithCustomError(producers, 'NotOwner')
    await producers.connect(await as(operator)).setPeerAddress(id, ADDRESS)
    assert.equal((await producers.producer(id)).peerAddress, ADDRESS)
    await expect(producers.connect(stranger).setPeerAddress(id, '')).to.be.revertedWithCustomError(producers, 'NotOwner')
    await expect(producers.connect(heir).setPeerAddress(id, 'a'.repeat(257)))
      .to.be.revertedWithCustomError(producers, 'PeerAddressTooLong')
      .withArgs(256n, 257n)
    await producers.connect(heir).leaveNetwork(id)
    await expect(producers.connect(heir).leaveNetwork(id)).to.be.revertedWithCustomError(producers, 'HasLeft')
  })

  it('A28 charges take no more than the bond, and a producer with less than half a bond leaves at that moment', async () => {
    const { producers, stakingPool, register, ceremonies, stranger } = await load()
    const [a, b] = [await register(), await register()]
    const charge = (members: bigint[], amount: bigint) => producers.connect(ceremonies).charge(members, amount, ABSENT)
    await expect(producers.connect(stranger).charge([a.id], 1n, ABSENT)).to.be.revertedWithCustomError(producers, 'NotAllowed')
    await expect(charge([a.id, b.id], eth('1')))
      .to.emit(producers, 'BondCharged')
      .withArgs(b.id, ABSENT, eth('1'), 0n)
    assert.equal(await stakingPool.sharesOf(producers), eth('6'))
    // Half a bond is enough to stay.
    await charge([a.id], eth('1'))
    assert.equal((await producers.producer(a.id)).leaving, 2n ** 32n - 1n)
    await expect(charge([a.id], 1n))
      .to.emit(producers, 'ProducerLeft')
      .withArgs(a.id)
    await charge([a.id], eth('100'))
    await charge([a.id, b.id], eth('100'))
    await charge([a.id, b.id], eth('100'))
    assert.deepEqual([(await producers.producer(a.id)).shares, await stakingPool.sharesOf(producers)], [0n, 0n])
  })

  it('A28 a charge is a sum of ETH, whatever the price of shares, and lifts no price', async () => {
    const { producers, stakingPool, register, ceremonies, gain } = await load()
    const { id } = await register()
    await gain(eth('4'))
    const [price, left] = [await stakingPool.getPooledEthByShares(eth('1')), await stakingPool.getSharesByPooledEth(eth('1'))]
    assert.ok(price > eth('1.5'), `expected a price that has risen, got ${price}`)
    await producers.connect(ceremonies).charge([id], eth('1'), ABSENT)
    assert.equal((await producers.producer(id)).shares, eth('4') - left)
    assert.equal(await stakingPool.getPooledEthByShares(eth('1')), price)
    assert.equal(await stakingPool.reserve(), await stakingPool.getPooledEthByShares(left))
    // Its earnings count as bond: more than 4 ETH are left.
    await expect(producers.addBond(id, { value: 1n }))
      .to.be.revertedWithCustomError(producers, 'BondTooLarge')
      .withArgs(0n, 1n)
  })

  it('give a twentieth of a reported charge to the reporter', async () => {
    const { producers, stakingPool, register, judge, ceremonies, stranger } = await load()
    const { id } = await register()
    const report = (by: typeof judge) => producers.connect(by).chargeReported(id, eth('1'), BAD_DEALING, stranger)
    await expect(report(ceremonies)).to.be.revertedWithCustomError(producers, 'NotAllowed')
    await expect(report(judge)).to.emit(producers, 'BondCharged').withArgs(id, BAD_DEALING, eth('1'), eth('0.05'))
    assert.deepEqual([await stakingPool.sharesOf(stranger), await stakingPool.sharesOf(producers)], [eth('0.05'), eth('3')])
    for (let i = 0; i < 4; i++) await report(judge)
    assert.deepEqual([await stakingPool.sharesOf(stranger), await stakingPool.sharesOf(producers)], [eth('0.2'), 0n])
  })

  it('restore a charged bond, but no more, and not after they have left', async () => {
    const { producers, register, ceremonies, as } = await load()
    const { id, owner } = await register()
    await producers.connect(ceremonies).charge([id], eth('1.5'), ABSENT)
    await expect(producers.addBond(id, { value: eth('1.6') }))
      .to.be.revertedWithCustomError(producers, 'BondTooLarge')
      .withArgs(eth('1.5'), eth('1.6'))
    await expect(producers.addBond(id, { value: eth('1.5') }))
      .to.emit(producers, 'BondAdded')
      .withArgs(id, eth('1.5'))
    await expect(producers.addBond(id, { value: 1n })).to.be.revertedWithCustomError(producers, 'BondTooLarge')
    await producers.connect(ceremonies).charge([id], eth('1.5'), ABSENT)
    await producers.connect(await as(owner)).leaveNetwork(id)
    await expect(producers.addBond(id, { value: eth('1') })).to.be.revertedWithCustomError(producers, 'HasLeft')
    await expect(producers.addBond(9n, { value: eth('1') }))
      .to.be.revertedWithCustomError(producers, 'UnknownProducer')
      .withArgs(9n)
  })

  it('A27 A45 take their bond with all that it earned, after the tail, once: no debt is left behind', async () => {
    const { producers, stakingPool, register, as, toEpoch, epochNow, parameters, stranger, gain } = await load()
    const { id, owner } = await register()
    await expect(producers.takeBond(id)).to.be.revertedWithCustomError(producers, 'HasNotLeft')
    await producers.connect(await as(owner)).leaveNetwork(id)
    const until = BigInt(await epochNow()) + parameters.seatTail
    await expect(producers.takeBond(id)).to.be.revertedWithCustomError(producers, 'StillAnswers').withArgs(id, until)
    await gain(eth('4'))
    await toEpoch(until)
    await expect(producers.connect(stranger).takeBond(id)).to.emit(producers, 'BondTaken').withArgs(id, owner, eth('4'))
    assert.ok((await stakingPool.balanceOf(owner)) > eth('6'))
    await expect(producers.takeBond(id)).to.be.revertedWithCustomError(producers, 'HasLeft')
  })

  it('A27 take no bond while they hold a seat, and each seat is given back', async () => {
    const { producers, register, as, addresses, toEpoch, epochNow, parameters } = await load()
    const members = [await register(), await register()]
    const clusters = producers.connect(await as(addresses.clusters))
    await clusters.takeSeats(members.map(({ id }) => id))
    for (const { id, owner } of members) await producers.connect(await as(owner)).leaveNetwork(id)
    await toEpoch(BigInt(await epochNow()) + parameters.seatTail + 1n)
    for (const { id } of members) {
      await expect(producers.takeBond(id)).to.be.revertedWithCustomError(producers, 'StillSeated').withArgs(id, 1n)
    }
    // An empty place has producer 0.
    await clusters.freeSeats([members[0]?.id ?? 0n, 0n, members[1]?.id ?? 0n], false)
    for (const { id } of members) await expect(producers.takeBond(id)).to.emit(producers, 'BondTaken')
  })

  it('A36 make draws no dearer for ever when they go: their places are removed while no draw is open', async () => {
    const { producers, clusters, register, draw, as, toEpoch, epochNow, parameters } = await load()
    const members: Member[] = []
    for (let i = 0; i < 11; i++) members.push(await register())
    // The last place is dropped first. Nobody moves into it.
    const gone = [0, 9, 4, 10].map((place) => at(members, place))
    for (const { id, owner } of gone) await producers.connect(await as(owner)).leaveNetwork(id)
    await toEpoch(parameters.seatTail + 1n)
    for (const { id } of gone) await producers.takeBond(id)
    assert.deepEqual([...(await producers.counts())], [11n, 7n])

    await clusters.requestPool()
    await expect(producers.dropPlaces(1n))
      .to.be.revertedWithCustomError(producers, 'DrawIsOpen')
      .withArgs(await epochNow())
    await draw(`0x${'01'.repeat(32)}`)
    await producers.dropPlaces(1n)
    assert.deepEqual([...(await producers.counts())], [10n, 7n])
    await producers.dropPlaces(100n)
    await expect(producers.dropPlaces(100n)).to.be.revertedWithCustomError(producers, 'NothingToDrop')
    assert.deepEqual([...(await producers.counts())], [7n, 7n])
    // Nobody else has lost a place.
    const places = members.slice(4).map((_, place) => place)
    const found = await producers.firstEligible(places, await epochNow(), [], 7n)
    const staying = members.filter((member) => !gone.includes(member)).map(({ id }) => id)
    assert.deepEqual([...found].sort(), staying.sort())
    await register()
    assert.deepEqual([...(await producers.counts())], [8n, 8n])
  })

  it('A47 take their bonds at once after the end, when nothing proves any more that their pools have closed', async () => {
    const { producers, stakingPool, register, as, addresses } = await load()
    const { id, owner } = await register()
    await stakingPool.connect(await as(addresses.windDown)).end()
    await expect(producers.takeBond(id)).to.emit(producers, 'BondTaken').withArgs(id, owner, eth('4'))
    await expect(producers.takeBond(id)).to.be.revertedWithCustomError(producers, 'HasLeft')
  })
})
