import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readDeployment } from '#client/deployment/deployment.ts'
import type { Log } from '#common/log.ts'
import { toAddress, toProducerId } from '#common/parse.ts'
import { createContracts } from '#contracts/contracts.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import { TransactionSender } from '#contracts/transactions/sender.ts'
import type { BeaconNodeClient } from '#ethereum/beacon/node.ts'
import { ChainRpc } from '#ethereum/execution/rpc.ts'
import { allowsDeposits } from '#ethereum/spec/forks.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { startFollower } from '#operator/adapters/chain/follower.ts'
import { openDerivedStore } from '#operator/adapters/store/sqlite.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { createBeaconHub } from '#operator/app/node/beacon-hub.ts'
import { createFinalPayload } from '#operator/app/node/final-payload.ts'
import { createTransactionSigner } from '#operator/signer/keys/transactions.ts'
import { parseHexData, parseQuantity } from '#rpc/quantity.ts'
import { createProofs, createProverThread } from '#upkeep/proofs/prover.ts'
import { startUpkeep } from '#upkeep/service.ts'
import type { Member } from './signing.ts'

type Source = {
  readonly executionUrl: string
  readonly beaconUrl: string
  readonly beacon: BeaconNodeClient
  readonly registry: string
  /** Between two looks at the head, in milliseconds. */
  readonly pollMs: number
  readonly log: Log
}

const GWEI = 10n ** 9n

/**
 * Lets operators of these producers do all upkeep, as the shipped node does: each with its own key, on one connection to the clients.
 * Returns how often each call was sent. Everything ends with the signal.
 */
export async function startOperators(
  members: readonly Member[],
  { executionUrl, beaconUrl, beacon, registry, pollMs, log }: Source,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, number>> {
  const { spec } = beacon
  const rpc = await ChainRpc.connect({ url: executionUrl }, signal)
  const call = async (to: string, data: string) =>
    parseHexData('eth_call', await rpc.request('eth_call', [{ to, data }, 'latest'], signal))
  const deployment = await readDeployment(call, toAddress(registry))
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-upkeep-'))
  const stores = [0, ...members.map(({ id }) => id)].map((name) =>
    openDerivedStore({ path: join(folder, `${name}.sqlite`), log }),
  )
  signal.addEventListener('abort', () => {
    // What is under way may still write.
    setTimeout(() => {
      for (const store of stores) store.close()
      rmSync(folder, { recursive: true, force: true })
    }, 1_000)
  })

  const [common, ...own] = stores
  if (common === undefined) throw new Error('expected a store')

  const hub = createBeaconHub({ node: beacon, log }, signal)
  const subscribeToHeads = (look: () => void): void => hub.follow({ onHead: look, onFinalized: look }, signal)
  const chain = await startFollower(
    {
      rpc,
      store: common,
      deployment,
      spec,
      own: { operators: [] },
      finalPayload: createFinalPayload(hub, rpc),
      pollMs,
      subscribeToHeads,
      log,
    },
    signal,
  )
  const proofs = createProofs({ beacon, requestProof: createProverThread({ urls: [beaconUrl], spec }, signal) })
  const gasPrice = async () => parseQuantity('eth_gasPrice', await rpc.request('eth_gasPrice', [], signal))
  const done = new Map<string, number>()

  for (const [at, { id, operatorKey }] of members.entries()) {
    const store = own[at] ?? common
    const getNonce = async (): Promise<number> =>
      Number(await rpc.request('eth_getTransactionCount', [signer.address, 'latest']))
    const sources = {
      getDeployment: () => ({ ...deployment, chainId: rpc.identity.chainId }),
      isOwn: () => false,
      getNonce,
    }
    const signer = createTransactionSigner(hexToBytes(operatorKey), sources)
    const sender = new TransactionSender(
      {
        rpc,
        signer,
        store,
        budget: new GasBudget({ limits: DEFAULT_GAS_LIMITS, store, log }),
        log,
        pollMs,
        bumpAfterMs: 10_000,
        bumpAfterBlocks: 8,
      },
      signal,
    )
    const contracts = createContracts({ rpc, deployment, sender })
    const onSent = (label: string): void => void done.set(label, (done.get(label) ?? 0) + 1)
    const ports = {
      ownProducerIds: [toProducerId(id)],
      payer: toAddress(signer.address),
      chain,
      contracts,
      beacon: hub,
      proofs,
      getGasPrice: gasPrice,
      getGasFunds: () => sender.readFunds(signal),
      maxExitFee: GWEI,
      mayDeposit: () => allowsDeposits([spec.values]),
      hasIzarBegun: () => false,
      log,
      onSent,
    }
    startUpkeep(ports, signal)
  }

  return done
}
