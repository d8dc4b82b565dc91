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
import { concat, getBytes, type JsonRpcProvider, parseEther, toBeHex, toQuantity, ZeroHash } from 'ethers'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import { MNEMONIC } from '#devnet/chain/execution/constants.ts'
import { deriveWallet } from '#devnet/scenario/wallets.ts'
import { BUILDER_FEE_RECIPIENT, type Clients, FEE_RECIPIENT, HOST, type Network } from './network.ts'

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
    `--executionFeeRecipient=${BUILDER_FEE_RECIPIENT}`,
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

/** Deposits the builder's stake. The chain must be in Gloas. */
export async function registerBuilder({ beaconUrl }: Clients, provider: JsonRpcProvider): Promise<void> {
  const wallet = deriveWallet(MNEMONIC, SENDER_INDEX).connect(provider)
  const response = await fetch(`${beaconUrl}/eth/v1/beacon/genesis`)
  const { data: genesis } = (await response.json()) as { data: { genesis_fork_version: string } }
  const forkRoot = ssz.phase0.ForkData.hashTreeRoot({
    currentVersion: getBytes(genesis.genesis_fork_version),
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

type Withdrawal = Readonly<Record<'address' | 'amount', string>>
type Block = { readonly miner: string; readonly slotNumber: string; readonly withdrawals: readonly Withdrawal[] }

/**
 * Checks that an operator has asked for each of the builder's payloads, and that the chain has paid their bids to
 * `FeeRecipient`. Returns a sentence with the counts. It reads geth's blocks, because Lodestar prunes its own.
 */
export async function checkDirectBids(provider: JsonRpcProvider, folder: string): Promise<string> {
  const chosen: readonly { readonly slot: number; readonly valueEth: string }[] = globSync(
    join(folder, 'scenario/operator-*/operator.log'),
  )
    .flatMap((file) => readFileSync(file, 'utf8').split('\n'))
    .filter((line) => line.includes('"block proposed"') && line.includes('"builder"'))
    .map((line) => JSON.parse(line))

  const blocks: Block[] = []
  for (let number = await provider.getBlockNumber(); number > 0; number--)
    blocks.push(await provider.send('eth_getBlockByNumber', [toQuantity(number), false]))

  // The pools' own payloads name that contract.
  const recipient = blocks.find(({ miner }) => ![FEE_RECIPIENT, BUILDER_FEE_RECIPIENT].includes(miner))?.miner
  const payments = blocks
    .flatMap(({ withdrawals }) => withdrawals)
    .flatMap(({ address, amount }) => (address === recipient ? BigInt(amount) * WEI_PER_GWEI : []))
  const revealed = blocks.filter(({ miner }) => miner === BUILDER_FEE_RECIPIENT)
  assert.ok(revealed.length > 0, 'no direct bid has won')

  for (const { slotNumber } of revealed) {
    const bid = chosen.find(({ slot }) => slot === Number(slotNumber))
    assert.ok(bid, `no operator has asked for the bid of slot ${Number(slotNumber)}`)

    const payment = payments.indexOf(parseEther(bid.valueEth))
    assert.ok(payment >= 0, `the bid of slot ${bid.slot} was not paid`)
    payments.splice(payment, 1)
  }

  return `The pools chose ${chosen.length} direct bids. ${revealed.length} were revealed, and paid to FeeRecipient.`
}
