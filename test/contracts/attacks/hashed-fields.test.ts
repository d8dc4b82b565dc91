// Every field of a signed or stored hash matters. The ids here differ from each other and from 1, so a contract that
// swaps two fields, or replaces one by a constant, rejects the genuine message.
// The SSZ roots of beacon states have their tests in ../libraries.
import assert from 'node:assert/strict'
import { concat, dataLength, keccak256, TypedDataEncoder, toBeHex } from 'ethers'
import { at } from '#test/support/at.ts'
import { createCeremony } from '#test/support/contracts/dealings.ts'
import { g1, g1Bytes, g2, hashTypedData, signEcdsa, type Verifier } from '#test/support/contracts/signatures.ts'
import { assertReverts, ETH } from '#test/support/network/checks.ts'
import { running, shared } from '#test/support/network/fixtures.ts'
import { getEvents, type Network, NO_QUEUE } from '#test/support/network/network.ts'
import {
  boundSecret,
  newProducer,
  ORDER,
  signDeposit,
  signEach,
  sumKeys,
  toScalar,
  toSecretKey,
} from '#test/support/network/signing.ts'

const POOL_ID = 2
const ATTEMPT = 4
/** In a rotation of 16 members, the dealers have the numbers 17 to 32. */
const DEALER = 19

/** Clusters of 16. Pool 2 is in attempt 4 of the rotation that follows draw 3. */
const rotating = shared({ rules: NO_QUEUE }, async (net) => {
  await net.launch({ pools: 2 })
  await drawNextCluster(net, POOL_ID)
  await net.wait({ epochs: (ATTEMPT - 1) * Number(net.parameters.attemptLength) })
})

async function drawNextCluster(net: Network, poolId: number) {
  await net.advance({ epochs: net.parameters.term }, { proofs: false })
  await net.clusters.requestDraw(poolId)
  await net.draw()
}

/** Changes the lowest bit of a number or a hex string, or of the last element of a list. */
function alter(value: unknown): unknown {
  if (Array.isArray(value)) return value.with(-1, alter(value.at(-1)))
  if (typeof value === 'string') return toBeHex(BigInt(value) ^ 1n, dataLength(value))
  return BigInt(value as number) ^ 1n
}

/** Asserts that `submit` succeeds with `fields`, and reverts with `error` if any one of them is altered. */
async function assertEachFieldMatters<F extends object>(
  net: Network,
  fields: F,
  error: string,
  submit: (fields: F) => Promise<unknown>,
) {
  const restore = await net.save()

  for (const [name, value] of Object.entries(fields)) {
    await assert.doesNotReject(assertReverts(submit({ ...fields, [name]: alter(value) }), error), `altered ${name}`)
    await restore()
  }

  await submit(fields)
  await restore()
}

/** Parses an EIP-712 type, such as `CheckIn(uint256 timestamp)`. */
function parseType(signature: string) {
  const fields = [...signature.matchAll(/([\w[\]]+) (\w+)/g)].map(([, type = '', name = '']) => ({ type, name }))
  return { [at(signature.split('('), 0)]: fields }
}

const computeDigest = (type: string, { chainId, verifyingContract, ...message }: Verifier) =>
  hashTypedData({ chainId, verifyingContract }, parseType(type), message)

/** Returns a bad dealing of the pool's latest ceremony, and a true complaint about it by another producer. */
async function prepareDispute(net: Network, poolId: number, dealer: number) {
  const { drawId, members, dealers } = await net.clusters.getCeremony(poolId)
  const everyone = [...members, ...dealers]
  const member = members.findLastIndex((id) => id !== everyone[dealer - 1]) + 1
  const ceremony = await createCeremony(net, poolId, { attempt: ATTEMPT })
  const bad = ceremony.dealBadly(dealer, member)
  return {
    context: { ...net.verifier(net.ceremonies), poolId, drawId, attempt: ATTEMPT },
    dealing: ceremony.signed(bad),
    complaint: ceremony.signedComplaint(bad, ceremony.complain(bad, member)),
    joinKeys: bad.joinKeys,
    sign: (signer: number, type: string, fields: Verifier) =>
      signEcdsa(net.getMember(at(everyone, signer - 1)).operatorKey, computeDigest(type, fields)).serialized,
  }
}

