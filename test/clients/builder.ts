// Lodestar's builder, which only the operators' direct requests can reach.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { appendFileSync, globSync, readFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import bls from '@chainsafe/bls'
import { Keystore } from '@chainsafe/bls-keystore'
import { ssz } from '@lodestar/types'
import { concat, getBytes, type JsonRpcProvider, toBeHex, toQuantity, ZeroHash } from 'ethers'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import { MNEMONIC } from '#devnet/chain/execution/constants.ts'
import { deriveWallet } from '#devnet/scenario/wallets.ts'
import { type Clients, FEE_RECIPIENT, HOST, type Network } from './network.ts'

/** The system contract of EIP-8282, and the domain of its signatures. */
const DEPOSIT = { contract: '0x0000BFF46984E3725691FA540A8C7589300D8282', domainType: '0x0e000000' }
const STAKE_GWEI = 100e9
/** More than any payload of this chain earns, so a bid always beats a pool's own payload. */
const SUBSIDY_GWEI = 10e6
/** The scenario spends from the mnemonic's first account, and the blobs come from its second. */
const SENDER_INDEX = 2
const PASSWORD = 'the builder of a test'
const key = bls.SecretKey.fromKeygen()

/** Serves a beacon node's API, but swallows bids. Otherwise the same bids would reach the pools by gossip. */
async function hideGossip(beaconPort: number): Promise<string> {
  const proxy = createServer((incoming, response) => {
    const { url: path, method, headers } = incoming
    if (path?.endsWith('/execution_payload_bids')) return void response.end()

    const forwarded = request({ host: HOST, port: beaconPort, path, method, headers }, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders()
      answer.on('error', () => response.destroy()).pipe(response)
    })
    incoming.pipe(forwarded.on('error', () => response.destroy()))
  })
  await once(proxy.listen(0, HOST).unref(), 'listening')
  return `http://${HOST}:${(proxy.address() as AddressInfo).port}`
}

/** Starts the builder. It bids once `registerBuilder` is finalized. */
export async function startBuilder(program: string, config: string, network: Network): Promise<void> {
  const keystore = await Keystore.create(PASSWORD, key.toBytes(), key.toPublicKey().toBytes(), '')
  network.start('builder', process.execPath, [
    program,
    'builder',
    '--network=dev',
    `--dataDir=${network.dataDir}/builder`,
    `--paramsFile=${config}`,
    `--keystore=${network.write('builder.json', keystore.stringify())}`,
    `--keystorePassword=${network.write('builder-password', PASSWORD)}`,
    `--executionFeeRecipient=${FEE_RECIPIENT}`,
    `--beaconNodeUrl=${await hideGossip(network.beaconPort)}`,
    `--execution.url=${network.engineUrl}`,
    `--execution.jwtSecret=${network.jwtSecret}`,
    `--bidding.subsidyGwei=${SUBSIDY_GWEI}`,
    // By default it bids in the last 5% of the slot before, which suits slots of 12 s.
    '--bidding.deadlineBps=8000',
    '--builderApi',
    `--builderApi.port=${new URL(network.builderUrl).port}`,
    `--builderApi.publicUrl=${network.builderUrl}`,
    '--logFile=none',
  ])
}

async function readBeacon<T>({ beaconUrl }: Clients, path: string): Promise<T | undefined> {
  const response = await fetch(`${beaconUrl}${path}`)
  return response.status === 404 ? undefined : ((await response.json()) as { data: T }).data
}

