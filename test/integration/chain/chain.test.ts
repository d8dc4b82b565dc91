import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ApiClient, getClient, HttpStatusCode, routes } from '@lodestar/api'
import { type BeaconConfig, chainConfigFromJson, createBeaconConfig } from '@lodestar/config'
import { DOMAIN_BEACON_ATTESTER, DOMAIN_BEACON_PROPOSER, SLOTS_PER_EPOCH } from '@lodestar/params'
import { computeSigningRoot } from '@lodestar/state-transition'
import { type electra, ssz } from '@lodestar/types'
import { toHex } from '@lodestar/utils'
import { Contract, HDNodeWallet, JsonRpcProvider, NonceManager, parseEther } from 'ethers'
import { NO_GLOAS } from '#devnet/chain/options.ts'
import { type RunningChain, startChain } from '#devnet/chain/start-chain.ts'
import { until } from '#test/support/adapters/wait.ts'
import { ExternalValidators } from '#test/support/chain/external-validators.ts'
import { openToOthers } from '#test/support/processes/listening.ts'

const DEPOSIT_ABI = [
  'function deposit(bytes pubkey, bytes withdrawal_credentials, bytes signature, bytes32 deposit_data_root) payable',
]
const BEACON_ROOTS = '0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02'
const WITHDRAWAL_ADDRESS = `0x${'ab'.repeat(20)}`
const FEE_RECIPIENT = `0x${'cd'.repeat(20)}`
/** Nearly as many as the chain's own: they propose about every other slot, and nothing finalizes without them. */
const EXTERNAL = 14
/** Three epochs: committees are drawn two ahead. And long enough for a call that has a time limit to be given up. */
const PAUSE_SLOTS = 12

async function eventually<T>(what: string, probe: () => Promise<T | undefined | false>): Promise<T> {
  let value: T | undefined | false
  await until(what, async () => {
    value = await probe()
    return value !== undefined && value !== false
  })
  return value as T
}