describe('A signature covers its domain and every field', () => {
  it('of ProofOfPossession, by the operator key and by the signing key', async () => {
    const net = await running()
    const type = 'ProofOfPossession(address owner,address operator,bytes signingKey)'
    const { keys, registration } = newProducer(net.verifier(net.producers), net.stranger.address)
    const [owner, operator, signature, key, possession] = registration
    const fields = { ...net.verifier(net.producers), owner, operator, signingKey: g1Bytes(key) }
    const bond = { value: net.parameters.bond }
    await assertEachFieldMatters(net, fields, 'InvalidOperatorSignature', (signed) => {
      const { serialized } = signEcdsa(keys.operatorKey, computeDigest(type, signed))
      return net.producers.register(owner, operator, serialized, key, possession, '', bond)
    })
    await assertEachFieldMatters(net, fields, 'InvalidProofOfPossession', (signed) =>
      net.producers.register(owner, operator, signature, key, g2(keys.key.sign(computeDigest(type, signed))), '', bond),
    )
  })

  it('of CheckIn', async () => {
    const net = await running()
    const fields = { ...net.verifier(net.producers), timestamp: net.ethereum.now }
    await assertEachFieldMatters(net, fields, 'UnknownOperator', (signed) => {
      const digest = computeDigest('CheckIn(uint256 timestamp)', signed)
      return net.producers.checkIn(fields.timestamp, signEach([net.getMember(2)], digest))
    })
  })

  it('of CeremonyResult', async () => {
    const net = await rotating()
    const type =
      'CeremonyResult(uint32 poolId,uint32 drawId,uint32 attempt,bytes groupKey,bytes32 publicSharesHash,bytes32 transcriptRoot)'
    const [poolId, result, participation, balance] = await net.buildEndTermArgs(POOL_ID)
    const { drawId, members, dealers } = await net.clusters.getCeremony(poolId)
    const key = sumKeys([...members, ...dealers].map((id) => net.getMember(id).key))
    const fields = {
      ...net.verifier(net.ceremonies),
      poolId,
      drawId,
      attempt: ATTEMPT,
      groupKey: (await net.pools.keys(poolId)).groupKey,
      publicSharesHash: keccak256(result.publicShares),
      transcriptRoot: result.transcriptRoot,
    }
    await assertEachFieldMatters(net, fields, 'InvalidClusterSignature', (signed) => {
      const signature = g2(key.sign(computeDigest(type, signed)))
      return net.ceremonies.endTerm(poolId, { ...result, signature }, participation, balance)
    })
  })

  it('of Participation', async () => {
    const net = await rotating()
    const type = 'Participation(uint32 poolId,uint32 termStart,uint16[] participation)'
    const participation = Array.from({ length: 16 }, (_, index) => 9_000 + index)
    const [poolId, result, genuine, balance] = await net.buildEndTermArgs(POOL_ID, { participation })
    const { termStart } = await net.clusters.getTerm(poolId)
    const signers = (await net.getCluster(poolId)).slice(0, 11)
    const fields = { ...net.verifier(net.payroll), poolId, termStart, participation }
    await assertEachFieldMatters(net, fields, 'InvalidClusterSignature', (signed) => {
      const signatures = signEach([...signers], computeDigest(type, signed))
      return net.ceremonies.endTerm(poolId, result, { ...genuine, signatures }, balance)
    })
  })

  it('of Dealing, Complaint and both Joins', async () => {
    const net = await rotating()
    const { context, dealing, complaint, joinKeys, sign } = await prepareDispute(net, POOL_ID, DEALER)
    const prefix = 'uint32 poolId,uint32 drawId,uint32 attempt'
    const dispute = (dealingChanges: object, complaintChanges: object) =>
      net.dkgDisputes.disputeDealing(POOL_ID, { ...dealing, ...dealingChanges }, { ...complaint, ...complaintChanges })

    const dealingType = `Dealing(${prefix},uint32 dealer,bytes joinKeys,bytes commitments,bytes proof,bytes ciphertexts)`
    const { dealer, commitments, proof, ciphertexts } = dealing
    const dealingFields = { ...context, dealer, joinKeys: dealing.joinKeys, commitments, proof, ciphertexts }
    await assertEachFieldMatters(net, dealingFields, 'WrongSigner', (signed) =>
      dispute({ signature: sign(dealer, dealingType, signed) }, {}),
    )

    const complaintType = `Complaint(${prefix},uint32 dealer,uint32 member,bytes32 dealingHash,bytes sharedPoint,bytes proof)`
    const complaintFields = {
      ...context,
      dealer,
      member: complaint.member,
      dealingHash: TypedDataEncoder.from(parseType(dealingType)).hash(dealingFields),
      sharedPoint: g1Bytes(complaint.sharedPoint),
      proof: concat([toBeHex(complaint.challenge, 32), toBeHex(complaint.response, 32)]),
    }
    await assertEachFieldMatters(net, complaintFields, 'WrongSigner', (signed) =>
      dispute({}, { signature: sign(complaint.member, complaintType, signed) }),
    )

    for (const member of [dealer, complaint.member]) {
      const joinFields = { ...context, member, joinKey: joinKeys[member - 1] }
      await assertEachFieldMatters(net, joinFields, 'WrongSigner', (signed) => {
        const joinSignature = sign(member, `Join(${prefix},uint32 member,bytes joinKey)`, signed)
        return member === dealer ? dispute({ joinSignature }, {}) : dispute({}, { joinSignature })
      })
    }
  })

  it("of a deposit, and of its key's tweak", async () => {
    const net = await running()
    await net.stake(300n * ETH)

    const poolId = await net.requestPool()
    await net.draw()
    await net.completeDkg(poolId)

    const groupSecret = await net.getGroupSecret(poolId)
    const { call, terms } = await net.buildDepositArgs(poolId)
    const [, groupKey, parentNumber, depositCount] = call
    const fields = {
      ...net.verifier(net.pools),
      ...terms,
      poolId,
      parentHash: (await net.ethers.provider.getBlock(parentNumber))?.hash ?? '',
      depositRoot: await net.depositContract.get_deposit_root(),
    }
    await assertEachFieldMatters(net, fields, 'InvalidDepositSignature', (signed) => {
      const signature = signDeposit(boundSecret(signed, groupSecret, signed), signed)
      return net.pools.deposit(poolId, groupKey, parentNumber, depositCount, g2(signature))
    })
  })
})