/** Deposits the builder's stake. The chain must be in Gloas. */
export async function registerBuilder(clients: Clients, provider: JsonRpcProvider): Promise<void> {
  const wallet = deriveWallet(MNEMONIC, SENDER_INDEX).connect(provider)
  const genesis = await readBeacon<{ genesis_fork_version: string }>(clients, '/eth/v1/beacon/genesis')
  const forkRoot = ssz.phase0.ForkData.hashTreeRoot({
    currentVersion: getBytes(genesis?.genesis_fork_version ?? ''),
    genesisValidatorsRoot: getBytes(ZeroHash),
  })
  const domain = getBytes(concat([DEPOSIT.domainType, forkRoot.subarray(0, 28)]))

  const pubkey = key.toPublicKey().toBytes()
  const withdrawalCredentials = getBytes(`0xb0${'00'.repeat(11)}${wallet.address.slice(2)}`)
  const objectRoot = ssz.phase0.DepositMessage.hashTreeRoot({ pubkey, withdrawalCredentials, amount: STAKE_GWEI })
  const signature = key.sign(ssz.phase0.SigningData.hashTreeRoot({ objectRoot, domain })).toBytes()

  const data = concat([pubkey, withdrawalCredentials, toBeHex(STAKE_GWEI, 8), signature])
  // One more gwei covers the request's fee.
  await wallet.sendTransaction({ to: DEPOSIT.contract, data, value: BigInt(STAKE_GWEI + 1) * WEI_PER_GWEI })
}

/** Adds the builder to the settings of the scenario's operators with an odd number, between `register` and `run`. */
export async function listBuilder({ builderUrl }: Clients, folder: string, signal: AbortSignal): Promise<void> {
  const done = new Set<string>()

  for (; !signal.aborted; await sleep(100)) {
    for (const file of globSync(join(folder, 'scenario/operator-*[13579]/settings.env'))) {
      if (!done.has(file)) appendFileSync(file, `OPENPOOLS_BUILDER_URL=${builderUrl}\n`)
      done.add(file)
    }
  }
}

type Bid = Readonly<Record<'value' | 'fee_recipient' | 'block_hash', string>>
type Block = { readonly message: { readonly body: { signed_execution_payload_bid?: { readonly message: Bid } } } }
type Withdrawal = Readonly<Record<'address' | 'amount', string>>

/**
 * Checks that each of the builder's blocks comes from a request of an operator, and that one was revealed and has paid
 * its pool. Returns a sentence with the counts.
 */
export async function checkDirectBids(clients: Clients, provider: JsonRpcProvider, folder: string): Promise<string> {
  const requested = globSync(join(folder, 'scenario/operator-*/operator.log'))
    .flatMap((file) => readFileSync(file, 'utf8').split('\n'))
    .filter((line) => line.includes('"block proposed"') && line.includes('"builder"'))
    .map((line) => JSON.parse(line).slot)

  const withdrawals: Withdrawal[] = []
  for (let number = await provider.getBlockNumber(); number > 0; number--)
    withdrawals.push(...(await provider.send('eth_getBlockByNumber', [toQuantity(number), false])).withdrawals)

  const head = await readBeacon<{ head_slot: string }>(clients, '/eth/v1/node/syncing')
  const counts = { won: 0, paid: 0 }

  for (let slot = 1; slot <= Number(head?.head_slot); slot++) {
    const block = await readBeacon<Block>(clients, `/eth/v2/beacon/blocks/${slot}`)
    const bid = block?.message.body.signed_execution_payload_bid?.message
    if (bid === undefined || bid.value === '0') continue

    assert.ok(requested.includes(slot), `no operator has asked for the bid of slot ${slot}`)
    counts.won++

    // Members sign no block whose fee recipient is not the contract `FeeRecipient`.
    const payment = withdrawals.findIndex(
      ({ address, amount }) => address === bid.fee_recipient.toLowerCase() && BigInt(amount) === BigInt(bid.value),
    )
    if (payment < 0 || (await provider.getBlock(bid.block_hash)) === null) continue
    withdrawals.splice(payment, 1)
    counts.paid++
  }

  assert.ok(counts.paid > 0, `${counts.won} direct bids have won, and none was revealed and paid`)
  return `${counts.won} blocks of the pools had a direct bid, and ${counts.paid} of them were revealed and paid.`
}
