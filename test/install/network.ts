import assert from 'node:assert/strict'
import { JsonRpcProvider, type TransactionRequest } from 'ethers'
import { type Endpoints, startOperator } from '#devnet/scenario/operators.ts'
import { type Account, createAccount, deriveWallet } from '#devnet/scenario/wallets.ts'
import { RunningCluster, STAKER_INDEX } from '../support/processes/running-cluster.ts'
import { LAN_HOST } from './guest.ts'

/** The index of the guest's owner in the chain's mnemonic. */
const OWNER_INDEX = 10
/** The slots that a pool's key, its deposit and its activation may take, with room for a second ceremony. */
const MAX_ACTIVATION_SLOTS = 500
const MAX_ATTESTATION_SLOTS = 160

export type Network = Endpoints & {
  /** A funded account for the guest's bond. */
  readonly owner: Account
  /** Sends a transaction as the owner's wallet does, and waits for its block. */
  readonly sendAsOwner: (transaction: TransactionRequest) => Promise<void>
  /** Does the same for the staker, who holds bETH. */
  readonly sendAsStaker: (transaction: TransactionRequest) => Promise<void>
  /** Waits until the pool is active. Then stops a member, so that no duty is done without the guest's signature. */
  readonly waitForActivation: () => Promise<void>
  /** Waits until a block includes an attestation of the pool for a slot that has not begun yet. */
  readonly waitForAttestation: () => Promise<void>
}

/**
 * Starts the local chain with a deployment, a stake for one pool, and three of the four producers that it needs. They
 * end with this process.
 */
export async function startNetwork(slotSeconds: number): Promise<Network> {
  const cluster = new RunningCluster()
  const deployed = Promise.withResolvers<Endpoints>()
  let mnemonic = ''
  let genesisTime = 0
  const active = cluster.start({
    producers: [2, 1],
    choices: { minProducers: 4n },
    slotSeconds,
    host: LAN_HOST,
    async getClientUrls(clients, chain) {
      ;({ mnemonic, genesisTime } = chain)
      return clients
    },
    start(operator, endpoints) {
      startOperator(operator, endpoints, cluster.watchers)
      deployed.resolve(endpoints)
    },
  })
  active.catch(deployed.reject)

  const endpoints = await deployed.promise

  async function waitAtMost(slots: number, what: string, done: Promise<unknown>): Promise<void> {
    const onTimeout = (): void => cluster.end(new Error(`not within ${slots} slots: ${what}`))
    const timer = setTimeout(onTimeout, slots * slotSeconds * 1_000)

    try {
      await done
    } catch (error) {
      // An aborted wait does not say why.
      throw cluster.signal.reason ?? error
    } finally {
      clearTimeout(timer)
    }
  }

  async function send(accountIndex: number, transaction: TransactionRequest): Promise<void> {
    const provider = new JsonRpcProvider(endpoints.executionUrl, undefined, { cacheTimeout: -1 })
    const sent = await deriveWallet(mnemonic, accountIndex).connect(provider).sendTransaction(transaction)
    await sent.wait()
    provider.destroy()
  }

  return {
    ...endpoints,
    owner: await createAccount({ name: 'owner', mnemonic, index: OWNER_INDEX, dataDir: cluster.folder }),
    sendAsOwner: (transaction) => send(OWNER_INDEX, transaction),
    sendAsStaker: (transaction) => send(STAKER_INDEX, transaction),

    async waitForActivation() {
      await waitAtMost(MAX_ACTIVATION_SLOTS, 'the pool is active', active)

      const single = cluster.parts.operators.find(({ producerIds }) => producerIds.length === 1) ?? assert.fail()
      single.state = 'stopped'
      single.process?.signal('SIGTERM')
      await single.process?.ended
    },

    async waitForAttestation() {
      const { duties, validators } = cluster.parts
      const nextSlot = Math.ceil((Date.now() / 1_000 - genesisTime) / slotSeconds)
      const included = cluster.eventually(async () => duties.findAttestation(validators[0] ?? assert.fail(), nextSlot))
      await waitAtMost(MAX_ATTESTATION_SLOTS, 'a block includes an attestation that the guest has signed', included)
    },
  }
}
