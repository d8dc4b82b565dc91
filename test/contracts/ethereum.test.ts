import assert from 'node:assert/strict'
import type { SecretKey } from '@chainsafe/blst'
import { Contract, concat, getBytes, id, toBeHex } from 'ethers'
import { network } from 'hardhat'
import systemContracts from '#ethereum/execution/system-contracts.json' with { type: 'json' }
import { ssz } from '#ethereum/ssz.ts'
import { at } from '../support/at.ts'
import { compressed, depositSigningRoot } from '../support/contracts/deposits.ts'
import { newKey } from '../support/contracts/signatures.ts'
import { BeaconChain } from '../support/ethereum/beacon-chain.ts'
import {
  type BeaconRules,
  GWEI_PER_ETH as ETH,
  mainnetRules,
  NEVER,
  secondsAt,
  slotAt,
} from '../support/ethereum/beacon-rules.ts'
import { Ethereum } from '../support/ethereum/ethereum.ts'

const OWNER = `0x${'ab'.repeat(20)}`
const getCredentials = (address: string) => `0x02${'00'.repeat(11)}${address.slice(2).toLowerCase()}`
const getKey = (name: number) => `${id(String(name))}${'00'.repeat(16)}`
const getDeposit = (name: number, ether: number, owner = OWNER) => ({
  publicKey: getKey(name),
  withdrawalCredentials: getCredentials(owner),
  amount: ether * ETH,
})
const EPOCHS_A_DAY = 225
const assertNear = (actual: number, expected: number, tolerance: number) =>
  assert.ok(Math.abs(actual - expected) <= tolerance, `expected about ${expected}, got ${actual}`)

/** Lets epochs pass. Returns the gwei that the owner gets meanwhile. */
function pass(chain: BeaconChain, epochs: number): number {
  chain.block(chain.slot + epochs * 32)
  return chain.payload().get(OWNER) ?? 0
}

/** Returns a chain with one validator of 480 ETH, which is old enough to exit. */
function running(choices: Partial<BeaconRules> = {}) {
  const chain = new BeaconChain(mainnetRules({ entryQueueDays: 0, reward: 0, ...choices }))
  chain.deposit(getDeposit(1, 480))
  pass(chain, 300)
  return { chain, validator: chain.validators.get(getKey(1)) ?? assert.fail() }
}

function request(chain: BeaconChain, ether: number, source = OWNER): void {
  chain.block()
  chain.payload({ requests: [{ source, publicKey: getKey(1), amount: ether * ETH }] })
  chain.block()
  chain.payload()
}

describe('The simulated beacon chain', () => {
  it('keeps a deposit and a top-up 51 days in the queue, and the first deposit decides the credentials', () => {
    const chain = new BeaconChain(mainnetRules({ reward: 0 }))
    chain.deposit(getDeposit(1, 1, `0x${'99'.repeat(20)}`))
    chain.deposit(getDeposit(1, 479))
    assert.equal(chain.capture()().findDeposit(getDeposit(1, 479)), 91_801)

    pass(chain, 51 * EPOCHS_A_DAY)
    assert.equal(chain.validators.size, 0)

    pass(chain, 2)

    const validator = chain.validators.get(getKey(1)) ?? assert.fail()
    assert.equal(validator.index, 2_091_800)
    assert.equal(validator.balance, 480 * ETH)
    assert.equal(chain.getTotalOwed(OWNER), 0)

    chain.deposit(getDeposit(1, 5))
    pass(chain, 51 * EPOCHS_A_DAY - 1)
    assert.equal(validator.balance, 480 * ETH)

    pass(chain, 3)
    assert.equal(validator.balance, 485 * ETH)
  })

  it('credits no new deposit while finality stalls, pays no rewards, and lets an offline validator leak', () => {
    const { chain, validator } = running({ reward: 0.33 })
    chain.stallFinality()
    chain.deposit(getDeposit(2, 32))
    pass(chain, 10)

    const { balance } = validator
    pass(chain, 10)
    assert.equal(chain.validators.size, 1)
    assert.deepEqual(validator.balance, balance)
    assert.equal(chain.finalizedEpoch, 298)

    validator.isOffline = true
    pass(chain, 1_000)
    assertNear(validator.lost / balance, 0.0296, 0.001)
    chain.stallFinality(false)
    pass(chain, 1)
    assert.equal(chain.validators.size, 2)
  })

  it('pays a partial withdrawal and an exit behind the exit queue, and only for the owner', () => {
    const { chain, validator } = running({ layout: 'fixed', exitQueueDays: 10 })
    request(chain, 100, `0x${'99'.repeat(20)}`)
    request(chain, 1_000)

    const withdrawable = 300 + 5 + 10 * EPOCHS_A_DAY + 1 + 256
    assert.deepEqual(chain.pendingPartials, [{ publicKey: getKey(1), amount: 448 * ETH, withdrawable }])

    request(chain, 0)
    assert.equal(validator.exit, NEVER)
    assert.equal(pass(chain, withdrawable - 1 - chain.epoch), 0)
    assert.equal(pass(chain, 1), 448 * ETH)

    request(chain, 0)
    assert.equal(pass(chain, validator.withdrawable + 1 - chain.epoch), 0, 'the sweep is elsewhere')
    assert.equal(pass(chain, 9 * EPOCHS_A_DAY), 32 * ETH)
  })

  it('takes a 4,096th at a slashing, and 18 days later three times the part of all that was slashed', () => {
    const { chain, validator } = running()
    assert.ok(chain.slash(getKey(1)))

    pass(chain, 100)
    chain.slashStrangers(0.1)
    pass(chain, 4_096 - 100)
    assert.equal(validator.lost, (480 * ETH) / 4_096)

    pass(chain, 1)
    assertNear(validator.lost / ETH, 144.14, 0.01)
  })

  it('takes no new withdrawals after a missing payload, and pays the old ones later', () => {
    const { chain, validator } = running()
    request(chain, 10)
    chain.block(at(chain.pendingPartials, 0).withdrawable * 32)
    assert.equal(validator.balance, 470 * ETH)
    assert.equal(chain.getTotalOwed(OWNER), 480 * ETH)

    Object.assign(validator, { withdrawable: 0 })
    chain.change({ sweepDays: 1e-9 })
    chain.block()
    assert.equal(chain.payload().get(OWNER), 10 * ETH)
  })

  it('has slots of 12, 10 and 8 s, and a queue of the same days in each', () => {
    const slotSchedule = [12, 10, 8].map((seconds, i) => ({ epoch: i * 1_000, seconds }))
    const chain = new BeaconChain(mainnetRules({ slotSchedule, entryQueueDays: 20 }))
    const elapsed = 32_000 * 22 + 5 * 8
    assert.deepEqual(secondsAt(chain.rules, 64_005), elapsed)
    assert.equal(slotAt(chain.rules, elapsed + 7), 64_005)

    chain.deposit(getDeposit(1, 32))
    while (chain.validators.size === 0) pass(chain, 1)
    assertNear(secondsAt(chain.rules, chain.slot) / 86_400, 20, 0.01)
  })
})

