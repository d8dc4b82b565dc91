import assert from 'node:assert/strict'
import { network } from 'hardhat'
import { toAddress, toEpoch, toPoolId, toProducerId } from '#common/parse.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { decodeRevert } from '#test/support/network/checks.ts'
import { NO_QUEUE, startNetwork } from '#test/support/network/network.ts'
import { findRevertReason, type ParticipationArgs, type PayCase } from '#test/support/simulation/pay/payroll.ts'
import { runPay } from '#test/support/simulation/pay/run.ts'

const FULL = 10_000n
const SCHEDULES = 3

describe('The participation that operators sign, with Byzantine members, crashes and bad networks', () => {
  it('A78 is judged by the contract as by the model of simulations, and pays each of 16 members its part', async () => {
    const net = await startNetwork(await network.create(), { rules: NO_QUEUE })
    const { clusters, payroll } = net
    await net.launch({ pools: 1 })
    await net.advance({ days: 5 })
    net.beacon.exit(await net.pools.publicKey(1))
    await net.toEpoch((await net.getValidator(1)).exit)
    await net.report(1)

    const { members, termStart } = await clusters.getTerm(1)
    const known: PayCase = {
      chainId: net.chainId,
      payroll: toAddress(payroll.target),
      term: { poolId: toPoolId(1), termStart: toEpoch(termStart) },
      members: [...members].map(toProducerId),
      getOperatorKey: (id) => hexToBytes(net.getMember(id).operatorKey),
    }
    const plain = (args: ParticipationArgs) => ({ ...args, participation: [...args.participation] })

    for (let seed = 1; seed <= SCHEDULES; seed++) {
      const { violations, paid = assert.fail('nothing was signed') } = await runPay({
        seed,
        size: members.length,
        payCase: known,
      })
      assert.deepEqual(violations, [], `seed ${seed}`)

      for (const other of [paid, ...createForgeries(paid)]) {
        const refusal = await payroll.endLastTerm.staticCall(1, plain(other)).then(() => undefined, decodeRevert)
        assert.equal(refusal?.name, findRevertReason(known, other))
      }

      if (seed < SCHEDULES) continue

      const { cdt } = await payroll.earned(1)
      assert.ok(cdt > 0n)

      await payroll.endLastTerm(1, plain(paid))

      for (const [index, id] of members.entries()) {
        assert.equal(
          (await payroll.claimablePay(id)).cdt,
          (cdt * BigInt(paid.participation[index] ?? 0)) / FULL / BigInt(members.length),
        )
      }
    }
  })
})

/** Returns participations that t members have not signed. */
function createForgeries(args: ParticipationArgs): readonly ParticipationArgs[] {
  const { participation, signers, signatures } = args
  return [
    { ...args, participation: participation.map((part) => Math.abs(part - 1)) },
    { ...args, participation: participation.slice(1) },
    { ...args, signers: signers ^ (signers & -signers), signatures: signatures.slice(1) },
    { ...args, signers: signers | (1n << 16n) },
    { ...args, signatures: signatures.toReversed() },
  ]
}
