import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { gloas } from '@lodestar/types'
import { hexlify, JsonRpcProvider, toBeHex } from 'ethers'
import { toEpoch, toSlot } from '#common/parse.ts'
import { connectBeaconNode } from '#ethereum/beacon/connect.ts'
import type { BeaconHeaderInfo } from '#ethereum/ports/beacon.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { Random } from '#test/support/simulation/random.ts'
import { createProofs, createProverThread } from '#upkeep/proofs/prover.ts'
import { fuzzBeaconNode } from '../fuzz/beacon.ts'
import { CorruptingProxy } from '../fuzz/relay.ts'
import { recordingLog } from '../support/adapters/log.ts'
import { until } from '../support/adapters/wait.ts'
import { type MinimalNode, startMinimalNode } from '../support/chain/minimal-node.ts'
import {
  type ChainCluster,
  FEE_RECIPIENT,
  ignoringErrors,
  startChainCluster,
} from '../support/processes/chain-cluster.ts'

/** The cluster's validator is active a few epochs before. */
const GLOAS_EPOCH = 10
/** Blocks, payload attestations, and attestations of the cluster that the chain must have after the fork. */
const WANTED = { blocks: 2, payloadAttestations: 2, attestations: 3 }
const PAUSE_MS = 300
/** The contract that knows the roots of beacon blocks (EIP-4788). */
const BEACON_ROOTS = '0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02'