for (const layout of ['fixed', 'progressive'] as const) {
  describe(`The simulated Ethereum (${layout})`, () => {
    it('takes deposits and requests from the system contracts, proves them, and pays', async () => {
      const connection = await network.create()
      const { ethers } = connection
      const ethereum = await Ethereum.start(connection, { layout, reward: 0 })
      const { beacon, facts } = ethereum
      const owner = at(await ethers.getSigners(), 0)
      const states = await ethers.deployContract('BeaconStatesHarness')
      const deposits = new Contract(
        facts.depositContract,
        ['function deposit(bytes,bytes,bytes,bytes32) payable'],
        owner,
      )

      const deposit = async (key: SecretKey, genesisForkVersion: string) => {
        const publicKey = compressed(key)
        const credentials = getCredentials(owner.address)
        const amount = 64 * ETH
        const signature = key
          .sign(depositSigningRoot({ publicKey, credentials, gwei: BigInt(amount), genesisForkVersion }))
          .toBytes()
        const data = { pubkey: getBytes(publicKey), withdrawalCredentials: getBytes(credentials), amount, signature }
        const root = ssz.phase0.DepositData.hashTreeRoot(data)
        await ethereum.send(() =>
          deposits.getFunction('deposit')(publicKey, credentials, signature, root, { value: 64n * 10n ** 18n }),
        )
        return { publicKey, withdrawalCredentials: credentials, amount }
      }

      const rootAt = (timestamp: number) =>
        ethers.provider.call({ to: systemContracts.beaconRoots.address, data: toBeHex(timestamp, 32) })

      const open = async () => {
        const { timestamp, state } = await ethereum.stateAt()
        const chain = {
          blockRoot: await rootAt(timestamp),
          genesisValidatorsRoot: facts.genesisValidatorsRoot,
          ...beacon.rules.preset,
        }
        return { timestamp, state, chain }
      }

      await deposit(newKey(), '0x00000002')

      const sent = await deposit(newKey(), facts.genesisForkVersion)
      await ethereum.mine()
      assert.equal((await open()).state.findDeposit(sent), layout === 'fixed' ? 91_801 : undefined)

      await ethereum.mine()

      const early = await open()
      await states.verifyPendingDeposits(early.chain, early.state.state, early.state.pendingDeposits([91_801]))

      const restore = await ethereum.save()

      await ethereum.wait({ days: 53 })
      assert.deepEqual([...beacon.validators.keys()], [sent.publicKey], 'a deposit for another fork version is lost')
      assert.equal(BigInt(await rootAt(early.timestamp)), 0n)

      const { index } = beacon.validators.get(sent.publicKey) ?? assert.fail()
      const { state, chain } = await open()
      await states.verifyValidator(chain, state.state, state.validator(index))
      await states.verifyFinalizedEpoch(chain, state.state, {
        ...state.finalizedEpoch(),
        epoch: state.state.header.slot / 32n - 2n,
      })
      assert.equal(await states.balance(chain, state.state, index, state.balances([index])), BigInt(sent.amount))

      const data = concat([sent.publicKey, toBeHex(5 * ETH, 8)])
      const requestTx = await ethereum.send(() =>
        owner.sendTransaction({ to: systemContracts.withdrawalRequests.address, data, value: 1n }),
      )

      if (layout === 'progressive') {
        await ethereum.missPayload()
        await ethereum.mine()
        assert.equal((await open()).state.latestBlockHash().blockHash, requestTx.blockHash)
      }

      const before = await ethers.provider.getBalance(owner)
      await ethereum.wait({ days: 2 })
      assert.equal((await ethers.provider.getBalance(owner)) - before, 5n * 10n ** 18n)

      await restore()
      await ethereum.mine()
      assert.equal(beacon.validators.size, 0)
      assert.equal((await open()).state.findDeposit(sent), 91_801)
    })
  })
}
