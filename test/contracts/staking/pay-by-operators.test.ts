import assert from 'node:assert/strict'
import type { BaseContract } from 'ethers'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import type { Epoch, ProducerId } from '../../../client/ids.ts'
import { hexToBytes, toAddress, toPoolId, toProducerId } from '../../../ethereum/core/parse.ts'
import { type PayCase, type Payroll, refusalOf, type Sheet } from '../../operator/simulation/pay/payroll.ts'
import { runPay } from '../../operator/simulation/pay/run.ts'
import { at } from '../../support/at.ts'
import { startPool } from '../../support/network/pool-life.ts'

const connection = await network.create()
const FULL = 10_000n
const SCHEDULES = 10

describe('Pay sheets that operators sign, with liars, crashes and bad networks', () => {
  /** A cluster whose sheet is due. */
  const start = async () => {
    const life = await startPool(connection)
    life.grow(parseEther('1'))
    await life.count()
    await life.toSheet()
    return life
  }

  it('A78 are judged by the contract as by the model of simulations, and pay each member its part', async () => {
    const life = await start()
    const { clusters, facts, payroll, poolId } = life
    const { since, dueEpoch } = await payroll.sheetDue(poolId)
    const known: PayCase = {
      chainId: life.chainId,
      payroll: toAddress(payroll.target),
      chain: {
        genesisTime: Number(facts.genesisTime),
        secondsPerSlot: Number(facts.secondsPerSlot),
        slotsPerEpoch: Number(facts.slotsPerEpoch),
      },
      period: { poolId: toPoolId(poolId), since: Number(since) as Epoch, until: Number(dueEpoch) as Epoch },
      members: [...(await clusters.clusterOf(poolId))].map(toProducerId),
      keyOf: (id: ProducerId) => hexToBytes(at(life.members, id - 1).operatorKey),
    }
    const contract: BaseContract = payroll
    const pay = contract.getFunction('payBySheet')
    const isRefused = async (sheet: Sheet, balance: unknown): Promise<boolean> =>
      pay.staticCall(poolId, sheet, balance).then(
        () => false,
        () => true,
      )
    const judged = { taken: 0, refused: 0 }
    const real: Payroll = {
      case: known,
      read: async ({ method, args }) => (await contract.getFunction(method).staticCallResult(...args)).toObject(),
      async payBySheet(sheet, balance) {
        for (const other of forgeriesOf(sheet)) {
          const refusal = refusalOf(known, other)
          assert.equal(await isRefused(other, balance), refusal !== undefined, `the model says: ${refusal}`)
          judged[refusal === undefined ? 'taken' : 'refused'] += 1
        }
        if (await isRefused(sheet, balance)) return 'refused'
        await pay.send(poolId, sheet, balance)
        return undefined
      },
      balanceProof: async () => (await life.proveBalance()) as never,
    }
    const snapshot = await connection.networkHelpers.takeSnapshot()
    for (let seed = 1; seed <= SCHEDULES; seed++) {
      const { shares } = await payroll.earned(poolId)
      const { violations, paid = [] } = await runPay({ seed, size: known.members.length, payroll: real })
      assert.deepEqual(violations, [], `seed ${seed}`)
      for (const [place, id] of known.members.entries()) {
        const [got, due] = [(await payroll.payOf(id)).shares, (shares * BigInt(paid[place] ?? 0)) / FULL / BigInt(paid.length)]
        // One share stays in the slot.
        assert.ok(due > 0n && due - got <= 2n && got <= due, `seed ${seed}: member ${id} got ${got} of ${due}`)
      }
      await snapshot.restore()
    }
    assert.ok(judged.taken >= SCHEDULES && judged.refused >= 3 * SCHEDULES, JSON.stringify(judged))
  })
})

/** Returns the sheet itself, and some that its members have not signed. */
function forgeriesOf(sheet: Sheet): readonly Sheet[] {
  const { attendance, signers, signatures, until } = sheet
  const lowest = signers & -signers
  return [
    sheet,
    { ...sheet, until: (until - 1) as Epoch },
    { ...sheet, attendance: attendance.map((part) => Math.max(0, part - 1)) },
    { ...sheet, signers: signers ^ lowest, signatures: signatures.slice(1) },
    { ...sheet, signatures: signatures.toReversed() },
  ]
}