const alive = (pid: number): boolean => {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

/** Starts a chain and stops it again; answers whether its two processes still run. */
async function startAndStop(): Promise<boolean[]> {
  const { pid, executionPid, stop } = await startChain()
  await stop()
  return [alive(pid), alive(executionPid)]
}

// `npm start` runs this chain in Gloas. These tests keep it in Fulu, which mainnet may still be in.
it('local Ethereum in Fulu', async (t) => {
  let chain: RunningChain
  let client: ApiClient
  let config: BeaconConfig
  let provider: JsonRpcProvider
  let validators: ExternalValidators
  let leaver: ExternalValidators['keys'][number]
  let stopped: Promise<boolean[]>
  const controller = new AbortController()
  const dir = mkdtempSync(join(tmpdir(), 'chain-log-'))
  const logFile = join(dir, 'beacon.log')
  const events: routes.events.BeaconEvent[] = []
  const heads = (): number[] =>
    events.flatMap((event) => (event.type === routes.events.EventType.head ? [event.message.slot] : []))

  const slotNow = (): number => Math.floor(Date.now() / 1000 - chain.genesisTime)
  const validator = async (pubkey: Uint8Array) =>
    (await client.beacon.getStateValidators({ stateId: 'head', validatorIds: [toHex(pubkey)] })).value()[0]

  const block = async (slot: number): Promise<electra.SignedBeaconBlock | undefined> => {
    const answer = await client.beacon.getBlockV2({ blockId: slot })
    return answer.ok ? (answer.value() as electra.SignedBeaconBlock) : undefined
  }

  const blocks = async (from: number, to: number): Promise<electra.SignedBeaconBlock[]> => {
    const found = await Promise.all(Array.from({ length: to - from + 1 }, (_, i) => block(from + i)))
    return found.filter((item) => item !== undefined)
  }

  /** Waits for the block of an operation of this slot. Returns a validator's status right after it, which may last only five slots. */
  const statusAfter = async (slot: number, index: number, fits: (body: electra.BeaconBlockBody) => boolean) => {
    // The block of an earlier slot may still be under way.
    const from = heads().findLast((head) => head < slot) ?? 1
    const { message } = await eventually('its block', async () =>
      (await blocks(from, slotNow())).find(({ message }) => fits(message.body)),
    )
    return (await client.beacon.getStateValidator({ stateId: message.slot, validatorId: index })).value().status
  }

  const runValidators = async (): Promise<void> => {
    while (!controller.signal.aborted) {
      const next = Math.max(1, slotNow() + 1)
      await sleep(Math.max(0, (chain.genesisTime + next) * 1000 + 20 - Date.now()))
      await validators.runSlot(next, () => slotNow() > next)
    }
  }

  t.before(async () => {
    chain = await startChain({ logFile, entryQueueEpochs: 0, gloasEpoch: NO_GLOAS })
    provider = new JsonRpcProvider(chain.executionUrl, chain.chainId, { staticNetwork: true, pollingInterval: 200 })

    const bootstrap = getClient({ baseUrl: chain.beaconUrl }, { config: createBeaconConfig({}, new Uint8Array(32)) })
    const spec = (await bootstrap.config.getSpec()).value()
    const { genesisValidatorsRoot } = (await bootstrap.beacon.getGenesis()).value()
    config = createBeaconConfig(chainConfigFromJson(spec), genesisValidatorsRoot)
    client = getClient({ baseUrl: chain.beaconUrl }, { config })
    validators = new ExternalValidators({ client, config, count: EXTERNAL, seed: 1 })

    const { EventType } = routes.events
    await client.events.eventstream({
      topics: [EventType.head, EventType.block, EventType.finalizedCheckpoint, EventType.voluntaryExit],
      signal: controller.signal,
      onEvent: (event) => events.push(event),
    })
  })

  t.after(async () => {
    controller.abort()
    provider?.destroy()
    await chain?.stop()
    rmSync(dir, { recursive: true, force: true })
  })

  await t.test('serves its genesis and configuration', async () => {
    const spec = (await client.config.getSpec()).value()
    assert.equal(spec.SLOTS_PER_EPOCH, '4')
    assert.equal(spec.MAX_SEED_LOOKAHEAD, '1')
    assert.equal(spec.SHARD_COMMITTEE_PERIOD, '0')
    assert.equal(String(spec.DEPOSIT_CONTRACT_ADDRESS).toLowerCase(), chain.depositContract)

    const contract = (await client.config.getDepositContract()).value()
    assert.equal(contract.chainId, chain.chainId)
    assert.equal((await client.config.getForkSchedule()).value().at(-1)?.epoch, NO_GLOAS)
    assert.equal((await client.node.getHealth()).status, 200)
    assert.equal((await client.node.getSyncingStatus()).value().isSyncing, false)
    assert.equal(await provider.send('eth_chainId', []), `0x${chain.chainId.toString(16)}`)

    const response = await fetch(`${chain.beaconUrl}/eth/v1/beacon/light_client/bootstrap/0x${'00'.repeat(32)}`)
    assert.equal(response.status, 501)
  })

  const onLinux =
    process.platform === 'linux'
      ? {}
      : { skip: `${process.platform} has no /proc, where Linux lists a process’s sockets` }
  await t.test('opens no port to other machines', onLinux, () => {
    assert.deepEqual([chain.pid, chain.executionPid].map(openToOthers), [[], []])
  })

  await t.test('takes deposits', async () => {
    const wallet = new NonceManager(
      HDNodeWallet.fromPhrase(chain.mnemonic, undefined, "m/44'/60'/0'/0/0").connect(provider),
    )
    const contract = new Contract(chain.depositContract, DEPOSIT_ABI, wallet)
    const credentials = Buffer.from(`01${'00'.repeat(11)}${WITHDRAWAL_ADDRESS.slice(2)}`, 'hex')
    const sent = []

    for (const data of validators.deposits(credentials)) {
      const args = [data.pubkey, data.withdrawalCredentials, data.signature, ssz.phase0.DepositData.hashTreeRoot(data)]
      sent.push(await contract.getFunction('deposit')(...args, { value: parseEther('32'), gasLimit: 200_000 }))
    }

    const receipts = await Promise.all(sent.map((transaction) => transaction.wait()))
    assert.deepEqual(
      receipts.map((receipt) => receipt.status),
      receipts.map(() => 1),
    )

    // On a slow machine the first ones have left the queue by now.
    const stateId = (await client.beacon.getBlockHeader({ blockId: 'head' })).value().header.message.slot
    const keys = validators.keys.map(({ pubkey }) => toHex(pubkey))
    const created = (await client.beacon.postStateValidators({ stateId, validatorIds: keys }))
      .value()
      .map((entry) => entry.validator)
    const pending = (await client.beacon.getPendingDeposits({ stateId })).value()
    assert.deepEqual(
      [...created, ...pending].map(({ pubkey }) => toHex(pubkey)),
      keys,
    )

    void runValidators()
    stopped = startAndStop()
  })

  await t.test('finalizes with its own validators, and serves the finalized state', async () => {
    const finalized = await eventually('finality', async () => {
      const checkpoints = (await client.beacon.getStateFinalityCheckpoints({ stateId: 'head' })).value()
      return checkpoints.finalized.epoch >= 2 && checkpoints.finalized
    })
    const header = (await client.beacon.getBlockHeader({ blockId: toHex(finalized.root) })).value()
    const state = ssz.fulu.BeaconState.deserialize((await client.debug.getStateV2({ stateId: 'finalized' })).ssz())
    const root = (await client.beacon.getStateRoot({ stateId: state.slot })).value().root
    assert.deepEqual(ssz.fulu.BeaconState.hashTreeRoot(state), root)
    assert.ok(state.slot >= header.header.message.slot)

    await until('its event', () => events.some((event) => event.type === routes.events.EventType.finalizedCheckpoint))

    // A busy machine leaves slots empty, and the block after such a slot has no signatures.
    await eventually('a block with every signature of the sync committee and of its attesters', async () =>
      (await blocks(2 * SLOTS_PER_EPOCH, slotNow())).some(
        ({ message: { body } }) =>
          body.syncAggregate.syncCommitteeBits.getTrueBitIndexes().length === 32 &&
          body.attestations.length > 0 &&
          body.attestations.every(({ aggregationBits }) => aggregationBits.toBoolArray().every(Boolean)),
      ),
    )
  })

  await t.test('keeps beacon roots on the execution chain (EIP-4788)', async () => {
    const { slot } = (await client.beacon.getBlockHeader({ blockId: 'head' })).value().header.message
    const { message } = (await block(slot)) ?? assert.fail('no block')
    const { timestamp, blockNumber } = message.body.executionPayload
    await eventually(
      'the execution client to make it its head',
      async () => (await provider.getBlockNumber()) >= blockNumber,
    )

    const data = `0x${timestamp.toString(16).padStart(64, '0')}`
    assert.equal(await provider.call({ to: BEACON_ROOTS, data }), toHex(message.parentRoot))

    // A busy machine leaves slots empty.
    let before = slot - 1
    while (before > 0 && (await block(before)) === undefined) before--
    const parent = (await client.beacon.getBlockRoot({ blockId: before })).value().root
    assert.deepEqual(message.parentRoot, parent)
  })

  await t.test('activates deposited validators', async () => {
    await eventually('activation', async () => validators.active.size === EXTERNAL)

    const entry = await validator(validators.keys[0]?.pubkey ?? new Uint8Array())
    assert.equal(entry?.status, 'active_ongoing')

    const proposers = [...validators.active.keys()].map((validatorIndex) => ({
      validatorIndex,
      feeRecipient: FEE_RECIPIENT,
    }))
    ;(await client.validator.prepareBeaconProposer({ proposers })).assertOk()
  })

  await t.test('takes a voluntary exit', async () => {
    const [entry] = validators.active
    const [validatorIndex, key] = entry ?? assert.fail('no active validator')
    leaver = key

    const slot = slotNow()
    const message = { epoch: Math.floor(slot / SLOTS_PER_EPOCH), validatorIndex }
    const domain = config.getDomainForVoluntaryExit(slot)
    const signature = key.secret.sign(computeSigningRoot(ssz.phase0.VoluntaryExit, message, domain)).toBytes()
    ;(await client.beacon.submitPoolVoluntaryExit({ signedVoluntaryExit: { message, signature } })).assertOk()
    assert.equal(await statusAfter(slot, validatorIndex, (body) => body.voluntaryExits.length > 0), 'active_exiting')

    await until('its event', () => events.some((event) => event.type === routes.events.EventType.voluntaryExit))
  })

  await t.test('takes the blocks, attestations and sync signatures of external validators', async () => {
    const from = slotNow()
    // The last block of an epoch may come after the next one has begun. It changes the source, and no block takes votes for the old one.
    const followsDuties = ({ message: { slot, body } }: electra.SignedBeaconBlock) =>
      validators.inTime.includes(slot - 1) &&
      body.attestations.every(
        ({ data }) => data.slot !== slot - 1 || data.source.epoch === validators.sources.get(data.slot),
      )
    // One that was proposed late may have been passed over, so blocks count only once the chain has them.
    const { found, external } = await eventually(
      'three external blocks, and a block after a slot whose duties were in time',
      async () => {
        const to = (await client.beacon.getBlockHeader({ blockId: 'head' })).value().header.message.slot
        const found = await blocks(from + 1, to)
        const external = found.filter(({ message }) => validators.active.has(message.proposerIndex))
        return external.length >= 3 && found.some(followsDuties) && { found, external }
      },
    )
    assert.ok(external.every(({ message }) => toHex(message.body.executionPayload.feeRecipient) === FEE_RECIPIENT))
    assert.ok(external.every(({ message }) => Buffer.from(message.body.graffiti).toString().startsWith('external')))

    // The attestations of a slot are all in the next block, which means both the external and the local ones.
    for (const { message } of found.filter(followsDuties)) {
      const last = message.body.attestations.filter(({ data }) => data.slot === message.slot - 1)
      const bits = last.flatMap(({ aggregationBits }) => aggregationBits.toBoolArray())
      const committees = (
        await client.beacon.getEpochCommittees({ stateId: message.slot, slot: message.slot - 1 })
      ).value()
      const members = committees.reduce((sum, committee) => sum + committee.validators.length, 0)
      assert.ok(
        bits.filter(Boolean).length >= members - 1,
        `slot ${message.slot}: ${bits.filter(Boolean).length} of ${members} attestations`,
      )
    }

    assert.deepEqual(validators.errors, [])
  })

  await t.test('refuses what is not valid, and says why', async () => {
    // Not of the one that leaves: its exit would be refused for having exited.
    const indices = [...validators.active].filter(([, key]) => key !== leaver).map(([index]) => index)
    const duty = await eventually('a slot in which one of them has to attest', async () => {
      const duties = (
        await client.validator.getAttesterDuties({ epoch: Math.floor(slotNow() / SLOTS_PER_EPOCH), indices })
      ).value()
      return duties.find((item) => item.slot <= slotNow())
    })
    const slot = duty.slot
    const data = (await client.validator.produceAttestationData({ slot: duty.slot, committeeIndex: 0 })).value()
    const { committeeIndex, validatorIndex: attesterIndex } = duty
    const wrong = validators.sign(attesterIndex, { type: ssz.Slot, value: 1, domain: DOMAIN_BEACON_ATTESTER, slot })
    const signedAttestations = [{ committeeIndex, attesterIndex, data, signature: wrong }]
    const attestation = await client.beacon.submitPoolAttestationsV2({ signedAttestations })
    assert.equal(attestation.status, HttpStatusCode.BAD_REQUEST)
    assert.match(attestation.error()?.message ?? '', new RegExp(`signature of validator ${attesterIndex} is not valid`))

    const head = (await client.beacon.getBlockV2({ blockId: 'head' })).value() as electra.SignedBeaconBlock
    const republished = await client.beacon.publishBlockV2({
      signedBlockContents: { signedBlock: head, kzgProofs: [], blobs: [] },
    })
    assert.equal(republished.status, HttpStatusCode.BAD_REQUEST)

    const orphan = ssz.electra.SignedBeaconBlock.clone(head)
    orphan.message.slot = slotNow()
    orphan.message.parentRoot = new Uint8Array(32).fill(1)

    const refused = await client.beacon.publishBlockV2({
      signedBlockContents: { signedBlock: orphan, kzgProofs: [], blobs: [] },
    })
    assert.equal(refused.status, HttpStatusCode.BAD_REQUEST)

    const early = await client.beacon.submitPoolVoluntaryExit({
      signedVoluntaryExit: { message: { epoch: 0, validatorIndex: attesterIndex }, signature: wrong },
    })
    assert.equal(early.status, HttpStatusCode.BAD_REQUEST)
    assert.match(early.error()?.message ?? '', /invalid_signature/)

    const malformed = await fetch(`${chain.beaconUrl}/eth/v1/beacon/states/nonsense/root`)
    assert.equal(malformed.status, 400)
  })

  await t.test('slashes a validator on a valid slashing operation', async () => {
    const indices = [...validators.active.keys()].slice(-2)
    const twiceProposing = indices[0] ?? assert.fail()
    const twiceAttesting = indices[1] ?? assert.fail()
    const slot = slotNow()

    const header = (stateRoot: number) => {
      const message = ssz.phase0.BeaconBlockHeaderBigint.defaultValue()
      Object.assign(message, {
        slot: BigInt(slot),
        proposerIndex: twiceProposing,
        stateRoot: new Uint8Array(32).fill(stateRoot),
      })

      const what = { type: ssz.phase0.BeaconBlockHeaderBigint, value: message, domain: DOMAIN_BEACON_PROPOSER, slot }
      return { message, signature: validators.sign(twiceProposing, what) }
    }

    const proposerSlashing = { signedHeader1: header(1), signedHeader2: header(2) }
    ;(await client.beacon.submitPoolProposerSlashings({ proposerSlashing })).assertOk()

    const attestation = (root: number) => {
      const data = ssz.phase0.AttestationDataBigint.defaultValue()
      data.beaconBlockRoot = new Uint8Array(32).fill(root)

      const what = { type: ssz.phase0.AttestationDataBigint, value: data, domain: DOMAIN_BEACON_ATTESTER, slot: 0 }
      return { attestingIndices: [twiceAttesting], data, signature: validators.sign(twiceAttesting, what) }
    }

    const attesterSlashing = { attestation1: attestation(1), attestation2: attestation(2) }
    ;(await client.beacon.submitPoolAttesterSlashingsV2({ attesterSlashing })).assertOk()
    assert.equal(await statusAfter(slot, twiceProposing, (body) => body.proposerSlashings.length > 0), 'active_slashed')
    assert.equal(await statusAfter(slot, twiceAttesting, (body) => body.attesterSlashings.length > 0), 'active_slashed')
  })

  await t.test('pays the ether of the exited validator out', async () => {
    await eventually('the withdrawal', async () => (await validator(leaver.pubkey))?.status === 'withdrawal_done')

    const paid = await provider.getBalance(WITHDRAWAL_ADDRESS)
    assert.ok(paid >= parseEther('31.9'), `the withdrawal address got ${paid} wei`)

    await until('the events of 30 heads', () => heads().length > 30)
  })

  await t.test('serves the duties of past epochs', async () => {
    const current = Math.floor(slotNow() / SLOTS_PER_EPOCH)
    // A busy machine may leave a whole epoch empty.
    const past = Math.floor((heads().findLast((slot) => slot < (current - 5) * SLOTS_PER_EPOCH) ?? 0) / SLOTS_PER_EPOCH)
    assert.ok(past >= 1, `expected a block of six epochs before epoch ${current}`)

    const proposers = (await client.validator.getProposerDuties({ epoch: past })).value()
    const proposed = await blocks(past * SLOTS_PER_EPOCH, (past + 1) * SLOTS_PER_EPOCH - 1)
    assert.ok(proposed.length > 0)

    for (const { message } of proposed) {
      assert.equal(proposers.find(({ slot }) => slot === message.slot)?.validatorIndex, message.proposerIndex)
    }

    const indices = Array.from({ length: 16 }, (_, index) => index)
    const attesters = (await client.validator.getAttesterDuties({ epoch: past, indices })).value()
    assert.deepEqual(
      attesters.map(({ validatorIndex }) => validatorIndex).sort((a, b) => a - b),
      indices,
    )
    for (const { slot } of attesters) assert.equal(Math.floor(slot / SLOTS_PER_EPOCH), past)
  })

  await t.test('gives up no block when its execution client takes long, and goes on at once', async () => {
    const from = slotNow()
    process.kill(chain.executionPid, 'SIGSTOP')

    // Validators go on attesting, in committees that the block under way draws again once it is there.
    for (let slot = from + 1; slot <= from + PAUSE_SLOTS; slot++) {
      await sleep(Math.max(0, (chain.genesisTime + slot) * 1000 + 20 - Date.now()))
      await validators.attest(slot)
    }

    process.kill(chain.executionPid, 'SIGCONT')

    const resumed = slotNow()

    const log = () => {
      const lines = readFileSync(logFile, 'utf8').split('\n').slice(0, -1)
      return lines.map(
        (line) => JSON.parse(line) as { readonly level: string; readonly slot: number; readonly block?: string },
      )
    }

    await eventually(
      'three local blocks',
      async () => log().filter(({ slot, block }) => slot > resumed && block).length >= 3,
    )
    assert.deepEqual(
      log().filter(({ level, slot }) => level === 'error' && slot >= from),
      [],
    )
  })

  await t.test('leaves no process behind when it is stopped', async () => {
    assert.deepEqual(await stopped, [false, false])
  })

  await t.test('ends with an error when the execution client dies', async () => {
    process.kill(chain.executionPid, 'SIGKILL')
    assert.equal(await chain.ended, 1)
    assert.equal(alive(chain.executionPid), false)
    assert.equal(alive(chain.pid), false)
  })
})
