import { expect } from 'chai'
import { type Contract, type ContractTransactionReceipt, type ContractTransactionResponse, keccak256, toBeHex } from 'ethers'
import { network } from 'hardhat'
import { at } from '../support/at.ts'
import { GasSnapshot } from '../support/contracts/gas-snapshot.ts'
import { MAINNET, type ProvableState, type ValidatorContent } from '../support/network/beacon-state.ts'
import { deployMoney, type Money } from '../support/network/money.ts'

const ETH = 10n ** 18n
const POOLS = 300
/** Validators of a network of mainnet's size. */
const REGISTRY = 1_000_000
/** The largest transaction that public pools take, bytes. */
const LARGEST = 128 * 1024

/** What each step of the money costs, with the proofs of a mainnet-sized beacon state. */
describe('Gas of the contracts', function () {
  this.timeout(600_000)
  const gas = new GasSnapshot()
  let money: Money
  let credentials: string

  before(async () => {
    const connection = await network.create({ override: { allowBlocksWithSameTimestamp: true } })
    const choices = { sparePools: BigInt(POOLS), maxIdle: 20_000n * ETH, poolMax: 32n * ETH }
    money = await deployMoney(connection, choices, { shardCommitteePeriod: 4, epochsPerSlashingsVector: 64 }, MAINNET)
    credentials = await money.contractOf('stakingPool').getFunction('withdrawalCredentials')()
  })
  after(() => gas.save())

  const keyOf = (pool: number) => `0x${keccak256(toBeHex(pool)).slice(2)}${'ab'.repeat(16)}`
  /** Validators stand anywhere in the registry, in the order in which their pools were created. */
  const places = Array.from({ length: POOLS + 1 }, (_, i) => Number(BigInt(keccak256(toBeHex(i + 1))) % BigInt(REGISTRY)))
  places.sort((a, b) => a - b)
  const indexOf = (pool: number) => at(places, pool)

  async function send(contract: Contract, method: string, args: readonly unknown[], value = 0n): Promise<ContractTransactionReceipt> {
    await money.next()
    const sent: ContractTransactionResponse = await contract.getFunction(method)(...args, { value })
    const receipt = await sent.wait()
    if (receipt === null) throw new Error(`expected a receipt of ${method}, got none`)
    return receipt
  }

  /** A state in which all pools have the same balance (gwei). EIP-4788 knows its block at the time of the present epoch. */
  async function stateWith(balance: number, records: Partial<ValidatorContent> = {}): Promise<{ timestamp: number; state: ProvableState }> {
    const validators: ValidatorContent[] = []
    const balances = Array.from({ length: REGISTRY }, () => 32_000_000_000)
    for (let pool = 1; pool <= POOLS; pool++) {
      validators[indexOf(pool)] = { publicKey: keyOf(pool), withdrawalCredentials: credentials, effectiveBalance: balance, ...records }
      balances[indexOf(pool)] = balance + pool
    }
    const state = await money.publishState({ validators, balances })
    return { timestamp: money.timeOf(money.epoch()), state }
  }

  it('A36 of a staker, a pool and a count of 300 pools among a million validators', async () => {
    const [alice, bob] = [at(money.signers, 2), at(money.signers, 3)]
    const pool = money.contractOf('stakingPool', alice)
    gas.check('deposit, first', (await send(pool, 'deposit', [], 9_700n * ETH)).gasUsed)
    gas.check('deposit, repeat', (await send(pool, 'deposit', [], ETH)).gasUsed)
    gas.check('transfer', (await send(pool, 'transfer', [money.signers[4]?.address, ETH])).gasUsed)
    gas.check('transfer, to a known holder', (await send(pool, 'transfer', [money.signers[4]?.address, ETH])).gasUsed)

    const spares = await stateWith(1_000_000_000)
    const pools = money.contractOf('pools')
    for (let id = 1; id <= POOLS; id++) {
      const created = await send(money.contractOf('pools', money.keyGeneration), 'create', [id, keyOf(id), `0x${'11'.repeat(96)}`])
      const proof = [id, spares.timestamp, spares.state.state, spares.state.validator(indexOf(id))]
      const proven = await send(pools, 'prove', proof)
      const filled = await send(pools, 'fill', proof)
      if (id !== 3) continue
      gas.check('create', created.gasUsed)
      gas.check('prove', proven.gasUsed)
      gas.check('fill', filled.gasUsed)
    }

    money.toEpoch(10)
    const full = await stateWith(32_000_000_000, { activationEligibilityEpoch: 1, activationEpoch: 2 })
    const counts = money.contractOf('counts')
    gas.check('count, 300 new pools', (await countAll(await send(counts, 'snapshot', []), full.state)).gasUsed)
    const snapshot = await send(counts, 'snapshot', [])
    gas.check('snapshot', snapshot.gasUsed)
    const count = await countAll(snapshot, full.state)
    gas.check('count, 300 pools', count.gasUsed)
    gas.check('count, for each of 300 pools', count.gasUsed / BigInt(POOLS))
    const { data } = (await money.connection.ethers.provider.getTransaction(count.hash)) ?? { data: '' }
    expect(data.length / 2).to.be.below(LARGEST)

    const queue = money.contractOf('withdrawalQueue', alice)
    await send(queue, 'requestWithdrawal', [ETH])
    gas.check('requestWithdrawal, repeat', (await send(queue, 'requestWithdrawal', [2n * ETH])).gasUsed)
    const newcomer = money.contractOf('withdrawalQueue', at(money.signers, 4))
    gas.check('requestWithdrawal, first', (await send(newcomer, 'requestWithdrawal', [ETH])).gasUsed)
    const paying = await countAll(await send(counts, 'snapshot', []), full.state)
    gas.check('count, more for 3 requests that it pays', paying.gasUsed - count.gasUsed)
    gas.check('claimWithdrawal', (await send(queue, 'claimWithdrawal', [1])).gasUsed)

    await send(money.contractOf('stakingPool', bob), 'deposit', [], ETH)
    await send(queue, 'requestWithdrawal', [400n * ETH])
    const withdrawals = money.contractOf('poolWithdrawals')
    const indices = [1, 2].map(indexOf)
    const records = indices.map((index) => full.state.validator(index))
    const asked = await send(
      withdrawals,
      'withdrawFromPools',
      [full.timestamp, full.state.state, records, full.state.balances(indices)],
      10n,
    )
    gas.check('withdrawFromPools, 2 pools', asked.gasUsed)
  })

  /** Counts all pools at a snapshot. */
  async function countAll(snapshot: ContractTransactionReceipt, state: ProvableState): Promise<ContractTransactionReceipt> {
    const snapshotId = BigInt(at(at(snapshot.logs, 0).topics, 1))
    const balances = state.balances(Array.from({ length: POOLS }, (_, i) => indexOf(i + 1)))
    return send(money.contractOf('counts'), 'count', [snapshotId, 1, POOLS, { state: state.state, balances, records: [], payload: [] }])
  }
})
