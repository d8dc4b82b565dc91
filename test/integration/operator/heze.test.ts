import assert from 'node:assert/strict'
import { it } from 'node:test'
import { HDNodeWallet, parseUnits } from 'ethers'
import { BUILDER_PRICE_GWEI } from '#devnet/chain/beacon/builder-key.ts'
import { LOCAL_SLOTS_PER_EPOCH } from '#devnet/scenario/slot-time.ts'
import { BeaconApi, type Block } from '#devnet/scenario/watch/beacon-api.ts'
import { DutyWatch } from '#devnet/scenario/watch/duty-watch.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import type { DutyServicePorts } from '#operator/duties/service.ts'
import { DUTY_CODES } from '#operator/duties/types.ts'
import { until } from '#test/support/adapters/wait.ts'
import { BUILDER_ADDRESS, FEE_RECIPIENT, MEMBERS, startChainCluster } from '#test/support/processes/chain-cluster.ts'

/** The pool's validator is active from about epoch 9. */
const HEZE_EPOCH = 13
const CHAIN = { slotSeconds: 2, gloasEpoch: 3, hezeEpoch: HEZE_EPOCH }
const TRANSFER_GAS = 21_000
/** With this tip, one transfer pays a proposer twice as much as the builder bids. */
const HIGH_TIP = parseUnits(String(Math.ceil((2 * BUILDER_PRICE_GWEI) / TRANSFER_GAS)), 'gwei')
/** The pool proposes one block in five, at random. */
const TIMEOUT_MS = 400_000

const getFirstSlot = (epoch: number): number => epoch * LOCAL_SLOTS_PER_EPOCH
const HEZE_SLOT = getFirstSlot(HEZE_EPOCH)

it('a cluster with a silent member across the fork Heze', async (t) => {
  const completedInHeze = new Set<string>()

  const wrapPorts = (ports: DutyServicePorts): DutyServicePorts | undefined => {
    const completed = (type: string, id: string): void => {
      const [, slot] = id.split('/')
      if (Number(slot) >= HEZE_SLOT) completedInHeze.add(type)
    }

    return ports.network.self === MEMBERS.at(-1) ? undefined : { ...ports, metrics: { ...ports.metrics, completed } }
  }

  const { chain, validatorIndex, stop } = await startChainCluster(CHAIN, { hasBuilder: true, wrapPorts })
  t.after(stop)

  const provider = await connectProvider(chain.executionUrl)
  t.after(() => provider.destroy())

  const beacon = new BeaconApi(chain.beaconUrl)
  const duties = new DutyWatch(beacon, { slotsPerEpoch: LOCAL_SLOTS_PER_EPOCH })
  /** The fee recipients of the payloads of the pool's Heze blocks, if the chain has built on them. */
  const feeRecipients = new Set<string | undefined>()
  let lastReadSlot = HEZE_SLOT - 1
  let parent: Block | undefined

  async function readNewBlocks(): Promise<void> {
    const head = (await beacon.header('head')) ?? assert.fail('the chain has no head')
    await duties.catchUp(head.slot)

    while (lastReadSlot < head.slot) {
      const block = await beacon.block(String(++lastReadSlot))
      if (parent?.proposerIndex === validatorIndex && block?.parentPayloadHash === parent.payloadHash)
        feeRecipients.add((await provider.getBlock(parent.payloadHash))?.miner.toLowerCase())
      parent = block ?? parent
    }
  }

  const waitFor = (what: string, condition: () => boolean | Promise<boolean>): Promise<void> =>
    until(what, () => readNewBlocks().then(condition), TIMEOUT_MS)

  // Without the fork, all the subtests would pass under Gloas.
  await waitFor('a block in the fork’s epoch or later', () => lastReadSlot >= HEZE_SLOT)
  assert.equal(await beacon.blockVersion(String(lastReadSlot)), 'heze', `the fork of slot ${lastReadSlot}`)

  for (const [name, epoch] of [
    ['the last epoch of Gloas', HEZE_EPOCH - 1],
    ['the first epoch of Heze', HEZE_EPOCH],
  ] as const) {
    await t.test(`has its attestation of ${name} included`, async () => {
      const isIncluded = (): boolean =>
        (duties.findAttestation(validatorIndex, getFirstSlot(epoch)) ?? Infinity) < getFirstSlot(epoch + 1)
      await waitFor(
        'the attestation, or the end of its time',
        () => isIncluded() || lastReadSlot >= getFirstSlot(epoch + 2),
      )

      assert.ok(isIncluded(), `no block has the attestation of epoch ${epoch}`)
    })
  }

  await t.test('proposes a builder’s block, whose payload the chain builds on', async () => {
    await waitFor('a builder’s block of the pool', () => feeRecipients.has(BUILDER_ADDRESS))
  })

  await t.test('proposes a self-built block if that pays more, and publishes its payload', async () => {
    const wallet = HDNodeWallet.fromPhrase(chain.mnemonic, undefined, "m/44'/60'/0'/0/2").connect(provider)
    const fees = { gasLimit: TRANSFER_GAS, maxPriorityFeePerGas: HIGH_TIP, maxFeePerGas: 2n * HIGH_TIP }
    let nonce = 0

    await waitFor('a self-built block of the pool', async () => {
      // Any proposer takes the waiting transfer, so each block needs a new one.
      if ((await wallet.getNonce('latest')) === nonce)
        await wallet.sendTransaction({ to: wallet.address, nonce: nonce++, ...fees })
      return feeRecipients.has(FEE_RECIPIENT)
    })
  })

  for (const type of Object.keys(DUTY_CODES)) {
    await t.test(`completes the duty ${type} in Heze`, async () => {
      await waitFor(`the duty ${type}`, () => completedInHeze.has(type))
    })
  }
})
