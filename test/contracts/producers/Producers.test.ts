import assert from 'node:assert/strict'
import { aggregatePublicKeys, PublicKey } from '@chainsafe/blst'
import { expect } from 'chai'
import { parseEther, ZeroAddress } from 'ethers'
import { network } from 'hardhat'
import { at } from '#test/support/at.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { aggregateG1, g1, newKey, operatorSignature, proofOfPossession } from '#test/support/contracts/signatures.ts'
import { type Member, type Network, NO_QUEUE, SMALL, startNetwork } from '#test/support/network/network.ts'
import { newProducer, signCheckIn } from '#test/support/network/signing.ts'
import { randomWallet } from '#test/support/randomness.ts'
import { TURNOUT_PAGE } from '#upkeep/state/turnout.ts'

const BOND = { value: parseEther('4') }
const ADDRESS = '/ip4/127.0.0.1/tcp/9000'

describe('Producers', () => {
  let net: Network
  let restore: () => Promise<void>
  let first: Member
  before(async () => {
    net = await startNetwork(await network.create(), { parameters: SMALL, rules: NO_QUEUE })
    await net.launch({ producers: 7 })
    first = net.getMember(1)
    restore = await net.save()
  })
  beforeEach(() => restore())

  const refuses = (sent: Promise<unknown>, error: string) =>
    expect(sent).to.be.revertedWithCustomError(net.producers, error)
  const newcomer = () => newProducer(net.verifier(net.producers), randomWallet().address)
  const connectAsOwner = async ({ owner }: Member) => net.producers.connect(await net.as(owner))
  const leave = async (member: Member) => (await connectAsOwner(member)).leaveNetwork(member.id)
  const checkIn = (members: readonly Member[], time = net.ethereum.now) =>
    net.producers.checkIn(...signCheckIn(net.verifier(net.producers), members, time))
  /** Makes the next transaction the first at or after this time. */
  const nextAt = (time: bigint | number) =>
    net.ethereum.mine(Math.ceil((Number(time) - net.ethereum.genesisTime) / 12) - 1)

  const requestPool = async () => {
    await net.stake(parseEther('40'))
    await net.requestPool()
  }

  /** Requests a pool in the second in which the first producer's check-in expires. Returns that time. */
  const requestPoolAtExpiry = async () => {
    const { eligibleUntil } = await net.producers.producer(1)
    net.absent.add(first.id)
    await net.advance({ days: 27 })
    await net.stake(parseEther('40'))
    await nextAt(eligibleUntil)
    await net.requestPool()
    return eligibleUntil
  }

  describe('register', () => {
    it('takes a bond in ETH from any sender, for the owner that it names', async () => {
      const { keys, registration } = newcomer()
      await expect(net.producers.register(...registration, BOND)).to.emit(net.producers, 'ProducerRegistered')

      const found = await net.producers.producer(8)
      assert.deepEqual(found.owner, keys.owner)
      assert.deepEqual(found.operator, keys.operator)
      assert.deepEqual(found.shares, BOND.value)
      assert.deepEqual(found.peerAddress, ADDRESS)
      assert.deepEqual([...found.signingKey], Object.values(g1(keys.key.toPublicKey())))
      // Registration is no check-in.
      assert.equal(found.eligibleFrom, found.registered + 14n * 86_400n)
      assert.equal(found.eligibleUntil, 0n)
      assert.equal(await net.producers.getProducerId(keys.operator), 8n)
      assert.equal(await net.producers.lastProducerId(), 8n)

      await refuses(net.producers.producer(9), 'UnknownProducer').withArgs(9n)
    })

    it('A53 demands the same bond of each producer, so that splitting up gains nothing', async () => {
      for (const value of [BOND.value - 1n, BOND.value + 1n]) {
        await refuses(net.producers.register(...newcomer().registration, { value }), 'WrongBond').withArgs(
          BOND.value,
          value,
        )
      }
    })

    it('A45 refuses an operator address or signing key that was registered before, even by a producer that has left', async () => {
      await leave(first)
      await net.advance({ days: 78 })
      await net.producers.withdrawBond(first.id)

      const register = (changes: Partial<Member>) => {
        const keys = { ...newcomer().keys, ...changes }
        const verifier = net.verifier(net.producers)
        const signature = operatorSignature(verifier, keys, keys.operatorKey)
        const proof = proofOfPossession(verifier, keys)
        return net.producers.register(
          keys.owner,
          keys.operator,
          signature,
          g1(keys.key.toPublicKey()),
          proof,
          ADDRESS,
          BOND,
        )
      }

      await refuses(register({ operator: first.operator, operatorKey: first.operatorKey }), 'OperatorTaken').withArgs(
        first.operator,
        1n,
      )
      await refuses(register({ key: first.key }), 'SigningKeyTaken')
      await refuses(register({ owner: ZeroAddress }), 'ZeroAccount')
      await refuses(register({ operator: ZeroAddress }), 'ZeroAccount')
      await register({ owner: first.owner })
    })

    it('A18 refuses a proof of possession for another owner, operator, contract or chain', async () => {
      const { keys, registration } = newcomer()
      const verifier = net.verifier(net.producers)
      const other = randomWallet().address
      const [owner, operator, signature, key] = registration

      for (const proof of [
        proofOfPossession(verifier, { ...keys, owner: other }),
        proofOfPossession(verifier, { ...keys, operator: other }),
        proofOfPossession({ ...verifier, verifyingContract: other }, keys),
        proofOfPossession({ ...verifier, chainId: 1n }, keys),
      ]) {
        await refuses(
          net.producers.register(owner, operator, signature, key, proof, ADDRESS, BOND),
          'InvalidProofOfPossession',
        )
      }
    })

    it("A06 cannot be front-run to take a newcomer's operator address", async () => {
      const verifier = net.verifier(net.producers)
      const { registration } = newcomer()
      const thief = { owner: net.thief.address, operator: registration[1], key: newKey() }

      for (const signature of [registration[2], operatorSignature(verifier, thief, randomWallet().privateKey)]) {
        const key = g1(thief.key.toPublicKey())
        const proof = proofOfPossession(verifier, thief)
        await refuses(
          net.producers.register(thief.owner, thief.operator, signature, key, proof, ADDRESS, BOND),
          'InvalidOperatorSignature',
        )
      }

      await net.producers.register(...registration, BOND)
    })

    it('A19 refuses a rogue key that would cancel another one in an aggregate', async () => {
      const { keys, registration } = newcomer()
      const victim = first.key.toPublicKey()
      const negated = victim.toBytes()
      negated[0] = at([...negated], 0) ^ 0x20

      // The sum of the victim's key and the rogue one is the attacker's own key, which then signs for both.
      const rogue = aggregatePublicKeys([keys.key.toPublicKey(), PublicKey.fromBytes(negated)])
      assert.deepEqual(aggregateG1([rogue, victim]), registration[3])

      const sent = net.producers.register(
        keys.owner,
        keys.operator,
        registration[2],
        g1(rogue),
        registration[4],
        ADDRESS,
        BOND,
      )
      await refuses(sent, 'InvalidProofOfPossession')
    })
  })

  it('are counted for a draw: those that were old enough and had not left, and the eligible among them', async () => {
    const turnout = async (from: bigint, until = from, first = 1, count = 100) =>
      (await net.producers.turnout(from, until, first, count)).map(Number)
    const { eligibleFrom, eligibleUntil } = await net.producers.producer(1)
    await leave(net.getMember(2))
    await net.register(1, { checksIn: false })

    const { leftAt } = await net.producers.producer(2)
    const { eligibleFrom: eligibleAt } = await net.producers.producer(8)
    assert.deepEqual([...(await turnout(leftAt))], [7, 7, 8])
    assert.deepEqual([...(await turnout(leftAt, leftAt + 1n))], [7, 6, 8])
    assert.deepEqual([...(await turnout(eligibleAt - 1n))], [6, 6, 8])
    assert.deepEqual([...(await turnout(eligibleAt))], [7, 6, 8])
    assert.deepEqual([...(await turnout(leftAt, leftAt, 0, 3))], [2, 2, 8])
    assert.deepEqual([...(await turnout(eligibleFrom, eligibleUntil - 1n, 1, 1))], [1, 1, 8])
    assert.deepEqual([...(await turnout(eligibleFrom, eligibleUntil, 1, 1))], [1, 0, 8])

    // The chain does not keep when a gap began.
    await nextAt(eligibleUntil + 24n)
    await checkIn([first])
    assert.deepEqual([...(await turnout(leftAt, leftAt, 1, 1))], [1, 0, 8])

    const eight =
      (await net.producers.turnout.estimateGas(leftAt, leftAt, 1, 8)) -
      (await net.producers.turnout.estimateGas(leftAt, leftAt, 1, 0))
    assertGasBelow((eight * BigInt(TURNOUT_PAGE)) / 8n, 25_000_000n, 'turnout')
  })

  it('mayHaveEligible needs that many producers that have not left, the last of them old enough', async () => {
    const { producers } = net
    await net.register(1, { checksIn: false })

    const { eligibleFrom, bondUnlocksAt } = await producers.producer(8)
    assert.equal(bondUnlocksAt, 0n)

    await nextAt(eligibleFrom)
    assert.equal(await producers.mayHaveEligible(7), true)
    assert.equal(await producers.mayHaveEligible(8), false)

    await net.ethereum.mine()
    assert.equal(await producers.mayHaveEligible(8), true)
    assert.equal(await producers.mayHaveEligible(9), false)

    await leave(first)
    assert.equal(await producers.mayHaveEligible(8), false)
  })

  it('eligible takes a producer from eligibleFrom to before eligibleUntil, and stops at its maximum', async () => {
    const walk = (timestamp: bigint, max = 7, to = 7) =>
      net.producers.eligible({ seed: net.ethers.ZeroHash, listLength: 7, timestamp, from: 0, to, max })
    const { eligibleFrom, eligibleUntil } = await net.producers.producer(1)
    const times = [eligibleFrom - 1n, eligibleFrom, eligibleUntil - 1n, eligibleUntil]
    const isFound = await Promise.all(times.map(async (time) => (await walk(time)).found.includes(1n)))
    assert.deepEqual(isFound, [false, true, true, false])
    for (const { found, walked } of [await walk(eligibleUntil - 1n, 3), await walk(eligibleUntil - 1n, 7, 3)]) {
      assert.equal(found.length, 3)
      assert.equal(walked, 3n)
    }
  })

  it('sum their keys, and no key of a producer that does not exist', async () => {
    const sum = aggregateG1([1, 3, 3].map((id) => net.getMember(id).key.toPublicKey()))
    assert.deepEqual([...(await net.producers.sumOfKeys([1, 3, 3]))], Object.values(sum))

    await refuses(net.producers.sumOfKeys([1, 8]), 'UnknownProducer').withArgs(8n)
  })

  it('change hands in two steps, and their peer address by owner or operator', async () => {
    const owned = await connectAsOwner(first)
    const newOwner = net.producers.connect(net.stranger)
    await refuses(newOwner.proposeOwner(1, net.stranger), 'NotOwner')
    await refuses(newOwner.acceptOwner(1), 'NotOwner')
    await refuses(newOwner.setPeerAddress(1, '/dns4/a'), 'NotOwner')
    await expect(owned.proposeOwner(1, net.stranger))
      .to.emit(net.producers, 'OwnerProposed')
      .withArgs(1n, net.stranger.address)
    await refuses(newOwner.leaveNetwork(1), 'NotOwner')
    await expect(newOwner.acceptOwner(1)).to.emit(net.producers, 'OwnerChanged').withArgs(1n, net.stranger.address)
    await refuses(newOwner.acceptOwner(1), 'NotOwner')
    await refuses(owned.leaveNetwork(1), 'NotOwner')
    await expect(newOwner.setPeerAddress(1, 'a'.repeat(256))).to.emit(net.producers, 'PeerAddressChanged')
    await refuses(newOwner.setPeerAddress(1, 'a'.repeat(257)), 'PeerAddressTooLong')
    await net.producers.connect(await net.as(first.operator)).setPeerAddress(1, '/dns4/b')
    assert.equal((await net.producers.producer(1)).peerAddress, '/dns4/b')
  })

  describe('check in', () => {
    const VALIDITY = 28 * 86_400

    it('A87 is valid for 28 days from its signed time, whoever sends it, and an older check-in changes nothing', async () => {
      const before = await net.producers.producer(1)
      await net.wait({ days: 7 })

      const time = net.ethereum.now - 60
      await expect(checkIn([first, net.getMember(2)], time))
        .to.emit(net.producers, 'CheckedIn')
        .withArgs(2n, time)
      for (const older of [time, time - 1])
        await expect(checkIn([first], older)).not.to.emit(net.producers, 'CheckedIn')

      const { checkedIn, eligibleFrom, eligibleUntil } = await net.producers.producer(1)
      assert.deepEqual(checkedIn, BigInt(time))
      assert.deepEqual(eligibleFrom, before.eligibleFrom)
      assert.deepEqual(eligibleUntil, BigInt(time + VALIDITY))
    })

    it("A18 is refused for a future or stale time, a stranger's key, another contract, or a producer that has left", async () => {
      await refuses(checkIn([first], net.ethereum.now + 13), 'WrongCheckInTime')
      await refuses(checkIn([first], net.ethereum.now + 12 - VALIDITY), 'WrongCheckInTime')
      await checkIn([first], net.ethereum.now + 13 - VALIDITY)
      await checkIn([first], net.ethereum.now + 12)

      const stranger = { id: 0n, ...newcomer().keys }
      await refuses(checkIn([first, stranger]), 'UnknownOperator').withArgs(stranger.operator)
      await refuses(
        net.producers.checkIn(...signCheckIn(net.verifier(net.payroll), [first], net.ethereum.now)),
        'UnknownOperator',
      )
      await leave(first)
      await refuses(checkIn([first]), 'HasLeft')
    })

    it('A34 after a gap counts only for later draws, and is refused while an open draw could still take the producer', async () => {
      await net.advance({ days: 1 })
      await requestPool()

      const requested = net.ethereum.now
      await nextAt((await net.producers.producer(2)).eligibleUntil - 12n)
      await checkIn([net.getMember(2)])
      await refuses(checkIn([first]), 'DrawIsOpen').withArgs(requested)
      await restore()
      net.absent.add(first.id)
      await net.advance({ days: 29 })
      await requestPool()
      await checkIn([first])
      assert.equal((await net.producers.producer(1)).eligibleFrom, BigInt(net.ethereum.now + 1))

      const { timestamp, listLength: listed } = await net.clusters.getDraw(1)
      const [found] = await net.producers.eligible({
        seed: net.ethers.ZeroHash,
        listLength: listed,
        timestamp,
        from: 0,
        to: listed,
        max: 7,
      })
      assert.deepEqual([...found].toSorted(), [2n, 3n, 4n, 5n, 6n, 7n])
    })

    it('A34 counts only from the next second if it is the first, and comes just as the activation delay ends', async () => {
      const members = await net.register(1, { checksIn: false })
      const { eligibleFrom } = await net.producers.producer(8)
      await nextAt(eligibleFrom)
      await checkIn(members)
      assert.equal((await net.producers.producer(8)).eligibleFrom, eligibleFrom + 1n)
    })

    it('is accepted after a gap that began in the second of the oldest open draw', async () => {
      await requestPoolAtExpiry()
      await expect(checkIn([first])).to.emit(net.producers, 'CheckedIn')
    })

    it('A87 lets anybody expel a producer that has not checked in for 77 days', async () => {
      const from = (await net.producers.producer(1)).checkedIn + 77n * 86_400n
      await nextAt(from - 12n)
      await refuses(net.producers.expel(1), 'NotInactive').withArgs(1n, from)
      await expect(net.producers.expel(1)).to.emit(net.producers, 'ProducerLeft').withArgs(1n)
      await refuses(net.producers.expel(1), 'HasLeft')
      await checkIn([net.getMember(2)])
      await refuses(net.producers.expel(2), 'NotInactive')
    })
  })

  describe('leave', () => {
    it('A27 releases the bond with all that it earned, once, after 77 days', async () => {
      await refuses(net.producers.withdrawBond(1), 'HasNotLeft')
      await leave(first)
      await refuses(leave(first), 'HasLeft')

      const { leftAt, bondUnlocksAt, eligibleUntil } = await net.producers.producer(1)
      assert.equal(bondUnlocksAt, leftAt + 77n * 86_400n)
      assert.equal(eligibleUntil, leftAt + 1n)

      await nextAt(bondUnlocksAt - 12n)
      await refuses(net.producers.withdrawBond(1), 'BondLocked').withArgs(1n, bondUnlocksAt)
      await expect(net.producers.withdrawBond(1))
        .to.emit(net.producers, 'BondWithdrawn')
        .withArgs(1n, first.owner, BOND.value)
      assert.equal(await net.stakingPool.sharesOf(first.owner), BOND.value)

      await refuses(net.producers.withdrawBond(1), 'HasLeft')
    })

    it('does not prolong a check-in that expires in the same second', async () => {
      const { eligibleUntil } = await net.producers.producer(1)
      const owned = await connectAsOwner(first)
      await nextAt(eligibleUntil)
      await owned.leaveNetwork(1)

      const after = await net.producers.producer(1)
      assert.deepEqual(after.leftAt, eligibleUntil)
      assert.deepEqual(after.eligibleUntil, eligibleUntil)
    })

    it('A47 releases the bond at once after the wind-down', async () => {
      await leave(first)
      await nextAt(await net.windDown.declarableFrom())
      await net.windDown.declare()
      for (const { id } of net.members) await net.producers.withdrawBond(id)
      assert.equal((await net.producers.queryFilter(net.producers.filters.ProducerLeft())).length, net.members.length)
      assert.equal(await net.producers.totalBondShares(), 0n)
      assert.equal(await net.producers.activeBondShares(), 0n)
    })

    it('A36 frees the list entry: a newcomer takes it, or anybody removes it while no draw is open', async () => {
      await refuses(net.producers.compactList(9), 'NothingToCompact')
      await net.register(2)
      for (const id of [1, 3, 9]) await leave(net.getMember(id))
      await net.advance({ days: 78 })
      for (const id of [1, 9, 3]) await net.producers.withdrawBond(id)
      await requestPool()
      await net.register(1)
      assert.equal(await net.producers.listLength(), 9n)

      await refuses(net.producers.compactList(9), 'DrawIsOpen')
      await net.draw()
      await net.producers.compactList(1)
      assert.equal(await net.producers.listLength(), 8n)

      await net.producers.compactList(9)
      await net.advance({ days: 15 })

      const walk = { seed: net.ethers.ZeroHash, listLength: 7, timestamp: net.ethereum.now, from: 0, to: 7, max: 9 }
      const [found] = await net.producers.eligible(walk)
      assert.equal(await net.producers.listLength(), 7n)
      assert.deepEqual(new Set(found), new Set([2n, 4n, 5n, 6n, 7n, 8n, 10n]))
    })

    it('gives a newcomer the list entry of a producer whose check-in expired at the request of the open draw', async () => {
      const eligibleUntil = await requestPoolAtExpiry()
      assert.equal(await net.clusters.oldestRequest(), eligibleUntil)

      await leave(first)
      await net.wait({ days: 78 })
      await net.producers.withdrawBond(1)
      await net.proveBalances()
      await net.register(1)
      assert.equal(await net.producers.listLength(), 7n)
    })

    it('A34 keeps the list entry from newcomers while an open draw could take the producer', async () => {
      await requestPool()
      await leave(first)
      await net.advance({ days: 78 }, { proofs: false })
      await net.producers.withdrawBond(1)
      await net.proveBalances()
      await net.register(1)
      assert.equal(await net.producers.listLength(), 8n)
    })
  })
})