describe('A stored hash', () => {
  it('of a verdict lets a dealer be convicted once in each pool and draw, and shields no other dealer', async () => {
    const net = await rotating()

    // A conviction also shows that the complaint's proof is bound to the same context on chain and off chain.
    async function convict(poolId: number, producerId: bigint) {
      const { members, dealers } = await net.clusters.getCeremony(poolId)
      const dealer = [...members, ...dealers].lastIndexOf(producerId) + 1
      const { dealing, complaint } = await prepareDispute(net, poolId, dealer)
      const sent = net.dkgDisputes.disputeDealing(poolId, dealing, complaint)
      assert.equal(at(await getEvents(sent, net.dkgDisputes, 'DealerConvicted'), 0).dealer, producerId)
    }

    const first = [...(await net.clusters.getMembers(1))]
    const inBoth = [...(await net.clusters.getMembers(2))].filter((id) => first.includes(id))
    await convict(1, at(inBoth, 0))
    await assertReverts(convict(1, at(inBoth, 0)), 'AlreadyJudged')
    await convict(1, at(inBoth, 1))
    await convict(2, at(inBoth, 0))
    await net.clusters.requestDraw(1)
    await net.draw()
    await convict(1, at(inBoth, 0))
  })

  it("of the public shares covers each member's share", async () => {
    const net = await rotating()
    const completed = await net.ceremonies.queryFilter(net.ceremonies.filters.CeremonyCompleted(POOL_ID))
    const shares = at(completed, 0).args.publicShares.match(/[0-9a-f]{96}/g) ?? []
    const { dealing } = await prepareDispute(net, POOL_ID, DEALER)
    await assertEachFieldMatters(
      net,
      shares.map((share) => `0x${share}`),
      'WrongPublicShares',
      (parts) => net.dkgDisputes.disputeConstantTerm(POOL_ID, dealing, concat(Object.values(parts))),
    )
  })

  it('of a signing key tells it from its negation, and does not depend on the owner or the operator', async () => {
    const net = await running()
    const { registration } = newProducer(net.verifier(net.producers), net.stranger.address)
    const [owner, operator, signature, , possession] = registration
    const taken = net.getMember(2).key
    const register = (key: typeof taken) =>
      net.producers.register(owner, operator, signature, g1(key.toPublicKey()), possession, '', {
        value: net.parameters.bond,
      })
    await assertReverts(register(taken), 'SigningKeyTaken')
    // The negated key has the same x. It counts as unused, and fails only the next check.
    await assertReverts(register(toSecretKey(ORDER - toScalar(taken))), 'InvalidProofOfPossession')
  })
})
