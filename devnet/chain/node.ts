import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { SLOTS_PER_EPOCH } from '@lodestar/params'
import { assertPortFree, reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import type { ApiContext } from './api/context.ts'
import { Pruning } from './api/pruning.ts'
import { startApi } from './api/server.ts'
import { BeaconChain } from './beacon/chain.ts'
import { Clock } from './beacon/clock.ts'
import { chainConfig } from './beacon/config.ts'
import { FeeRecipients } from './beacon/fee-recipients.ts'
import { createGenesisState } from './beacon/genesis.ts'
import { LocalDuties } from './beacon/local-duties.ts'
import { LocalKeys } from './beacon/local-keys.ts'
import { AttestationPool } from './beacon/pools/attestation-pool.ts'
import { OperationPool } from './beacon/pools/operation-pool.ts'
import { PayloadAttestationPool } from './beacon/pools/payload-attestations.ts'
import { SyncPool } from './beacon/pools/sync-pool.ts'
import { BlockProducer } from './beacon/producer.ts'
import { ProtocolBuilder } from './beacon/protocol-builder.ts'
import { runSlots } from './beacon/slots.ts'
import { ENGINE_HOST, startExecutionClient } from './execution/client.ts'
import { ACCOUNTS, CHAIN_ID, MNEMONIC, SLOTNUM_FILE } from './execution/constants.ts'
import { Engine } from './execution/engine.ts'
import { DEPOSIT_CONTRACT } from './execution/genesis.ts'
import { createLog } from './log.ts'
import { assertForkOrder, type ChainCommand, type ChainOptions, type ChainReady, parseSlotSchedule } from './options.ts'

export type Node = {
  readonly ready: ChainReady
  /** Settles when the node has stopped on its own, with the reason. */
  readonly failed: Promise<string>
  readonly commands: Readonly<Record<ChainCommand, () => void>>
  readonly stop: () => Promise<void>
}

/**
 * Starts the execution client, makes a genesis on it, serves the Beacon API and begins the slots.
 */
export async function startNode(options: ChainOptions): Promise<Node> {
  const log = createLog(options)
  const { host, slotSeconds, slotnumEpoch } = options
  const slotChanges = parseSlotSchedule(options.slotSchedule)
  assertForkOrder(options)

  for (const listener of [
    { name: '--beacon-port', host, port: options.beaconPort },
    { name: '--execution-port', host, port: options.executionPort },
    { name: '--engine-port', host: ENGINE_HOST, port: options.enginePort },
  ]) {
    if (listener.port !== 0) await assertPortFree(listener)
  }

  const temporary = options.dataDir === undefined
  const dataDir =
    options.dataDir === undefined ? await mkdtemp(join(tmpdir(), 'local-chain-')) : resolve(options.dataDir)
  const found = temporary ? [] : await readdir(dataDir).catch(() => [])
  if (found.length > 0)
    throw new Error(`The data directory ${dataDir} is not empty; a local chain always starts from genesis`)

  const [rpcPort = 0] = await reserveFreePorts({ host, count: 1 })
  const [enginePort = 0] = await reserveFreePorts({ host: ENGINE_HOST, count: 1 })
  const execution = await startExecutionClient({
    dataDir,
    host,
    rpcPort: options.executionPort || rpcPort,
    enginePort: options.enginePort || enginePort,
    genesisTime: Math.floor(Date.now() / 1000),
    stateHistory: options.stateHistory,
  })
  const controller = new AbortController()

  const cleanUp = async (): Promise<void> => {
    controller.abort()
    await execution.stop()
    if (temporary) await rm(dataDir, { recursive: true, force: true })
  }

  try {
    const engine = new Engine(execution)
    const keys = new LocalKeys(options.validators)
    const genesisTime = Math.ceil(Date.now() / 1000) + options.genesisDelay
    const block = await engine.genesisBlock()
    const { entryQueueEpochs } = options
    const { config, state } = createGenesisState({
      chainConfig: chainConfig(options),
      genesisTime,
      pubkeys: keys.pubkeys,
      block,
      entryQueueEpochs,
    })
    const clock = new Clock({ genesisTime, slotSeconds, slotChanges })

    if (slotnumEpoch !== undefined) {
      await writeFile(
        join(dataDir, SLOTNUM_FILE),
        JSON.stringify({ from: slotnumEpoch * SLOTS_PER_EPOCH, times: clock.times }),
      )
    }

    const { aggregators, orphanLateBlocks } = options
    const chain = new BeaconChain({ config, clock, engine, genesis: state, aggregators, orphanLateBlocks })
    const attestations = new AttestationPool()
    const sync = new SyncPool()
    const operations = new OperationPool()
    const payloadAttestations = new PayloadAttestationPool()
    const feeRecipients = new FeeRecipients()
    const producer = new BlockProducer({ chain, attestations, sync, operations, payloadAttestations, feeRecipients })
    const protocolBuilder = new ProtocolBuilder(chain)
    const context: ApiContext = {
      chain,
      producer,
      attestations,
      sync,
      operations,
      payloadAttestations,
      feeRecipients,
      protocolBuilder,
    }
    const api = await startApi({ context, host, port: options.beaconPort, log })
    const pruning = new Pruning(chain)
    const prunedApi = await startApi({ context, host, port: 0, log, pruning })

    const duties = new LocalDuties({ chain, producer, attestations, sync, payloadAttestations, keys })
    const { signal } = controller
    const slots = runSlots({ chain, duties, producer, attestations, sync, payloadAttestations, log, signal })
    const failed = Promise.race([
      execution.ended.then((reason) => `The execution client ${reason}`),
      slots.then(() => new Promise<never>(() => {})).catch((error: unknown) => `The slots ended: ${String(error)}`),
    ])

    const stop = async (): Promise<void> => {
      controller.abort()
      await Promise.all([api.stop(), prunedApi.stop()])
      await cleanUp()
    }

    const { executionUrl, engineUrl } = execution
    const ready: ChainReady = {
      beaconUrl: api.url,
      prunedBeaconUrl: prunedApi.url,
      executionUrl,
      engineUrl,
      executionPid: execution.pid,
      chainId: CHAIN_ID,
      genesisTime,
      slotSeconds,
      gloasEpoch: options.gloasEpoch,
      depositContract: DEPOSIT_CONTRACT,
      mnemonic: MNEMONIC,
      accounts: ACCOUNTS,
    }
    const commands = {
      syncFromCheckpoint: () => pruning.syncFromCheckpoint(),
      stopFinality: () => duties.setHalfOffline(true),
      resumeFinality: () => duties.setHalfOffline(false),
    }
    return { ready, failed, commands, stop }
  } catch (error) {
    await cleanUp()
    throw error
  }
}
