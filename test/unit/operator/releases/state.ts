// The namespaces of state.sqlite that `data-dir.ts` leaves out. Each is written and read by the code that owns it.
import assert from 'node:assert/strict'
import { toBeHex, ZeroHash } from 'ethers'
import { getInterface } from '#client/abi/contracts.ts'
import type { Milliseconds } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { toProducerId } from '#common/parse.ts'
import type { Store } from '#common/store.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import { openStoreQueue } from '#operator/adapters/queue/store-queue.ts'
import { readBondLosses } from '#operator/app/account/bond-losses.ts'
import { readPaid } from '#operator/app/account/paid.ts'
import { connectExecution } from '#operator/app/node/execution.ts'
import { createIncidentLog } from '#operator/app/status/incidents.ts'
import type { Job } from '#operator/ports/queue.ts'
import { rpcServer } from '#test/support/adapters/json-rpc.ts'
import { encodeDeployment } from '#test/support/adapters/signer-client.ts'
import { partialMock } from '#test/support/mock.ts'
import { createMachine, join, joinKeys } from '#test/support/operator/early-joins.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

const WRITTEN_AT = 1_700_000_000_000 as Milliseconds
const READ_AT = (WRITTEN_AT + 60_000) as Milliseconds
const PRODUCER = toProducerId(1)
const QUEUE = 'disputes-1'
const GENESIS = { number: '0x0', hash: toBeHex(1, 32), parentHash: ZeroHash, timestamp: '0x0', gasLimit: '0x1' }

const openBudget = (store: Store, now: number) =>
  new GasBudget({ limits: partialMock({}), store, log: silentLog, now: () => now })

const openIncidents = (store: Store, now: Milliseconds) =>
  createIncidentLog({ clock: { now: () => now }, store, log: silentLog })

/** Reads a bond of 4,000 wei that has paid a penalty of 100, and has lost 50 more. */
function readBond(store: Store, now: number) {
  const read = async ({ method }: { readonly method: string }) =>
    method === 'producer' ? { shares: 3_850n, penalties: 100n, isBondWithdrawn: false } : 3_850n
  return readBondLosses({ contracts: partialMock({ read, parameters: { bond: 4_000n } }), self: PRODUCER, store, now })
}

/** Reads the pay at a price of 1 wei per share, while the chain has these claims in its newest block. */
function readPay(store: Store, now: Milliseconds, claims: readonly { shares: bigint; cdt: bigint }[]) {
  const payroll = getInterface('payroll')
  const event = payroll.getEvent('PayClaimed')
  assert.ok(event)
  const logs = claims.map((claim) => {
    const values: Record<string, unknown> = { ...claim, producerId: PRODUCER }
    const args = event.inputs.map(({ name, type }) => values[name] ?? (type === 'address' ? toBeHex(1, 20) : 0))
    return { ...payroll.encodeEventLog(event, args), blockNumber: '0xb' }
  })
  return (headBlock: number) =>
    readPaid({
      ownProducerIds: [PRODUCER],
      view: { headBlock, finalizedBlock: headBlock },
      now,
      payroll: DEPLOYMENT.addresses.payroll,
      contracts: partialMock({ read: async ({ args }: { readonly args: readonly bigint[] }) => args[0] }),
      rpc: { request: async () => logs },
      store,
    })
}

/** Connects to an execution client. Unless it `knowsDeployment`, the deployment can only come from the store. */
async function connect(store: Store, knowsDeployment: boolean) {
  const server = rpcServer({
    eth_chainId: () => toBeHex(DEPLOYMENT.chainId),
    eth_getBlockByNumber: () => GENESIS,
    eth_call: ({ data }: { readonly data: string }) => {
      assert.ok(knowsDeployment, 'the deployment was not read from the store')
      const isDeployment = getInterface('registry').parseTransaction({ data })?.name === 'deployment'
      return isDeployment ? encodeDeployment() : toBeHex(77, 32)
    },
  })
  await server.start()

  const stop = new AbortController()
  const spec = {
    depositChainId: DEPLOYMENT.chainId,
    genesisTimeMs: DEPLOYMENT.genesisTime * 1_000,
    slotDurationMs: DEPLOYMENT.secondsPerSlot * 1_000,
    slotsPerEpoch: DEPLOYMENT.slotsPerEpoch,
  }

  try {
    const { registry } = DEPLOYMENT.addresses
    const connection = { urls: [server.url], registry, store, log: silentLog }
    return await connectExecution({ ...connection, spec: partialMock(spec) }, stop.signal)
  } finally {
    stop.abort()
    await server.stop()
  }
}

export async function writeState(store: Store): Promise<void> {
  openBudget(store, WRITTEN_AT).settle('nonce 3', 1_234n)
  await readBond(store, WRITTEN_AT)
  await readPay(store, WRITTEN_AT, [])(10)
  await readPay(store, WRITTEN_AT, [{ shares: 500n, cdt: 60n }])(11)
  ;(await connect(store, true)).storeDeployment()
  openIncidents(store, WRITTEN_AT).doubleVoteSuspected()
  await createMachine(store).start({ joins: [join(1), join(3)] })
  await openStoreQueue({ store, log: silentLog }).add(QUEUE, 'a dispute', { job: '{"poolId":1}', raisedIn: 12 })
}

/** The checks of what `writeState` has stored, by namespace. */
export const STATE_CHECKS: Readonly<Record<string, (store: Store) => Promise<void>>> = {
  async gas(store) {
    assert.equal(openBudget(store, READ_AT).getUsage().spent, 1_234n)
  },
  async bond(store) {
    assert.deepEqual(await readBond(store, READ_AT), {
      penalty: { wei: '100', at: WRITTEN_AT },
      shared: { wei: '50', at: WRITTEN_AT },
    })
  },
  async paid(store) {
    const paid = await readPay(store, READ_AT, [])(12)
    assert.deepEqual(paid.get(PRODUCER), { pooledEth: 500n, cdt: 60n, since: WRITTEN_AT })
  },
  async deployment(store) {
    const { deployment } = await connect(store, false)
    assert.deepEqual(deployment.addresses, DEPLOYMENT.addresses)
    assert.equal(deployment.deploymentBlock, 77)
  },
  async incidents(store) {
    assert.equal(openIncidents(store, READ_AT).read().doubleVoteAt, WRITTEN_AT)
  },
  async 'early-joins'(store) {
    const { listEarly, session } = await createMachine(store).start()
    assert.deepEqual(listEarly(), [1, 3])
    assert.equal(session.listJoins()[2]?.joinKey, joinKeys[2])
  },
  async jobs(store) {
    const queue = openStoreQueue({ store, log: silentLog })
    assert.equal(store.list(`jobs/${QUEUE}`).length, 1)

    const job = await new Promise<Job>((resolve) =>
      queue.process(QUEUE, 1, async (found) => {
        resolve(found)
        return { done: true }
      }),
    )
    await queue.close()
    assert.deepEqual(job, { id: 'a dispute', data: { job: '{"poolId":1}', raisedIn: 12 }, attempt: 1 })
  },
}
