// The chain accepts transactions that ethers cannot parse, and calldata with parts that no contract reads. Each
// function that reads other people's transactions is tried with them here.
import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { type BaseWallet, concat, dataSlice, encodeRlp, keccak256, parseEther, toBeArray, toBeHex } from 'ethers'
import { encodeCall } from '#client/abi/contracts.ts'
import { deposit, depositWrapped } from '#client/calls/actions.ts'
import { findCreations } from '#client/deployment/creations.ts'
import { getLatestView, type Network, openNetwork } from '#client/network.ts'
import { getOverview } from '#client/reads/queries.ts'
import { type Doubt, type Outcome, type SentCall, waitForOutcome } from '#rpc/inclusion.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { NodeProvider } from '#rpc/provider.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { deploySafes } from '#test/support/browser/safe.ts'
import { readWholeProof } from '#test/support/last-proof.ts'
import { SMALL } from '#test/support/network/network.ts'

const ETH = parseEther('1')
const toWord = (value: number | bigint): string => toBeHex(value, 32)

describe('a stranger’s transactions', () => {
  let chain: ServedNetwork
  let network: Network
  let stranger: BaseWallet

  before(async () => {
    chain = await serveNetwork({ parameters: { ...SMALL, maxPoolSize: 96n * ETH }, pools: 2 })

    const { chainId } = await chain.provider.getNetwork()
    network = await openNetwork(new NodeProvider(new JsonRpc(chain.rpcUrl), chainId), chain.addresses.registry)
    stranger = await chain.createUser(10n * ETH)
  })
  after(() => chain?.close())

  /** Sends an EIP-7702 transaction whose authorization has `yParity` 5. The chain skips that, and makes the call. */
  async function sendWithInvalidAuthorization({ to, data }: { readonly to: string; readonly data: string }) {
    const encode = (...numbers: readonly (number | bigint | string)[]) => numbers.map((value) => toBeArray(value))
    const authorization = [...encode(1), stranger.address, ...encode(0, 5, 1, 1)]
    const header = encode(network.chainId, await stranger.getNonce(), 1, 10n ** 10n, 5_000_000)
    const fields = [...header, to, '0x', data, [], [authorization]]
    const { yParity, r, s } = stranger.signingKey.sign(keccak256(concat(['0x04', encodeRlp(fields)])))
    const signed = concat(['0x04', encodeRlp([...fields, ...encode(yParity, r, s)])])
    const receipt = await chain.provider.getTransactionReceipt(
      await chain.provider.send('eth_sendRawTransaction', [signed]),
    )
    assert.equal(receipt?.status, 1)
  }

  /** Notes the state before a deposit. Returns a function that polls once for the deposit's outcome. */
  async function watchDeposit(account: string) {
    const before = {
      block: await chain.provider.getBlockNumber(),
      nonce: await chain.provider.getTransactionCount(account),
    }
    const sent = { account, call: deposit(network, ETH), before, hash: toWord(1) }
    return () =>
      waitForOutcome(network.provider, sent, AbortSignal.abort()).then(
        ({ outcome }) => outcome,
        () => 'pending',
      )
  }

  /** Returns a call's outcome, or the first doubt that the user would be told. */
  function follow(sent: SentCall): Promise<unknown> {
    const stop = new AbortController()
    const onUncertain = (doubt: Doubt) => stop.abort(`uncertain: ${doubt}`)
    return waitForOutcome(network.provider, { ...sent, onUncertain }, stop.signal).then(
      ({ outcome }) => outcome,
      () => stop.signal.reason,
    )
  }

  /** Proves the first pool, and returns the call for the second. It ends with `payload`, which only a first call reads. */
  async function buildProof() {
    await chain.wait({ epochs: 1 })

    const id = await chain.snapshot()
    await chain.accounting.proveBalances(...(await chain.buildProofArgs(id, 1, 1)))

    const [, first, pools, proof] = await chain.buildProofArgs(id, 2)
    return chain.accounting.proveBalances.populateTransaction(id, first, pools, { ...proof, payload: [] })
  }

  async function assertProofIsRead() {
    const view = await getLatestView(network)
    const proof = await readWholeProof(network, view, await getOverview(network, view))
    assert.deepEqual(
      proof?.pools.map(({ kind }) => kind),
      ['validator', 'validator'],
    )
  }

  it('findCreations reads past a block with an invalid authorization', async () => {
    const fromBlock = await chain.provider.getBlockNumber()
    await sendWithInvalidAuthorization({ to: stranger.address, data: '0x' })

    const receipt = await (await stranger.sendTransaction({ data: '0x00' })).wait()
    const creations = await findCreations(network.provider, { addresses: [receipt?.contractAddress ?? ''], fromBlock })
    assert.equal(creations.size, 1)
  })

  it('waitForOutcome finds a sped-up deposit behind a call with an invalid authorization', async () => {
    const staker = await chain.createUser(2n * ETH)
    const poll = await watchDeposit(staker.address)
    const data = encodeCall('stakingPool', 'approve', [staker.address, 0n])
    await sendWithInvalidAuthorization({ to: network.addresses.stakingPool, data })
    await staker.sendTransaction(deposit(network, ETH))
    assert.equal(await poll(), 'done')
  })

  it('waitForOutcome ignores a copy of the call behind other calldata, for a plain account and a Safe', async () => {
    const owner = await chain.createUser(2n * ETH)
    const safe = await (await deploySafes(owner))(owner)
    const { to, data, value } = deposit(network, ETH)

    for (const { address } of [owner, safe]) {
      const poll = await watchDeposit(address)
      // This makes the staking pool log a transfer to the account.
      const redeem = encodeCall('wrappedBondEther', 'redeem', [0n, address, stranger.address])
      const forged = concat([redeem, to, data, toWord(value)])
      await stranger.sendTransaction({ to: network.addresses.wrappedBondEther, data: forged })
      assert.equal(await poll(), 'pending')
    }

    const poll = await watchDeposit(safe.address)
    await safe.propose([{ to, data, value: String(value) }])
    await safe.execute()
    assert.equal(await poll(), 'done')
  })

  const walletAnswers: readonly (readonly [answers: readonly (Outcome | 'pending')[], expected: string])[] = [
    [['failed'], 'uncertain: failed'],
    [['replaced'], 'uncertain: replaced'],
    [['pending', 'pending', 'failed'], 'uncertain: failed'],
    [['pending', 'pending', 'pending', 'done'], 'done'],
  ]

  for (const [answers, expected] of walletAnswers) {
    it(`waitForOutcome is "${expected}" if the wallet says ${answers.join(', ')}, and a stranger’s call shares its transaction`, async () => {
      const user = await chain.createUser(ETH)
      const before = { block: await chain.provider.getBlockNumber(), nonce: 0 }
      // A relayed upgrade (EIP-7702) uses the account's nonce, which must not pass for a replacement.
      await user.sendTransaction({ to: user.address })

      const { hash } = await stranger.sendTransaction(depositWrapped(network, ETH, stranger.address))
      const remaining = [...answers]

      const getWalletOutcome = async () => {
        const answer = remaining.shift()
        return answer === 'pending' ? undefined : answer
      }

      const sent = { account: user.address, call: deposit(network, ETH), before, hash, getWalletOutcome }
      assert.equal(await follow(sent), expected)
      assert.deepEqual(remaining, [])
    })
  }

  /** Has a new Safe execute a call. Returns what the page would know about it. */
  async function executeInSafe(call: SentCall['call']): Promise<SentCall> {
    const owner = await chain.createUser(2n * ETH)
    const safe = await (await deploySafes(owner))(owner)
    const before = { block: await chain.provider.getBlockNumber(), nonce: 1 }
    await safe.propose([{ ...call, value: String(call.value) }])
    return { account: safe.address, call, before, hash: await safe.execute() }
  }

  it('waitForOutcome overrules a wallet that calls a smart account’s mined deposit failed', async () => {
    const sent = await executeInSafe(deposit(network, ETH))
    assert.equal(await follow({ ...sent, getWalletOutcome: async () => 'failed' }), 'done')
  })

  it('waitForOutcome finds a call that a stranger has sent ahead of the wallet’s relayer', async () => {
    const sent = await executeInSafe(deposit(network, ETH))
    const { to, data } = (await chain.provider.getTransaction(sent.hash ?? '')) ?? assert.fail()
    const relayed = await stranger.signTransaction(await stranger.populateTransaction({ to, data, gasLimit: 500_000 }))
    const hash = keccak256(relayed)
    await chain.provider.send('eth_sendRawTransaction', [relayed]).catch(() => undefined)
    assert.equal((await chain.provider.getTransactionReceipt(hash))?.status, 0, 'the relayer’s copy reverts')

    assert.equal(await follow({ ...sent, hash, getWalletOutcome: async () => 'failed' }), 'done')
  })

  it('waitForOutcome does not call a smart account’s plain transfer failed for its lack of logs', async () => {
    const sent = await executeInSafe({ to: stranger.address, data: '0x', value: ETH })
    assert.equal(await follow({ ...sent, getWalletOutcome: async () => 'done' }), 'done')
  })

  it('waitForOutcome goes by the logs of a relayed call’s receipt, if the wallet cannot report on it', async () => {
    const { address: account } = await chain.createUser(ETH)
    const before = { block: await chain.provider.getBlockNumber(), nonce: 0 }
    const { hash } = await stranger.sendTransaction(depositWrapped(network, ETH, account))
    const getWalletOutcome = () => Promise.reject(new Error('unknown bundle id'))
    const sent = { account, call: deposit(network, ETH), before, hash, getWalletOutcome }
    assert.equal((await waitForOutcome(network.provider, sent)).outcome, 'done')
  })

  it('openLastBalanceProof reads a proof with an invalid authorization', async () => {
    await sendWithInvalidAuthorization(await buildProof())
    await assertProofIsRead()
  })

  it('openLastBalanceProof does not decode the parts of a proof that the contract ignores', async () => {
    const { to, data } = await buildProof()
    // All entries of `payload` point to one long branch, so decoding them takes quadratic time. The last word is
    // missing, so that a decoder which tries fails this test without a stopwatch.
    const count = 1_000
    const offsets = Array.from({ length: count }, () => 32 * count)
    const branch = Array.from({ length: count - 1 }, () => 0)
    const payload = [count, ...offsets, 0, 64, count, ...branch].map(toWord)
    await stranger.sendTransaction({ to, data: concat([dataSlice(data, 0, -32), ...payload]) })
    await assertProofIsRead()
  })
})
