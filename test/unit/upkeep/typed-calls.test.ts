import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ChainFacts, ContractAddresses, DeploymentParameters } from '#client/deployment/deployment.ts'
import { decodeEvent, getEventTopic } from '#client/logs/events.ts'
import { encodeCalldata } from '#contracts/contracts.ts'
import type { CallResult } from '#contracts/ports.ts'
import { read, type TaskContext } from '#upkeep/task.ts'

const ACCOUNT = `0x${'aa'.repeat(20)}`

/** Never runs. `tsc` fails if it accepts any of the marked lines. */
async function _plantedFaults(context: TaskContext): Promise<unknown> {
  // @ts-expect-error The method's name is misspelt.
  await read(context, 'stakingPool', 'freeEthers')
  // @ts-expect-error The method belongs to another contract.
  await context.send({ contract: 'clock', method: 'finalize', args: [] })
  // @ts-expect-error The arguments are swapped.
  await context.send({ contract: 'withdrawalQueue', method: 'claimWithdrawals', args: [ACCOUNT, [1n]] })

  // @ts-expect-error The result is a boolean.
  const isWoundDown: bigint = await read(context, 'stakingPool', 'isWoundDown')
  // @ts-expect-error A struct is decoded into an object, not into a tuple.
  const [shares] = await read(context, 'payroll', 'earned', 1n)
  // @ts-expect-error The event's name is misspelt.
  getEventTopic('payroll', 'PayClaim')

  // @ts-expect-error The event has no such value.
  const { amount } = decodeEvent('payroll', 'PayClaimed', { topics: [], data: '0x' })
  return { isWoundDown, shares, amount }
}

type HasSameKeys<A, B> = [keyof A, keyof B] extends [keyof B, keyof A] ? true : false
type Structs = CallResult<'registry', 'deployment'>
// `readDeployment` converts these structs field by field, so their hand-written types must name the same fields.
true satisfies HasSameKeys<ContractAddresses, Structs['addresses']>
true satisfies HasSameKeys<ChainFacts, Structs['chain']>
true satisfies HasSameKeys<DeploymentParameters, Structs['parameters']>

describe('encodeCalldata', () => {
  // This is the control for the swapped arguments above: in the right order, they compile and encode.
  it('encodes a claim of withdrawals with its recipient', () => {
    const data = encodeCalldata({ contract: 'withdrawalQueue', method: 'claimWithdrawals', args: [[1n], ACCOUNT] })

    assert.ok(data.includes(ACCOUNT.slice(2)))
  })
})