describe('a cluster across the fork Gloas', { timeout: 900_000 }, () => {
  let cluster: ChainCluster
  const minimalNodes: MinimalNode[] = []
  before(async () => {
    // The nodes of the members and of this test have nothing that is deprecated, and send no headers.
    const proxyBeacon = async (url: string): Promise<string> => {
      const minimal = await startMinimalNode(url, 'new')
      minimalNodes.push(minimal)
      return minimal.url
    }

    cluster = await startChainCluster({ gloasEpoch: GLOAS_EPOCH, slotSeconds: 2 }, { proxyBeacon })

    const node = await connectBeaconNode({ url: await proxyBeacon(cluster.chain.beaconUrl), log: recordingLog() })
    cluster = { ...cluster, node }
  })
  after(async () => {
    await cluster?.stop()
    for (const minimal of minimalNodes) minimal.stop()
  })

  it('attests before and after it, and then proposes blocks with separate payloads, and payload attestations', async () => {
    const { node, validatorIndex, chain } = cluster
    const { slotsPerEpoch } = node.spec
    const { getClient } = await import('@lodestar/api')
    const { createBeaconConfig, chainConfigFromJson } = await import('@lodestar/config')
    const { ssz } = await import('@lodestar/types')
    const { BLOB_SCHEDULE: _, ...values } = node.spec.values
    const config = createBeaconConfig(chainConfigFromJson(values), new Uint8Array(32))
    const client = getClient({ baseUrl: chain.beaconUrl }, { config })
    const getBody = async (root: string) =>
      (await client.beacon.getBlockV2({ blockId: root })).value().message.body as gloas.BeaconBlockBody

    const found = {
      early: new Set<number>(),
      attestations: new Set<number>(),
      blocks: new Set<number>(),
      payloadAttestations: new Set<number>(),
    }

    /** Notes which attestations of the cluster a block has. */
    async function findAttestations({ root }: BeaconHeaderInfo): Promise<void> {
      for (const { slot, committeeIndex, positions } of await node.getIncludedAttesters(root)) {
        const epoch = toEpoch(Math.floor(slot / slotsPerEpoch))
        const { duties } = await node.getAttesterDuties(epoch, [validatorIndex])
        const isOurs = duties.some(
          (duty) =>
            duty.slot === slot &&
            duty.committeeIndex === committeeIndex &&
            positions.includes(duty.validatorCommitteeIndex),
        )
        if (isOurs) (epoch < GLOAS_EPOCH ? found.early : found.attestations).add(slot)
      }
    }

    /** Notes whether a block builds on the payload of the cluster's block, and has its payload attestation. */
    async function findPayloads(block: BeaconHeaderInfo, parent: BeaconHeaderInfo): Promise<void> {
      const body = await getBody(block.root)

      if (parent.proposerIndex === validatorIndex && parent.slot >= GLOAS_EPOCH * slotsPerEpoch) {
        const { blockHash } = (await getBody(parent.root)).signedExecutionPayloadBid.message
        // On a busy machine a payload can miss its slot. That block does not count.
        const isBuiltOn = Buffer.compare(blockHash, body.signedExecutionPayloadBid.message.parentBlockHash) === 0
        assert.equal(await node.hasParentPayload(block.root), isBuiltOn)

        if (isBuiltOn) {
          const payload = await new JsonRpc(cluster.chain.executionUrl).request('eth_getBlockByHash', [
            hexlify(blockHash),
            false,
          ])
          assert.equal(Object(payload).miner, FEE_RECIPIENT)

          found.blocks.add(parent.slot)
        }
      }

      const state = await node.getStateSsz(String(block.slot))
      if (state === undefined) return

      // The window begins an epoch before the state's.
      const { ptcWindow } = ssz.gloas.BeaconState.deserialize(state.bytes)
      const epochStart = block.slot - (block.slot % slotsPerEpoch)

      for (const { data, aggregationBits } of body.payloadAttestations) {
        const committee = [...(ptcWindow[slotsPerEpoch + data.slot - epochStart] ?? [])]
        if (data.payloadPresent && aggregationBits.intersectValues(committee).includes(validatorIndex))
          found.payloadAttestations.add(data.slot)
      }
    }

    let next = (await node.getHeader('head'))?.slot ?? 0

    const isDone = async (): Promise<boolean> => {
      await sleep(PAUSE_MS)

      const head = await node.getHeader('head')

      for (; head !== undefined && next <= head.slot; next++) {
        const block = await node.getHeader(String(toSlot(next)))
        const parent = block && (await node.getHeader(block.parentRoot))
        if (parent === undefined) continue
        await findAttestations(block as BeaconHeaderInfo)
        if (next >= GLOAS_EPOCH * slotsPerEpoch) await findPayloads(block as BeaconHeaderInfo, parent)
      }

      const { blocks, payloadAttestations, attestations } = WANTED
      return (
        found.blocks.size >= blocks &&
        found.payloadAttestations.size >= payloadAttestations &&
        found.attestations.size >= attestations
      )
    }

    await until(
      'blocks, payload attestations and attestations of the cluster after the fork',
      ignoringErrors(isDone),
      600_000,
    ).catch((error: unknown) => {
      throw new Error(
        `found ${Object.entries(found)
          .map(([name, slots]) => `${name}: ${[...slots].join(' ')}`)
          .join(', ')}`,
        { cause: error },
      )
    })
    assert.ok(found.early.size > 0, 'the cluster attested before the fork')

    await until(
      'finality',
      ignoringErrors(async () => (await node.getFinality()).finalized.epoch >= GLOAS_EPOCH),
      120_000,
    )
  })

  it('has payloads that the execution client calls final, and states that contracts can look up', async () => {
    const { node, validatorIndex, chain, signal } = cluster
    const provider = new JsonRpcProvider(chain.executionUrl)
    const { finalized } = await node.getFinality()
    const payload = (await node.getExecutionPayload(finalized.root)) ?? assert.fail('no payload')
    assert.equal((await provider.getBlock(payload.hash))?.hash, payload.hash)

    const proofs = createProofs({
      beacon: node,
      requestProof: createProverThread({ urls: [chain.beaconUrl], spec: node.spec }, signal),
    })
    const proof = (await proofs.proveValidatorBalance(validatorIndex)) ?? assert.fail('no proof')
    const { ssz } = await import('@lodestar/types')
    const { slot, proposerIndex, parentRoot, stateRoot, bodyRoot } = proof.state.header
    const roots = {
      parentRoot: hexToBytes(parentRoot),
      stateRoot: hexToBytes(stateRoot),
      bodyRoot: hexToBytes(bodyRoot),
    }
    const root = ssz.phase0.BeaconBlockHeader.hashTreeRoot({
      slot: Number(slot),
      proposerIndex: Number(proposerIndex),
      ...roots,
    })
    assert.equal(await provider.call({ to: BEACON_ROOTS, data: toBeHex(proof.timestamp, 32) }), bytesToHex(root))

    provider.destroy()
  })

  it('gets a typed error or a possible value from the operator’s adapter, whatever the node answers', async () => {
    const relay = await new CorruptingProxy(cluster.chain.beaconUrl, new Random(1)).start()
    const relayedNode = await connectBeaconNode({ url: relay.url, log: recordingLog() })
    relay.isCorrupting = true

    const random = new Random(2)
    while (relay.mutated < 50)
      assert.deepEqual((await fuzzBeaconNode(relayedNode, { random, until: Date.now() + 1_000 })).faults, new Map())
    relay.stop()
  })
})
